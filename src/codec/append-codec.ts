// Fast path for encoding and decoding AppendEntries and its response, which make up nearly all traffic between nodes.
// It produces the same bytes as the generic layout table, which is several times slower. Only common, valid messages
// are handled. For anything else these functions return null, and the generic codec handles the message or reports the
// error. Browser-compatible.
import type { AppendEntries, AppendEntriesResponse } from '../core/messages.js'
import type { LogEntry } from '../core/types.js'
import { ENTRY_TYPES, entryOverheadBytes, MAX_ENTRIES_PER_MESSAGE, putEntry } from './entries-field.js'
import { float64At, integerAt, isCount, putInteger, putUint32, uint32At } from './integers.js'

/** Returns a buffer of `size` bytes. It may be uninitialized, because the caller overwrites all of it. */
export type Allocate = (size: number) => Uint8Array<ArrayBuffer>

/** First four header bytes: version, type, flags and the reserved byte. The group id, always 0, follows. */
const APPEND_HEAD = 0x0105_0000
const RESPONSE_HEAD = 0x0106_0000
const COUNT_OFFSET = 48
export const ENTRIES_OFFSET = 52
const RESPONSE_BYTES = 49
const OUTCOMES = ['success', 'mismatch', 'busy'] as const

/** Encodes an AppendEntries. Returns null unless its entries are contiguous and none is a configuration entry. */
export function encodeAppend(
  message: AppendEntries,
  prefixBytes: number,
  allocate: Allocate,
): Uint8Array<ArrayBuffer> | null {
  const { entries } = message
  const payloadBytes = payloadBytesOf(message)
  if (payloadBytes === -1 || entries.length > MAX_ENTRIES_PER_MESSAGE) return null
  const bytes = allocate(prefixBytes + ENTRIES_OFFSET + entries.length * entryOverheadBytes + payloadBytes)
  let at = putHead(bytes, prefixBytes, message)
  for (const entry of entries) at = putEntry(bytes, at, entry)
  return bytes
}

/** Writes the fields before the entries, and returns the offset after them. */
export function putHead(bytes: Uint8Array, at: number, message: AppendEntries): number {
  putUint32(bytes, at, APPEND_HEAD)
  putUint32(bytes, at + 4, 0)
  putInteger(bytes, at + 8, message.term)
  putInteger(bytes, at + 16, message.addedAt)
  putInteger(bytes, at + 24, message.prevLogIndex)
  putInteger(bytes, at + 32, message.prevLogTerm)
  putInteger(bytes, at + 40, message.leaderCommit)
  putUint32(bytes, at + COUNT_OFFSET, message.entries.length)
  return at + ENTRIES_OFFSET
}

/**
 * Decodes an AppendEntries. Returns null unless its entries meet the conditions of `encodeAppend` and fill all of
 * `bytes`.
 * @param mayKeep - true if `bytes` is never modified afterwards, so the payloads need not be copied
 */
export function decodeAppend(bytes: Uint8Array, mayKeep = false): AppendEntries | null {
  const size = bytes.length
  if (size < ENTRIES_OFFSET || uint32At(bytes, 0) !== APPEND_HEAD || uint32At(bytes, 4) !== 0) return null
  const entries = decodeEntries(bytes, uint32At(bytes, COUNT_OFFSET), mayKeep)
  if (entries === null) return null
  const message: AppendEntries = {
    type: 'appendEntries',
    term: integerAt(bytes, 8),
    addedAt: integerAt(bytes, 16),
    prevLogIndex: integerAt(bytes, 24),
    prevLogTerm: integerAt(bytes, 32),
    leaderCommit: integerAt(bytes, 40),
    entries,
  }
  const isWhole = payloadBytesOf(message) === size - ENTRIES_OFFSET - entries.length * entryOverheadBytes
  return isWhole ? message : null
}

/** Encodes an AppendEntriesResponse. Returns null if a field has an invalid value. */
export function encodeAppendResponse(
  { term, addedAt, outcome, index, hintIndex, hintTerm }: AppendEntriesResponse,
  prefixBytes: number,
  allocate: Allocate,
): Uint8Array<ArrayBuffer> | null {
  const number = OUTCOMES.indexOf(outcome)
  const areCounts = isCount(term) && isCount(addedAt) && isCount(index) && isCount(hintIndex) && isCount(hintTerm)
  if (number === -1 || !areCounts) return null
  const bytes = allocate(prefixBytes + RESPONSE_BYTES)
  putUint32(bytes, prefixBytes, RESPONSE_HEAD)
  putUint32(bytes, prefixBytes + 4, 0)
  putInteger(bytes, prefixBytes + 8, term)
  putInteger(bytes, prefixBytes + 16, addedAt)
  bytes[prefixBytes + 24] = number
  putInteger(bytes, prefixBytes + 25, index)
  putInteger(bytes, prefixBytes + 33, hintIndex)
  putInteger(bytes, prefixBytes + 41, hintTerm)
  return bytes
}

