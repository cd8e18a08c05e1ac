// One committed snapshot file: its header, and reads that verify the content while streaming it. A file is
// removed only when a newer one is committed and it has no readers, never because it is unreadable (H60).
import { createHash, type Hash } from 'node:crypto'
import { markNonRetaining, reusableBuffer } from '../../base/buffers.js'
import { RaftError } from '../../base/errors.js'
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import { type SnapshotFileStatus, snapshotChecks } from '../../base/snapshot-checks.js'
import { checkOffset } from '../snapshot-rules.js'
import { fileFailure } from './directory.js'
import { EXACT, fileCall } from './file-calls.js'
import { type OpenFile, openFile, readInto, removeFile } from './open-file.js'
import { readAhead } from './read-ahead.js'
import { decodeHeader, FIXED_HEADER_BYTES, headerLength, type SnapshotHeader } from './snapshot-header.js'
import { type SnapshotPaths, snapshotPaths, type SnapshotPosition } from './snapshot-names.js'
import { equalBytes, hasCode } from '../../base/values.js'
import { builtInReads, fileDigests } from '../../base/store-traits.js'

/**
 * Bytes of each chunk that a read yields; the last one may be smaller. A chunk nearly fills a message of the default
 * size, so that a leader needs one file read and no copy for each message.
 */
export const READ_CHUNK_BYTES: number = 1000 * 1024
/** Number of chunks to prefetch. */
const CHUNKS_AHEAD = 2
/**
 * The running hash of a snapshot file is saved at every multiple of this many bytes, so that a later read can resume
 * there.
 */
export const RESUME_BYTES: number = 8 * READ_CHUNK_BYTES

/** What a snapshot file needs from its store. */
interface SnapshotFileContext {
  readonly directory: string
  /** Whether the store was closed, which ends all reads. */
  readonly isClosed: () => boolean
}

/** A committed snapshot. After `retire` it is removed when its last read ends. */
export class SnapshotFile {
  readonly position: SnapshotPosition
  readonly #paths: SnapshotPaths
  /** The path that was last opened, for errors. */
  #path: string
  readonly #context: SnapshotFileContext
  #header: SnapshotHeader | null = null
  #headerBytes = 0
  /** The saved running hash of the file's content at each multiple of `RESUME_BYTES` that has been read. */
  readonly #hashes: Hash[] = [createHash('sha256')]
  #readers = 0
  #retired = false

  constructor(position: SnapshotPosition, context: SnapshotFileContext) {
    this.position = position
    this.#paths = snapshotPaths(context.directory, position)
    this.#path = this.#paths[0]
    this.#context = context
  }

