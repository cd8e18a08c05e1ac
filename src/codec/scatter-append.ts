// Encodes an AppendEntries with large entries for a transport that can write several buffers at once.
import type { AppendEntries } from '../core/messages.js'
import { type Allocate, ENTRIES_OFFSET, payloadBytesOf, putHead } from './append-codec.js'
import { entryOverheadBytes, MAX_ENTRIES_PER_MESSAGE, putEntryHeader } from './entries-field.js'

/** The average payload from which two more pieces per entry cost less than a copy. */
const MIN_SCATTERED_BYTES = 4096

/**
 * Like `encodeAppend`, but returns pieces that include the entries' own payloads, without a copy. The first piece has
 * the prefix. Also returns null if the payloads are so small that copying them is cheaper.
 */
export function scatterAppend(message: AppendEntries, prefixBytes: number, allocate: Allocate): Uint8Array[] | null {
  const { entries } = message
  let payloadBytes = 0
  for (const { data } of entries) payloadBytes += data.length
  if (payloadBytes <= MIN_SCATTERED_BYTES * entries.length || entries.length > MAX_ENTRIES_PER_MESSAGE) return null
  if (payloadBytesOf(message) === -1 || message.prevTermTimestamp !== undefined) return null
  const headers = allocate(prefixBytes + ENTRIES_OFFSET + entries.length * entryOverheadBytes)
  const pieces: Uint8Array[] = []
  let start = 0
  let end = putHead(headers, prefixBytes, message)
  for (const entry of entries) {
    end = putEntryHeader(headers, end, entry)
    pieces.push(headers.subarray(start, end))
    if (entry.data.length > 0) pieces.push(entry.data)
    start = end
  }
  return pieces
}
