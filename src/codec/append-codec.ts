// The message that brings entries and its answer, nearly all that nodes say to each other, written and read field by field: going
// through the table of the layouts costs several times as much. The bytes are the same. Only what is usual and in order is taken.
// Anything else gives null, and then the table finds out what is wrong, if anything is. Runs in a browser.
import type { AppendEntries, AppendEntriesResponse } from '../core/messages.js'
import type { LogEntry } from '../core/types.js'
import { ENTRY_TYPES, entryOverheadBytes, MAX_ENTRIES_PER_MESSAGE, putEntry } from './entries-field.js'
import { float64At, integerAt, isCount, putInteger, putUint32, uint32At } from './integers.js'

/** Returns memory of that size. What it holds doesn't matter: the caller writes all of it. */
export type Allocate = (size: number) => Uint8Array<ArrayBuffer>

/** Version, type, flags and the reserved byte. The group id follows, which is 0. */
const APPEND_HEAD = 0x0105_0000
const ANSWER_HEAD = 0x0106_0000
const COUNT_OFFSET = 48
const ENTRIES_OFFSET = 52
const ANSWER_BYTES = 49
const OUTCOMES = ['success', 'mismatch', 'busy'] as const

/** Null unless its entries follow each other, without a configuration among them. */
export function encodeAppend(
  message: AppendEntries,
  prefixBytes: number,
  allocate: Allocate,
): Uint8Array<ArrayBuffer> | null {
  const { entries } = message
  const payloadBytes = payloadBytesOf(message)
  if (payloadBytes === -1 || entries.length > MAX_ENTRIES_PER_MESSAGE) return null
  const bytes = allocate(prefixBytes + ENTRIES_OFFSET + entries.length * entryOverheadBytes + payloadBytes)
  putUint32(bytes, prefixBytes, APPEND_HEAD)
  putUint32(bytes, prefixBytes + 4, 0)
  putInteger(bytes, prefixBytes + 8, message.term)
  putInteger(bytes, prefixBytes + 16, message.addedAt)
  putInteger(bytes, prefixBytes + 24, message.prevLogIndex)
  putInteger(bytes, prefixBytes + 32, message.prevLogTerm)
  putInteger(bytes, prefixBytes + 40, message.leaderCommit)
  putUint32(bytes, prefixBytes + COUNT_OFFSET, entries.length)
  let at = prefixBytes + ENTRIES_OFFSET
  for (const entry of entries) at = putEntry(bytes, at, entry)
  return bytes
}

/**
 * Null unless its entries are as for `encodeAppend` and take all of `bytes`.
 * @param mayKeep - nobody changes `bytes` afterwards, so the payloads needn't be copied
 */
export function decodeAppend(bytes: Uint8Array, mayKeep = false): AppendEntries | null {
  const size = bytes.length
  if (size < ENTRIES_OFFSET || uint32At(bytes, 0) !== APPEND_HEAD || uint32At(bytes, 4) !== 0) return null
  const entries = entriesIn(bytes, uint32At(bytes, COUNT_OFFSET), mayKeep)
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

/** Null when a field has an impossible value. */
export function encodeAnswer(
  { term, addedAt, outcome, index, hintIndex, hintTerm }: AppendEntriesResponse,
  prefixBytes: number,
  allocate: Allocate,
): Uint8Array<ArrayBuffer> | null {
  const number = OUTCOMES.indexOf(outcome)
  const areCounts = isCount(term) && isCount(addedAt) && isCount(index) && isCount(hintIndex) && isCount(hintTerm)
  if (number === -1 || !areCounts) return null
  const bytes = allocate(prefixBytes + ANSWER_BYTES)
  putUint32(bytes, prefixBytes, ANSWER_HEAD)
  putUint32(bytes, prefixBytes + 4, 0)
  putInteger(bytes, prefixBytes + 8, term)
  putInteger(bytes, prefixBytes + 16, addedAt)
  bytes[prefixBytes + 24] = number
  putInteger(bytes, prefixBytes + 25, index)
  putInteger(bytes, prefixBytes + 33, hintIndex)
  putInteger(bytes, prefixBytes + 41, hintTerm)
  return bytes
}

/** Null when anything is wrong with it. */
export function decodeAnswer(bytes: Uint8Array): AppendEntriesResponse | null {
  if (bytes.length !== ANSWER_BYTES || uint32At(bytes, 0) !== ANSWER_HEAD || uint32At(bytes, 4) !== 0) return null
  const term = integerAt(bytes, 8)
  const addedAt = integerAt(bytes, 16)
  const outcome = OUTCOMES[bytes[24] as number]
  const index = integerAt(bytes, 25)
  const hintIndex = integerAt(bytes, 33)
  const hintTerm = integerAt(bytes, 41)
  if (outcome === undefined || term < 0 || addedAt < 0 || index < 0 || hintIndex < 0 || hintTerm < 0) return null
  return { type: 'appendEntriesResponse', term, addedAt, outcome, index, hintIndex, hintTerm }
}

/** Bytes of all payloads; -1 unless all fields are possible and the entries follow each other, without a configuration. */
function payloadBytesOf({ term, addedAt, prevLogIndex, prevLogTerm, leaderCommit, entries }: AppendEntries): number {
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
    // Zero has two forms, one of which is refused.
    if (!(entry.timestamp > 0 && entry.timestamp < Number.POSITIVE_INFINITY)) return -1
    size += entry.data.length
  }
  return entries.length > 0 && lastTerm > term ? -1 : size
}

/** Null when they don't fit, or have no known type. What else they say about themselves is checked by `payloadBytesOf`. */
function entriesIn(bytes: Uint8Array, count: number, mayKeep: boolean): LogEntry[] | null {
  const entries: LogEntry[] = []
  const size = bytes.length
  if (count > MAX_ENTRIES_PER_MESSAGE || count * entryOverheadBytes > size - ENTRIES_OFFSET) return null
  if (count === 0) return entries
  // All payloads share their memory: an allocation for each would cost more than everything else here. A view keeps its whole buffer
  // alive, so a message that is a small part of one is copied anyway (H96).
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
