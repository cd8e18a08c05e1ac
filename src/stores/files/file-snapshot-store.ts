// Stores snapshots as files in one directory. Takes no lock, because the accompanying log store has one. Tracks which
// files are committed and which is the latest; snapshot-sink.ts writes them and snapshot-file.ts reads them. A corrupt
// file is reported and left in place. There is no fallback to an older snapshot, because the log may start after it
// (H60).
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import type { LogIndex } from '../../core/types.js'
import { isRaftError, RaftError } from '../../base/errors.js'
import type { SnapshotSink, SnapshotStore, StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import type { VolumeSpace } from '../../interfaces/volume-space.js'
import { hasCode } from '../../base/values.js'
import { checkMeta, checkSource, hex, sinkOpenError, type SnapshotSource } from '../snapshot-rules.js'
import { changeFile, type DirectoryGuard, directoryOption, ensureDirectory, fileFailure } from './directory.js'
import { fileCall } from './file-calls.js'
import { readHeader, SnapshotFile } from './snapshot-file.js'
import {
  parseSnapshotFileName,
  RESTORE_MARKER,
  snapshotFileName,
  snapshotPaths,
  type SnapshotPosition,
} from './snapshot-names.js'
import { namesIn, openFile, removeFile } from './open-file.js'
import { FileSink } from './snapshot-sink.js'
import { volumeSpaceOf } from './space.js'

/** Options of `FileSnapshotStore`. */
export interface FileSnapshotStoreOptions {
  /** Created with mode 0700 on first use if it doesn't exist; files have mode 0600. */
  readonly directory: string
}

/**
 * A `DirectoryGuard` that checks no lock, for a snapshot store used on its own. No other process may use that store's
 * directory.
 */
const UNGUARDED: DirectoryGuard = { guard: (write) => write() }

const LOCAL = /^local-[0-9a-f-]+\.tmp$/
const RECEIVED = /^received-[0-9a-f]+\.partial$/

/** State of the store from its first use until `close`. */
interface OpenState {
  closed: boolean
  /** The committed snapshots, by `snapshotFileName`. */
  readonly files: Map<string, SnapshotFile>
  readonly sinks: Map<'local' | 'received', FileSink | null>
  readonly namesAtStart: readonly string[]
  sequence: number
}

/**
 * Stores snapshots as files, which survive a power cut once `commit` has resolved. Keeps the latest snapshot, and
 * removes older ones when their last reader finishes.
 */
export class FileSnapshotStore implements SnapshotStore {
  readonly #directory: string
  readonly #guard: DirectoryGuard
  #openState: Promise<OpenState> | null = null

  /**
   * Does no I/O. Throws RAFT_INVALID_OPTION without a directory.
   * @param guard - the lock of the accompanying log, if there is one
   */
  constructor(options: FileSnapshotStoreOptions, guard: DirectoryGuard = UNGUARDED) {
    this.#directory = directoryOption(options.directory)
    this.#guard = guard
  }

  /**
   * Creates a sink, and removes any partial snapshot from a different source, so that at most one is kept. Rejects with
   * RAFT_INVARIANT if a sink of that kind is open or `meta` or `source` is invalid, and with RAFT_STORAGE if the disk
   * fails.
   */
  async create(meta: SnapshotMeta, source?: SnapshotSource): Promise<SnapshotSink> {
    checkMeta(meta)
    if (source !== undefined) checkSource(source)
    const openState = await this.#begin()
    const kind = source === undefined ? 'local' : 'received'
    if (openState.sinks.has(kind)) throw sinkOpenError(kind)
    // Mark this kind of sink as open before the next await, so that two concurrent `create` calls can't both pass the
    // check.
    openState.sinks.set(kind, null)
    let position: SnapshotPosition = { index: meta.lastIncludedIndex, sequence: 0 }
    const name = source === undefined ? `local-${randomUUID()}.tmp` : `received-${hex(source.digest)}.partial`
    try {
      await this.#recreateIfDeleted()
      if (source !== undefined) await this.#removeAll((other) => RECEIVED.test(other) && other !== name)
      const sink = await FileSink.open({
        directory: this.#directory,
        name,
        meta,
        source: source === undefined ? undefined : { ...source, digest: new Uint8Array(source.digest) },
        finalName: () => {
          position = { ...position, sequence: openState.sequence++ }
          return snapshotFileName(position)
        },
        guard: this.#guard,
        committed: () => this.#commit(openState, position),
        ended: () => openState.sinks.delete(kind),
      })
      openState.sinks.set(kind, sink)
      return sink
    } catch (error) {
      openState.sinks.delete(kind)
      throw error
    }
  }

  /**
   * Resolves to the latest snapshot. Rejects with RAFT_CORRUPTION or RAFT_VERSION if its file is unusable, and never
   * falls back to an older one.
   */
  async latest(): Promise<StoredSnapshot | null> {
    const openState = await this.#begin()
    const newest = newestOf(openState)
    return newest === null ? null : await newest.snapshot()
  }

  /** Resolves to the space on the directory's volume; null if unknown. */
  space(): Promise<VolumeSpace | null> {
    return volumeSpaceOf(this.#directory)
  }

  /**
   * Ends open sinks and reads. A partially received snapshot is kept until there is one at least as new. The store can
   * be used again afterwards, as after a restart.
   */
  async close(): Promise<void> {
    const begun = this.#openState
    if (begun === null) return
    this.#openState = null
    const openState = await begun.catch(() => null)
    if (openState === null) return
    openState.closed = true
    for (const sink of [...openState.sinks.values()]) await sink?.suspend()
  }

  #begin(): Promise<OpenState> {
    if (this.#openState !== null) return this.#openState
    const begun = this.#load()
    this.#openState = begun
    begun.catch(() => {
      if (this.#openState === begun) this.#openState = null
    })
    return begun
  }

  async #load(): Promise<OpenState> {
    const isReadOnly = this.#guard.isReadOnly === true
    if (!isReadOnly) await ensureDirectory(this.#directory)
    // Remove local snapshots that a crash left unfinished. They can't be resumed.
    const isUnfinished = (name: string): boolean => LOCAL.test(name) && name !== RESTORE_MARKER
    const names = isReadOnly ? await this.#names() : await this.#removeAll(isUnfinished)
    const openState: OpenState = { closed: false, files: new Map(), sinks: new Map(), namesAtStart: names, sequence: 1 }
    for (const name of names) {
      const position = parseSnapshotFileName(name)
      if (position === null) continue
      openState.files.set(snapshotFileName(position), this.#fileAt(position, openState))
      openState.sequence = Math.max(openState.sequence, position.sequence + 1)
    }
    if (isReadOnly) return openState
    const newest = newestOf(openState)
    await this.#removeObsoletePartials(names, newest?.position.index ?? 0)
    if (newest !== null) await this.#renameSnapFile(newest.position, names)
    return openState
  }

  /** Protects a lone `.snap` file from `jest -u`. It never replaces a file, because of two copies either may be intact. */
  async #renameSnapFile(position: SnapshotPosition, names: readonly string[]): Promise<void> {
    if (names.includes(snapshotFileName(position))) return
    const [path, oldPath] = snapshotPaths(this.#directory, position)
    // Either name opens, so this needs no sync, and a failure needn't prevent the start. The next start tries again.
    await changeFile(this.#guard, () => fileCall('rename', oldPath, path)).catch(() => {})
  }

  #fileAt(position: SnapshotPosition, openState: OpenState): SnapshotFile {
    return new SnapshotFile(position, { directory: this.#directory, isClosed: () => openState.closed })
  }

  /** Creates the directory again, but not its parent: then the log is gone too, and a lone snapshot would fail the next start. */
  async #recreateIfDeleted(): Promise<void> {
    // List it first, because `ensureDirectory` waits for libuv's pool, which the application may keep busy.
    const isMissing = await namesIn(this.#directory).then(
      () => false,
      (error: unknown) => hasCode(error, 'ENOENT'),
    )
    if (isMissing) await this.#guard.guard(() => ensureDirectory(this.#directory, { withParents: false }))
  }

  /** Lists the snapshot directory; returns no names if it doesn't exist. */
  async #names(): Promise<readonly string[]> {
    try {
      return await namesIn(this.#directory)
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return []
      throw fileFailure(`The snapshots in '${this.#directory}' can't be listed`, error)
    }
  }

  /**
   * Removes partial snapshots that no transfer will resume. Otherwise they would take up space until the next transfer,
   * possibly forever.
   */
  async #removeObsoletePartials(names: readonly string[], newestIndex: LogIndex): Promise<void> {
    const spent = new Set<string>()
    for (const name of names.filter((each) => RECEIVED.test(each))) {
      if (await isObsoletePartial(join(this.#directory, name), newestIndex)) spent.add(name)
    }
    if (spent.size > 0) await this.#removeAll((name) => spent.has(name))
  }

  async #commit(openState: OpenState, position: SnapshotPosition): Promise<StoredSnapshot> {
    const file = this.#fileAt(position, openState)
    const stored = await file.snapshot()
    openState.files.set(snapshotFileName(position), file)
    const newest = newestOf(openState)
    for (const [name, older] of [...openState.files]) {
      if (older === newest) continue
      // The commit is done. If a file can't be removed now, the next commit tries again.
      const retired = await this.#guard
        .guard(() => older.retire())
        .then(
          () => true,
          () => false,
        )
      if (retired) openState.files.delete(name)
    }
    // A transfer from before a restart may never resume. A sink that is open removes its own file.
    if (!openState.sinks.has('received')) {
      await this.#removeObsoletePartials(openState.namesAtStart, position.index).catch(() => {})
    }
    return stored
  }

  /** Removes the files whose names match. Returns the names of the others. */
  async #removeAll(matches: (name: string) => boolean): Promise<readonly string[]> {
    try {
      const names = await namesIn(this.#directory)
      for (const name of names.filter(matches)) {
        await changeFile(this.#guard, () => removeFile(join(this.#directory, name)))
      }
      return names.filter((name) => !matches(name))
    } catch (error) {
      throw fileFailure(`The snapshots in '${this.#directory}' can't be listed or cleaned up`, error)
    }
  }
}

/**
 * Returns whether the partial snapshot at `path` can never be resumed: it is no newer than the node's own snapshot, so
 * no leader will send it, or its header is torn. A partial that a newer release wrote, or that is currently unreadable,
 * is kept.
 */
async function isObsoletePartial(path: string, newestIndex: LogIndex): Promise<boolean> {
  const damage = (reason: string) => new RaftError('RAFT_CORRUPTION', `The partial '${path}' is torn: ${reason}`)
  try {
    const handle = await openFile(path, 'r')
    const { header } = await readHeader(handle, damage).finally(() => handle.close())
    return header.meta.lastIncludedIndex <= newestIndex
  } catch (error) {
    return isRaftError(error, 'RAFT_CORRUPTION')
  }
}

/** Returns the snapshot with the highest index. Ties go to the one committed last. */
function newestOf(openState: OpenState): SnapshotFile | null {
  let newest: SnapshotFile | null = null
  for (const file of openState.files.values()) {
    const above = newest === null ? 1 : file.position.index - newest.position.index
    if (newest === null || above > 0 || (above === 0 && file.position.sequence > newest.position.sequence)) {
      newest = file
    }
  }
  return newest
}
