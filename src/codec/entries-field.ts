// Wire format of the entries in an AppendEntries (§5.3): a count, then a fixed header and the payload of each entry.
// Payloads are copied on read, because the log outlives the receive buffer. Both sender and receiver call
// `checkEntries` to verify that the entries are consistent with their message.
import { readConfiguration } from '../core/configuration-codec.js'
import type { AppendEntries } from '../core/messages.js'
import type { LogEntry } from '../core/types.js'
import type { ByteReader, ByteWriter } from './binary.js'
import { AN_INTEGER, type Field, isMilliseconds, MILLISECONDS, milliseconds, oneOf, refuse } from './field.js'
import { isCount, putFloat64, putInteger, putUint32 } from './integers.js'

/** Size of an entry header: index (8 bytes), term (8), timestamp (8), type (1), reserved (3), length (4). */
export const entryOverheadBytes = 32
/** Maximum number of entries in one message; a longer list is refused before anything is allocated for it. */
export const MAX_ENTRIES_PER_MESSAGE = 65_536

// The array position is the type's number on the wire, so never reorder this list.
export const ENTRY_TYPES: readonly LogEntry['type'][] = ['command', 'noop', 'configuration', 'session']
const entryType = oneOf(ENTRY_TYPES)

export const entryList: Field<readonly LogEntry[]> = {
  sizeOf: (entries) => entries.reduce((size, { data }) => size + entryOverheadBytes + data.byteLength, 4),
  write(writer, entries, name) {
    if (entries.length > MAX_ENTRIES_PER_MESSAGE) {
      refuse(`the length of ${name}`, entries.length, `at most ${MAX_ENTRIES_PER_MESSAGE}`)
    }
    writer.uint32(entries.length)
    for (const entry of entries) writeEntry(writer, entry)
  },
  read(reader, name) {
    const count = reader.uint32(`the length of ${name}`)
    if (count > MAX_ENTRIES_PER_MESSAGE) {
      reader.fail(`${name} has ${count} items, more than ${MAX_ENTRIES_PER_MESSAGE}`)
    }
    reader.need(count * entryOverheadBytes, name)
    const entries: LogEntry[] = []
    for (let position = 0; position < count; position += 1) entries.push(readEntry(reader))
    return entries
  },
}

/**
 * Writes one entry: a header of `entryOverheadBytes`, then the payload. The append-only log uses the same format on
 * disk.
 */
export function writeEntry(writer: Pick<ByteWriter, 'bytes' | 'offset'>, entry: LogEntry): void {
  const { index, term, timestamp, type } = entry
  if (!isCount(index)) refuse('the index of an entry', index, AN_INTEGER)
  if (!isCount(term)) refuse('the term of an entry', term, AN_INTEGER)
  if (!isMilliseconds(timestamp)) refuse('the timestamp of an entry', timestamp, MILLISECONDS)
  if (type !== 'command' && !ENTRY_TYPES.includes(type)) {
    refuse('the type of an entry', type, `one of ${ENTRY_TYPES.join(', ')}`)
  }
  writer.offset = putEntry(writer.bytes, writer.offset, entry)
}

/** Like `writeEntry`, for an entry that is already validated. Returns the offset after the entry. */
export function putEntry(bytes: Uint8Array, at: number, entry: LogEntry): number {
  const start = putEntryHeader(bytes, at, entry)
  bytes.set(entry.data, start)
  return start + entry.data.length
}

/** Like `putEntry`, without the payload. Returns the offset after the header. */
export function putEntryHeader(
  bytes: Uint8Array,
  at: number,
  { index, term, timestamp, type, data }: LogEntry,
): number {
  putInteger(bytes, at, index)
  putInteger(bytes, at + 8, term)
  putFloat64(bytes, at + 16, timestamp)
  // Write the type byte and the three reserved bytes together.
  putUint32(bytes, at + 24, type === 'command' ? 0 : ENTRY_TYPES.indexOf(type) << 24)
  putUint32(bytes, at + 28, data.length)
  return at + entryOverheadBytes
}

/** Reads the next entry and copies its payload. */
export function readEntry(reader: ByteReader): LogEntry {
  const index = reader.integer('the index of an entry')
  const term = reader.integer('the term of an entry')
  const timestamp = milliseconds.read(reader, 'the timestamp of an entry')
  const type = entryType.read(reader, 'the type of an entry')
  const reserved = reader.uint8('the reserved bytes of an entry') + reader.uint16('the reserved bytes of an entry')
  if (reserved !== 0) reader.fail('entry reserved bytes are not zero')
  const data = reader.payload(reader.uint32('the length of an entry'), 'the payload of an entry')
  return { index, term, type, timestamp, data }
}

/**
 * Returns a description of the first invalid entry in a message, or null. Indexes must be contiguous after
 * prevLogIndex. Terms must not decrease or exceed the message's term.
 */
export function checkEntries(message: AppendEntries): string | null {
  let index = message.prevLogIndex
  let term = message.prevLogTerm
  for (const entry of message.entries) {
    index += 1
    if (entry.index !== index) return `expected entry ${index}, found entry ${entry.index}`
    if (entry.term < term) return `entry ${index} has term ${entry.term} after an entry of term ${term}`
    if (entry.term > message.term) return `entry ${index} has term ${entry.term} in a message of term ${message.term}`
    // Validate a configuration entry before it reaches the core, so that a malformed entry from a peer can't stop the
    // node.
    if (entry.type === 'configuration' && 'problem' in readConfiguration(entry.data)) {
      return `entry ${index} is not a configuration`
    }
    term = entry.term
  }
  return null
}
