// Wire format of snapshot metadata (§7): log position, log time and configuration. Both sender and receiver call
// `checkSnapshot` to verify that the fields of an InstallSnapshot are consistent.
import type { InstallSnapshot } from '../core/messages.js'
import type { SnapshotMeta } from '../core/types.js'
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

const META: { readonly [Name in keyof SnapshotMeta]: Field<SnapshotMeta[Name]> } = {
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

/** Validates the fields of an InstallSnapshot against each other. Returns a description of the problem, or null. */
export function checkSnapshot({ term, meta, sizeBytes, offset, chunk }: InstallSnapshot): string | null {
  const { lastIncludedIndex, lastIncludedTerm, configurationIndex } = meta
  if (lastIncludedIndex < 1 || lastIncludedTerm < 1) return 'its snapshot covers no entries'
  if (lastIncludedTerm > term) return `its snapshot is of term ${lastIncludedTerm} in a message of term ${term}`
  if (configurationIndex > lastIncludedIndex) {
    return `the configuration of its snapshot has index ${configurationIndex}, after its last entry ${lastIncludedIndex}`
  }
  const end = offset + chunk.byteLength
  return end > sizeBytes ? `its chunk ends at ${end} of ${sizeBytes} bytes` : null
}
