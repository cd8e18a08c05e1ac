// Validation and errors shared by all snapshot stores: invalid metadata or sources, more bytes than announced, and
// content that differs from what the source announced. Pure. Sources: H56, H60, H91.
import { RaftError } from '../base/errors.js'
import type { Member, TermStart } from '../core/types.js'
import type { SnapshotMeta } from '../interfaces/state-machine.js'
import { equalBytes } from '../base/values.js'

/** The digest and size that the sender of a snapshot announced. */
export interface SnapshotSource {
  /** SHA-256 of the content. */
  readonly digest: Uint8Array
  readonly sizeBytes: number
}

/** Size of a SHA-256 digest, in bytes. */
export const DIGEST_BYTES = 32

/** Validates snapshot metadata. Returns a description of the problem, or null. */
export function metaProblem(meta: SnapshotMeta): string | null {
  const { lastIncludedIndex, lastIncludedTerm, lastIncludedTimestamp, configurationIndex, configuration } = meta
  const numbers = { lastIncludedIndex, lastIncludedTerm, configurationIndex }
  for (const [name, value] of Object.entries(numbers)) {
    if (!Number.isSafeInteger(value) || value < 0) return `${name} is ${value}`
  }
  if (!Number.isFinite(lastIncludedTimestamp)) return `lastIncludedTimestamp is ${lastIncludedTimestamp}`
  const { termHistory = [] } = meta
  if (!Array.isArray(termHistory) || !termHistory.every(isTermStart)) return 'its term history is malformed'
  if (!Array.isArray(configuration?.members)) return 'it has no list of members'
  if (!Array.isArray(configuration.votersOutgoing)) return 'it has no list of outgoing voters'
  const all: readonly unknown[] = [...configuration.members, ...configuration.votersOutgoing]
  return all.every(isMember) ? null : 'a member lacks its id or its address, or has a field of the wrong type'
}

function isTermStart(value: unknown): boolean {
  const { first, term, timestamp } = (value ?? {}) as Partial<Record<keyof TermStart, unknown>>
  return Number.isSafeInteger(first) && Number.isSafeInteger(term) && Number.isFinite(timestamp)
}

/** Returns whether a member's fields have the right types. The node validates their values. */
function isMember(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  const { id, address, metadata = {} } = value as Partial<Record<keyof Member, unknown>>
  if (typeof id !== 'string' || typeof address !== 'string') return false
  if (typeof metadata !== 'object' || metadata === null) return false
  return Object.values(metadata).every((fact) => typeof fact === 'string')
}

/** Throws RAFT_INVARIANT for invalid snapshot metadata. */
export function checkMeta(meta: SnapshotMeta): void {
  const problem = metaProblem(meta)
  if (problem !== null) throw new RaftError('RAFT_INVARIANT', `A snapshot can't be stored under this meta: ${problem}.`)
}

/** Returns the metadata as canonical JSON, which doesn't depend on key order. */
export function canonicalMeta(meta: SnapshotMeta): string {
  return JSON.stringify(meta, (_key, value: unknown) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
    return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
  })
}

/** Throws RAFT_INVARIANT for an invalid source. */
export function checkSource(source: SnapshotSource): void {
  if (source.digest.byteLength !== DIGEST_BYTES) {
    const found = `a digest of ${source.digest.byteLength} bytes`
    throw new RaftError('RAFT_INVARIANT', `A snapshot was announced with ${found}; SHA-256 has ${DIGEST_BYTES}.`)
  }
  if (!Number.isSafeInteger(source.sizeBytes) || source.sizeBytes < 0) {
    throw new RaftError('RAFT_INVARIANT', `A snapshot was announced with a size of ${source.sizeBytes} bytes.`)
  }
}

/** Throws RAFT_INVARIANT unless `0 <= fromOffset <= sizeBytes`. */
export function checkOffset(fromOffset: number, sizeBytes: number): void {
  if (Number.isSafeInteger(fromOffset) && fromOffset >= 0 && fromOffset <= sizeBytes) return
  throw new RaftError('RAFT_INVARIANT', `A snapshot of ${sizeBytes} bytes can't be read from offset ${fromOffset}.`)
}

/** Returns the commit error if the content differs from what the source announced, or null if it matches. */
export function sourceMismatchError(content: SnapshotSource, source: SnapshotSource): RaftError | null {
  if (content.sizeBytes !== source.sizeBytes) {
    const sizes = `${content.sizeBytes} bytes were received, ${source.sizeBytes} were announced`
    return new RaftError('RAFT_CORRUPTION', `The received snapshot was dropped: ${sizes}. Fetch it again.`)
  }
  if (equalBytes(content.digest, source.digest)) return null
  const digests = `its SHA-256 is ${hex(content.digest)}, ${hex(source.digest)} was announced`
  return new RaftError('RAFT_CORRUPTION', `The received snapshot was dropped: ${digests}. Fetch it again.`)
}

/** Builds the error for a write beyond the announced size, so that a sender can't fill the disk (H91). */
export function excessBytesError(sizeBytes: number, source: SnapshotSource): RaftError {
  const sizes = `${sizeBytes} bytes would be more than the ${source.sizeBytes} that were announced`
  return new RaftError('RAFT_CORRUPTION', `A chunk of a received snapshot was refused: ${sizes}. Abort the transfer.`)
}

/** Builds the error for a `create` while a sink of the same kind is open (H56). */
export function sinkOpenError(kind: 'local' | 'received'): RaftError {
  return new RaftError('RAFT_INVARIANT', `A ${kind} snapshot is being written already. Commit or abort it first.`)
}

/** Builds the error for a call on a sink that was committed or aborted, or whose store was closed. */
export function sinkEndedError(call: string): RaftError {
  return new RaftError('RAFT_STOPPED', `${call} was called on a snapshot sink that has ended. Create a new one.`)
}

/** Formats bytes as lower-case hexadecimal. */
export function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
}
