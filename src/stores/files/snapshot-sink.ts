// Writes a snapshot to a temporary file. Commit writes the header, syncs the file, renames it and syncs the directory,
// in that order (H53). A failed write or sync aborts the snapshot and is never retried (H78).
import { createHash, type Hash } from 'node:crypto'
import { join } from 'node:path'
import { markNonRetaining } from '../../base/buffers.js'
import { RaftError } from '../../base/errors.js'
import type { SnapshotSink, StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import {
  DIGEST_BYTES,
  sourceMismatchError,
  excessBytesError,
  type SnapshotSource,
  sinkEndedError,
} from '../snapshot-rules.js'
import { changeFile, type DirectoryGuard, fileFailure, syncDirectory } from './directory.js'
import { fileCall } from './file-calls.js'
import { type OpenFile, openFile, removeFile } from './open-file.js'
import { READ_CHUNK_BYTES, readExactly } from './snapshot-file.js'
import { encodeHeader } from './snapshot-header.js'
import { WriteBehind, writeExactly } from './write-behind.js'
import { equalBytes, hasCode } from '../../base/values.js'

const OWNER_ONLY = 0o600

/**
 * Bytes written for each sync. A local snapshot shares the disk with the log, whose writes wait for each sync. A node
 * that receives a snapshot appends nothing meanwhile, so it can use larger syncs, which cost far less for each byte.
 */
export const SYNC_BYTES: { readonly local: number; readonly received: number } = {
  local: 512 * 1024,
  received: 8 * 1024 * 1024,
}

/** A sink's destination, and the callbacks into its store. */
interface SinkPlan {
  readonly directory: string
  /** Name of the temporary file. */
  readonly name: string
  readonly meta: SnapshotMeta
  /** Set only for a received snapshot. An existing file with the same name and header is then resumed. */
  readonly source: SnapshotSource | undefined
  /** Returns the file name to commit under. */
  readonly finalName: () => string
  /** Ensures that the snapshot is committed only while this process owns the directory. */
  readonly guard: DirectoryGuard
  /** Called when the commit is durable. */
  readonly committed: () => Promise<StoredSnapshot>
  /** Called once when the sink ends, whatever the outcome. */
  readonly ended: () => void
}

/** The sink of FileSnapshotStore. */
export class FileSink implements SnapshotSink {
  static {
    // A chunk has been hashed and copied when `write` settles.
    markNonRetaining(FileSink.prototype, 'write')
  }

  readonly #plan: SinkPlan
  readonly #path: string
  readonly #handle: OpenFile
  readonly #hash: Hash
  readonly #content: WriteBehind
  #writtenBytes: number
  #ended = false
  #released = false

  private constructor(plan: SinkPlan, handle: OpenFile, start: SinkStart) {
    this.#plan = plan
    this.#path = join(plan.directory, plan.name)
    this.#handle = handle
    this.#hash = start.hash
    this.#content = new WriteBehind(handle, {
      position: start.headerBytes + start.writtenBytes,
      syncBytes: plan.source === undefined ? SYNC_BYTES.local : SYNC_BYTES.received,
    })
    this.#writtenBytes = start.writtenBytes
  }

  /** Opens or creates the temporary file. Rejects with RAFT_STORAGE, or with RAFT_TOO_LARGE for oversized metadata. */
  static async open(plan: SinkPlan): Promise<FileSink> {
    const path = join(plan.directory, plan.name)
    const header = encodeHeader({
      meta: plan.meta,
      sizeBytes: plan.source?.sizeBytes ?? 0,
      digest: plan.source?.digest ?? new Uint8Array(DIGEST_BYTES),
      complete: false,
    })
    try {
      const handle = await openOrCreate(path, plan.source !== undefined)
      try {
        return new FileSink(plan, handle, await begin(handle, header, plan.source))
      } catch (error) {
        await handle.close()
        throw error
      }
    } catch (error) {
      throw fileFailure(`The temporary file '${path}' of a snapshot can't be written`, error)
    }
  }

  get writtenBytes(): number {
    return this.#writtenBytes
  }

  /**
   * Appends a chunk, which must not be modified until this settles. Rejects with RAFT_CORRUPTION beyond the announced
   * size, and with RAFT_STORAGE if a disk write failed, possibly for an earlier chunk.
   */
  async write(chunk: Uint8Array): Promise<void> {
    if (this.#ended) throw sinkEndedError('write')
    const { source } = this.#plan
    const sizeBytes = this.#writtenBytes + chunk.byteLength
    if (source !== undefined && sizeBytes > source.sizeBytes) throw excessBytesError(sizeBytes, source)
    this.#writtenBytes = sizeBytes
    this.#hash.update(chunk)
    try {
      await this.#content.append(chunk)
    } catch (error) {
      await this.#drop()
      throw fileFailure(`Writing the snapshot '${this.#path}' failed`, error)
    }
  }

  /**
   * Resolves once the snapshot is durable and visible. Rejects with RAFT_CORRUPTION, and discards the file, if the size
   * or digest differs from what the source announced.
   */
  async commit(): Promise<StoredSnapshot> {
    if (this.#ended) throw sinkEndedError('commit')
    this.#ended = true
    const { directory, meta, source, guard } = this.#plan
    try {
      const content = { sizeBytes: this.#writtenBytes, digest: this.#hash.digest() }
      const damage = source === undefined ? null : sourceMismatchError(content, source)
      if (damage !== null) throw damage
      await this.#content.flush()
      await writeExactly(this.#handle, encodeHeader({ meta, ...content, complete: true }), 0)
      await this.#handle.sync()
      await this.#handle.close()
      const finalName = this.#plan.finalName()
      await changeFile(guard, async () => {
        await fileCall('rename', this.#path, join(directory, finalName))
        await syncDirectory(directory)
      })
      this.#release()
      return await this.#plan.committed()
    } catch (error) {
      await this.#drop()
      throw fileFailure(`Committing the snapshot '${this.#path}' failed`, error)
    }
  }

  async abort(): Promise<void> {
    if (!this.#ended) await this.#drop()
  }

  /** Called when the store closes. Keeps a partially received snapshot for the next start, and removes a local one. */
  async suspend(): Promise<void> {
    if (this.#ended) return
    if (this.#plan.source === undefined) return await this.#drop()
    this.#ended = true
    this.#release()
    try {
      await this.#content.flush()
    } catch (error) {
      // After a failed sync, the file may read correctly from the cache and still be wrong on the disk (H78).
      await this.#drop()
      throw error
    }
    await this.#handle.close()
  }

  /** Discards the temporary file, best effort. The next use of the store removes any leftovers. */
  async #drop(): Promise<void> {
    this.#ended = true
    this.#release()
    await this.#handle.close().catch(() => undefined)
    await removeFile(this.#path).catch(() => undefined)
  }

  /** Lets the store open another sink. Runs only once, or it could release the store from a later sink. */
  #release(): void {
    if (this.#released) return
    this.#released = true
    this.#plan.ended()
  }
}

interface SinkStart {
  readonly hash: Hash
  readonly headerBytes: number
  readonly writtenBytes: number
}

async function openOrCreate(path: string, reuse: boolean): Promise<OpenFile> {
  if (reuse) {
    try {
      return await openFile(path, 'r+')
    } catch (error) {
      if (!hasCode(error, 'ENOENT')) throw error
    }
  }
  return await openFile(path, 'wx+', OWNER_ONLY)
}

/**
 * Resumes the file if it holds part of the same snapshot, and otherwise starts over. The digest check at commit detects
 * any corruption in the existing part.
 */
async function begin(handle: OpenFile, header: Uint8Array, source: SnapshotSource | undefined): Promise<SinkStart> {
  const hash = createHash('sha256')
  const headerBytes = header.byteLength
  const held = (await handle.stat()).size - headerBytes
  const same = held > 0 && equalBytes(await readExactly(handle, 0, headerBytes), header)
  if (!same || source === undefined || held > source.sizeBytes) {
    await handle.truncate(0)
    await writeExactly(handle, header, 0)
    return { hash, headerBytes, writtenBytes: 0 }
  }
  for (let offset = 0; offset < held; offset += READ_CHUNK_BYTES) {
    const length = Math.min(READ_CHUNK_BYTES, held - offset)
    const chunk = await readExactly(handle, headerBytes + offset, length)
    if (chunk.byteLength < length) throw new RaftError('RAFT_STORAGE', 'A partial snapshot shrank while it was read.')
    hash.update(chunk)
  }
  return { hash, headerBytes, writtenBytes: held }
}