  /**
   * Reads and checks the header once; the content is checked by `read`. Rejects with RAFT_CORRUPTION, RAFT_VERSION,
   * RAFT_STORAGE, or with RAFT_STALE if `retire` removed the file meanwhile.
   */
  async snapshot(): Promise<StoredSnapshot> {
    const header = this.#header ?? (await this.#load())
    return new FileSnapshot(header, (fromOffset) => this.#read(header, fromOffset))
  }

  /** Removes the file now, or when its last reader finishes. Rejects with the file system's error. */
  async retire(): Promise<void> {
    this.#retired = true
    if (this.#readers > 0) return
    for (const path of this.#paths) await removeFile(path)
  }

  /** Checks that the file is still at `path`, with at least `sizeBytes`. Never rejects. */
  async #check(path: string, sizeBytes: number): Promise<SnapshotFileStatus> {
    const isLost = await fileCall('stat', path, EXACT).then(
      ({ size }) => size < sizeBytes,
      // An error such as EIO or ESTALE doesn't prove a loss.
      (error: unknown) => hasCode(error, 'ENOENT'),
    )
    // The store itself may have removed the file meanwhile.
    return isLost && !this.#retired && !this.#context.isClosed() ? { lostPath: path } : {}
  }

  async #load(): Promise<SnapshotHeader> {
    const handle = await this.#open()
    try {
      const damage = (reason: string) => this.#damaged(reason)
      const { header, headerBytes } = await readHeader(handle, damage)
      const { size } = await handle.stat()
      const { lastIncludedIndex } = header.meta
      if (!header.complete) throw damage('it was never completed')
      if (lastIncludedIndex !== this.position.index) throw damage(`it is the snapshot of index ${lastIncludedIndex}`)
      if (size !== headerBytes + header.sizeBytes) {
        throw damage(`it has ${size} bytes, its header says ${headerBytes + header.sizeBytes}`)
      }
      this.#headerBytes = headerBytes
      this.#header = header
      const path = this.#path
      snapshotChecks.set(header.meta, () => this.#check(path, size))
      return header
    } catch (error) {
      throw fileFailure(`Reading the snapshot '${this.#path}' failed`, error)
    } finally {
      await handle.close()
    }
  }

  async *#read(header: SnapshotHeader, fromOffset: number): AsyncGenerator<Uint8Array> {
    // A snapshot that was replaced by a newer one can still be read while it has other readers, because its file isn't
    // removed until they finish.
    if (this.#retired && this.#readers === 0) throw this.#stale()
    if (fromOffset === header.sizeBytes && fromOffset > 0) return
    this.#readers++
    try {
      const handle = await this.#open()
      try {
        for await (const chunk of readAhead(this.#verified(handle, header, fromOffset), CHUNKS_AHEAD)) {
          this.#requireOpen()
          yield chunk
        }
      } catch (error) {
        throw fileFailure(`Reading the snapshot '${this.#path}' failed`, error)
      } finally {
        await handle.close()
      }
    } finally {
      this.#readers--
      // If the replaced snapshot's file can't be removed now, the next snapshot commit tries again.
      if (this.#retired) await this.retire().catch(() => undefined)
    }
  }

  /**
   * Yields the content from `fromOffset` onwards, and the last chunk only if the digest matches. Hashing resumes from a
   * saved state; otherwise each lost chunk of a transfer would mean rereading gigabytes.
   */
  async *#verified(handle: OpenFile, header: SnapshotHeader, fromOffset: number): AsyncGenerator<Uint8Array, void> {
    const start = Math.min(Math.floor(fromOffset / RESUME_BYTES), this.#hashes.length - 1)
    const hash = (this.#hashes[start] as Hash).copy()
    let offset = start * RESUME_BYTES
    do {
      this.#requireOpen()
      const wanted = Math.min(READ_CHUNK_BYTES, header.sizeBytes - offset)
      const chunk = await readExactly(handle, this.#headerBytes + offset, wanted)
      if (chunk.byteLength < wanted) throw this.#damaged(`it ends at byte ${offset + chunk.byteLength} of its content`)
      hash.update(chunk)
      const skipped = Math.max(0, fromOffset - offset)
      offset += wanted
      if (offset > 0 && offset % RESUME_BYTES === 0) this.#hashes[offset / RESUME_BYTES] = hash.copy()
      if (offset === header.sizeBytes && !equalBytes(hash.digest(), header.digest)) {
        throw this.#damaged('its content does not match its SHA-256')
      }
      if (skipped < wanted) yield skipped === 0 ? chunk : chunk.subarray(skipped)
    } while (offset < header.sizeBytes)
  }

  #requireOpen(): void {
    if (this.#context.isClosed()) {
      throw new RaftError('RAFT_STOPPED', 'The snapshot store was closed while it was read.')
    }
  }

  async #open(): Promise<OpenFile> {
    for (const path of this.#paths) {
      try {
        const handle = await openFile(path, 'r')
        this.#path = path
        return handle
      } catch (error) {
        if (!hasCode(error, 'ENOENT')) throw fileFailure(`The snapshot '${path}' can't be opened`, error)
      }
    }
    throw this.#retired ? this.#stale() : this.#missing()
  }

  #stale(): RaftError {
    const text = `The snapshot of index ${this.position.index} was replaced by a newer one before this read began`
    return new RaftError('RAFT_STALE', `${text}. Ask latest() again.`)
  }

  /** Has the code of damage, which makes a running node take a new snapshot. */
  #missing(): RaftError {
    const advice = 'Exclude the data directory from cleanup jobs, and keep the node running until it has a new snapshot'
    return new RaftError('RAFT_CORRUPTION', `The snapshot '${this.#path}' is missing. ${advice}.`)
  }

  #damaged(reason: string): RaftError {
    const advice =
      'It was left where it is. If the node stops, put back an intact copy of this file, or replace the member once the other voters have a leader'
    return new RaftError('RAFT_CORRUPTION', `The snapshot '${this.#path}' is damaged: ${reason}. ${advice}.`)
  }
}

class FileSnapshot implements StoredSnapshot {
  static {
    // Each chunk has a buffer of its own, and is hashed before it is yielded.
    markNonRetaining(FileSnapshot.prototype, 'read')
    builtInReads.set(FileSnapshot.prototype.read, 'asynchronous')
  }

  readonly #header: SnapshotHeader
  readonly #read: (fromOffset: number) => AsyncIterable<Uint8Array>

  constructor(header: SnapshotHeader, read: (fromOffset: number) => AsyncIterable<Uint8Array>) {
    this.#header = header
    this.#read = read
  }

  get meta(): SnapshotMeta {
    return this.#header.meta
  }

  get sizeBytes(): number {
    return this.#header.sizeBytes
  }

  get digest(): Uint8Array {
    const digest = new Uint8Array(this.#header.digest)
    fileDigests.add(digest)
    return digest
  }

  read(fromOffset: number = 0): AsyncIterable<Uint8Array> {
    checkOffset(fromOffset, this.sizeBytes)
    return this.#read(fromOffset)
  }
}

/** Reads `length` bytes at `position` into a buffer of their own. Returns fewer only at the end of the file. */
export async function readExactly(handle: OpenFile, position: number, length: number): Promise<Uint8Array> {
  const bytes = reusableBuffer(length)
  return bytes.subarray(0, await readInto(handle, bytes, position))
}

/** Reads a file's header and its length in bytes. `damage` builds the error for a file that isn't a valid snapshot. */
export async function readHeader(
  handle: OpenFile,
  damage: (reason: string) => RaftError,
): Promise<{ readonly header: SnapshotHeader; readonly headerBytes: number }> {
  const headerBytes = headerLength(await readExactly(handle, 0, FIXED_HEADER_BYTES), damage)
  return { header: decodeHeader(await readExactly(handle, 0, headerBytes), damage), headerBytes }
}