/** Decodes an AppendEntriesResponse. Returns null if `bytes` is not a valid one. */
export function decodeAppendResponse(bytes: Uint8Array): AppendEntriesResponse | null {
  if (bytes.length !== RESPONSE_BYTES || uint32At(bytes, 0) !== RESPONSE_HEAD || uint32At(bytes, 4) !== 0) return null
  const term = integerAt(bytes, 8)
  const addedAt = integerAt(bytes, 16)
  const outcome = OUTCOMES[bytes[24] as number]
  const index = integerAt(bytes, 25)
  const hintIndex = integerAt(bytes, 33)
  const hintTerm = integerAt(bytes, 41)
  if (outcome === undefined || term < 0 || addedAt < 0 || index < 0 || hintIndex < 0 || hintTerm < 0) return null
  return { type: 'appendEntriesResponse', term, addedAt, outcome, index, hintIndex, hintTerm }
}

/**
 * Returns the total payload size, or -1 if a field is invalid, the entries are not contiguous, or one is a
 * configuration entry.
 */
export function payloadBytesOf({
  term,
  addedAt,
  prevLogIndex,
  prevLogTerm,
  leaderCommit,
  entries,
}: AppendEntries): number {
  const areCounts = isCount(term) && isCount(addedAt) && isCount(prevLogIndex) && isCount(prevLogTerm)
  if (!areCounts || !isCount(leaderCommit) || !isCount(prevLogIndex + entries.length)) return -1
  let index = prevLogIndex
  let lastTerm = prevLogTerm
  let size = 0
  for (const entry of entries) {
    index += 1
    const { type } = entry
    if ((type !== 'command' && type !== 'session' && type !== 'noop') || entry.index !== index) return -1
    if (entry.term !== lastTerm && !(Number.isInteger(entry.term) && entry.term > lastTerm)) return -1
    lastTerm = entry.term
    // A timestamp of zero is left to the generic codec, which accepts +0 and rejects -0.
    if (!(entry.timestamp > 0 && entry.timestamp < Number.POSITIVE_INFINITY)) return -1
    size += entry.data.length
  }
  return entries.length > 0 && lastTerm > term ? -1 : size
}

/**
 * Decodes the entries. Returns null if they overrun the buffer or have an unknown type. `payloadBytesOf` validates the
 * other fields.
 */
function decodeEntries(bytes: Uint8Array, count: number, mayKeep: boolean): LogEntry[] | null {
  const entries: LogEntry[] = []
  const size = bytes.length
  if (count > MAX_ENTRIES_PER_MESSAGE || count * entryOverheadBytes > size - ENTRIES_OFFSET) return null
  if (count === 0) return entries
  // All payloads share one buffer, because an allocation per entry would dominate the cost of decoding. A view keeps
  // its whole buffer alive, so a message that is a small part of a larger buffer is always copied (H96).
  const isKept = mayKeep && bytes.buffer.byteLength <= 2 * size
  const { buffer } = isKept ? bytes : new Uint8Array(bytes.subarray(ENTRIES_OFFSET))
  const shift = isKept ? bytes.byteOffset : -ENTRIES_OFFSET
  let at = ENTRIES_OFFSET
  for (let place = 0; place < count; place += 1) {
    const start = at + entryOverheadBytes
    if (start > size) return null
    const typeAndReserved = uint32At(bytes, at + 24)
    const type = ENTRY_TYPES[typeAndReserved >>> 24]
    const length = uint32At(bytes, at + 28)
    if (type === undefined || (typeAndReserved & 0xff_ffff) !== 0 || length > size - start) return null
    const index = integerAt(bytes, at)
    const term = integerAt(bytes, at + 8)
    const data = new Uint8Array(buffer, start + shift, length)
    entries.push({ index, term, type, timestamp: float64At(bytes, at + 16), data })
    at = start + length
  }
  return entries
}
