// Wire format of snapshot metadata (§7): log position, log time and configuration. Both sender and receiver call
// `checkSnapshot` to verify that the fields of an InstallSnapshot are consistent.
import type { InstallSnapshot } from '../core/messages.js'
import { isHistoryOf, MAX_TERM_HISTORY } from '../core/term-history.js'
import type { SnapshotMeta, TermStart } from '../core/types.js'
import type { ByteReader, ByteWriter } from './binary.js'
import { type Field, integer, milliseconds, refuse } from './field.js'
import { configuration } from './membership-fields.js'

/** Size of a SHA-256 digest, in bytes. */
export const DIGEST_BYTES = 32

/** Field codec for a SHA-256 digest. */
export const digest: Field<Uint8Array> = {
  sizeOf: () => DIGEST_BYTES,
  write(writer, value, name) {
    if (value.byteLength !== DIGEST_BYTES) refuse(name, `${value.byteLength} bytes`, `${DIGEST_BYTES} bytes`)
    writer.raw(value)
  },
  read: (reader, name) => reader.copy(DIGEST_BYTES, name),
}

const META: { readonly [Name in Exclude<keyof SnapshotMeta, 'termHistory'>]: Field<SnapshotMeta[Name]> } = {
  lastIncludedIndex: integer,
  lastIncludedTerm: integer,
  lastIncludedTimestamp: milliseconds,
  configurationIndex: integer,
  configuration,
}
const META_FIELDS = Object.entries(META) as readonly (readonly [keyof SnapshotMeta, Field<unknown>])[]

/** Field codec for snapshot metadata. */
export const snapshotMeta: Field<SnapshotMeta> = {
  sizeOf: (meta) => META_FIELDS.reduce((size, [name, field]) => size + field.sizeOf(meta[name]), 0),
  write(writer: ByteWriter, meta: SnapshotMeta) {
    for (const [name, field] of META_FIELDS) field.write(writer, meta[name], name)
  },
  read: (reader: ByteReader) =>
    Object.fromEntries(META_FIELDS.map(([name, field]) => [name, field.read(reader, name)])) as unknown as SnapshotMeta,
}

/** Encoded size of one item in a snapshot's term history, in bytes. */
export const TERM_START_BYTES = 24

/** Field codec for a term history: a count, then the first index, term and timestamp of each term. */
export const termHistory: Field<readonly TermStart[]> = {
  sizeOf: (history) => 4 + history.length * TERM_START_BYTES,
  write(writer, history, name) {
    if (history.length > MAX_TERM_HISTORY) {
      refuse(`the length of ${name}`, history.length, `at most ${MAX_TERM_HISTORY}`)
    }
    writer.uint32(history.length)
    for (const { first, term, timestamp } of history) {
      integer.write(writer, first, name)
      integer.write(writer, term, name)
      milliseconds.write(writer, timestamp, name)
    }
  },
  read(reader, name) {
    const length = reader.uint32(`the length of ${name}`)
    if (length > MAX_TERM_HISTORY) reader.fail(`${name} has ${length} items, more than ${MAX_TERM_HISTORY}`)
    return Array.from({ length }, () => ({
      first: integer.read(reader, name),
      term: integer.read(reader, name),
      timestamp: milliseconds.read(reader, name),
    }))
  },
}

/** Validates the fields of an InstallSnapshot against each other. Returns a description of the problem, or null. */
export function checkSnapshot({ term, meta, sizeBytes, offset, chunk }: InstallSnapshot): string | null {
  const { lastIncludedIndex, lastIncludedTerm, configurationIndex } = meta
  if (lastIncludedIndex < 1 || lastIncludedTerm < 1) return 'its snapshot covers no entries'
  if (lastIncludedTerm > term) return `its snapshot is of term ${lastIncludedTerm} in a message of term ${term}`
  if (configurationIndex > lastIncludedIndex) {
    return `the configuration of its snapshot has index ${configurationIndex}, after its last entry ${lastIncludedIndex}`
  }
  if (!isHistoryOf(meta)) return 'the term history of its snapshot does not lead up to its last entry'
  const end = offset + chunk.byteLength
  return end > sizeBytes ? `its chunk ends at ${end} of ${sizeBytes} bytes` : null
}
