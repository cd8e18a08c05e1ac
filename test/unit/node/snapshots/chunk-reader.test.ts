// How the pieces that a snapshot store yields become the chunks of a transfer.
import { expect, it } from 'vitest'
import { ChunkReader } from '../../../../src/node/snapshots/chunk-reader.js'

it.each([
  { pieceBytes: 75, sizes: [100, 100, 100], copies: 3 },
  { pieceBytes: 76, sizes: [76, 76, 76, 76], copies: 0 },
  { pieceBytes: 150, sizes: [100, 100, 100, 100, 100, 100], copies: 2 },
])(
  'ChunkReader makes $copies copies for chunks of up to 100 bytes when the store yields four pieces of $pieceBytes bytes',
  async ({ pieceBytes, sizes, copies }) => {
    const content = Uint8Array.from({ length: 4 * pieceBytes }, (_, at) => at)
    async function* read(): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < content.length; at += pieceBytes) yield content.subarray(at, at + pieceBytes)
    }
    const reader = new ChunkReader({ read } as never)
    await reader.seek(0)
    const chunks: Uint8Array[] = []
    for (let chunk = await reader.next(100); chunk.length > 0; chunk = await reader.next(100)) chunks.push(chunk)
    expect(chunks.map(({ length }) => length)).toEqual(sizes)
    expect(chunks.filter(({ buffer }) => buffer !== content.buffer)).toHaveLength(copies)
    expect(chunks.flatMap((chunk) => [...chunk])).toEqual([...content])
  },
)
