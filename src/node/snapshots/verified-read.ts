// Reads a stored snapshot without trusting a custom store to detect damage.
import { Sha256 } from '../../codec/sha256.js'
import { RaftError } from '../../base/errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'
import { builtInReads, fileDigests } from '../../base/store-traits.js'
import { equalBytes, isBytes } from '../../base/values.js'
import { CORRUPTION_ADVICE } from '../failures/failures.js'
import { TimeSlices } from '../platform/time-slices.js'

const DIGEST_BYTES = 32
/** The most that `computeDigest` hashes in one step. */
const HASHED_BYTES = 65_536

/** Whether the snapshot's digest can be a SHA-256. */
export function isVerifiable({ digest }: StoredSnapshot): boolean {
  return isBytes(digest) && digest.length === DIGEST_BYTES
}

/**
 * Streams the content. If that doesn't match the digest, the stream fails with RAFT_CORRUPTION before its last chunk.
 * Only a transfer reads from a later offset, and its receiver verifies the content.
 */
export function readVerified(snapshot: StoredSnapshot, fromOffset: number = 0): AsyncIterable<Uint8Array> {
  const chunks = snapshot.read(fromOffset)
  const isVerifiedByStore = builtInReads.has(snapshot.read) || fileDigests.has(snapshot.digest)
  if (fromOffset > 0 || isVerifiedByStore || !isVerifiable(snapshot)) return chunks
  return verified(chunks, snapshot)
}

/** Hashes the content, for a snapshot whose store reports no digest. @throws the reason of `signal`, or what the store throws */
export async function computeDigest(snapshot: StoredSnapshot, clock: Clock, signal: AbortSignal): Promise<Uint8Array> {
  const hash = new Sha256()
  // A store that reads without I/O never yields, so a leader would miss its heartbeats (H16).
  const slices = new TimeSlices(clock)
  for await (const chunk of snapshot.read(0)) {
    for (let at = 0; at < chunk.length; at += HASHED_BYTES) {
      signal.throwIfAborted()
      hash.update(chunk.subarray(at, at + HASHED_BYTES))
      if (slices.isOver()) await slices.next()
    }
  }
  return hash.digest()
}

async function* verified(
  chunks: AsyncIterable<Uint8Array>,
  { meta, sizeBytes, digest }: StoredSnapshot,
): AsyncGenerator<Uint8Array> {
  const hash = new Sha256()
  let readBytes = 0
  let lastChunk: Uint8Array | undefined
  for await (const chunk of chunks) {
    if (chunk.length === 0) continue
    // The store has understated its size.
    if (lastChunk !== undefined) yield lastChunk
    hash.update(chunk)
    readBytes += chunk.length
    // Hold back the end: a reader that knows the length would accept the content without waiting for the check.
    lastChunk = readBytes === sizeBytes ? chunk : undefined
    if (lastChunk === undefined) yield chunk
  }
  if (!equalBytes(hash.digest(), digest)) {
    throw new RaftError(
      'RAFT_CORRUPTION',
      `the snapshot store returned a damaged snapshot of index ${meta.lastIncludedIndex}, whose digest is not the SHA-256 of what it yields (a store that encrypts or compresses must hash the original content); check that store with testSnapshotStore, and if the node stops: ${CORRUPTION_ADVICE}`,
    )
  }
  if (lastChunk !== undefined) yield lastChunk
}
