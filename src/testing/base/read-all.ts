// Reads a snapshot into memory, which only tests do: a node streams it.
import { joined } from '../../base/values.js'

/** Concatenates the chunks. Each is copied when it arrives, because its source may reuse the buffer. */
export async function readAll(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const pieces: Uint8Array[] = []
  for await (const chunk of chunks) pieces.push(new Uint8Array(chunk))
  return joined(pieces)
}
