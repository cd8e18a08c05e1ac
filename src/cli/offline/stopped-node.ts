// Finds and reads the directory of a stopped node. It holds the log's lock meanwhile, and changes nothing else.
import { readdir } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import type { LogEntry, LogIndex } from '../../core/types.js'
import { isRaftError, RaftError, textOf } from '../../base/errors.js'
import type { RestoredLog } from '../../interfaces/log-store.js'
import type { RaftStorage, StoredSnapshot } from '../../interfaces/snapshot-store.js'
import { omittedFrom } from '../../node/recovery/stored-states.js'
import { closeSnapshotsAndThrow, closeStores } from '../../node/recovery/stored-log.js'
import { isCoveredBySnapshot } from '../../node/snapshots/log-repair.js'
import { ownerIn } from '../../stores/files/directory-lock.js'
import { type LogKind, logKindIn } from '../../stores/files/log-kind.js'
import { levelStorage } from '../../stores/level/index.js'
import { walStorage } from '../../stores/wal/index.js'
import { causesOf, hasCode } from '../../base/values.js'
import { CommandError, EXIT, UsageError } from '../command.js'
import type { Terminal } from '../terminal.js'

const PAGE_BYTES = 1024 * 1024
/** The folder of a process of `openCluster`, unless it was set aside. */
const NODE_FOLDER = /^node-(?!.*\.(damaged|abandoned)-)/

export interface NodeDirectory {
  readonly directory: string
  readonly store: LogKind
}

export interface StoppedNode extends NodeDirectory, RaftStorage {
  readonly log: RestoredLog
  /**
   * The errors for damaged entries that the snapshot covers. `log` omits those entries, and so does a node at startup.
   */
  readonly skipped: readonly Error[]
}

export interface NodeSnapshot {
  readonly stored: StoredSnapshot
  /** The states on disk that it leaves out, if it is a checkpoint. */
  readonly omitted: readonly string[]
}

/**
 * Locates the log: in the given directory, or in its only folder `node-ID`.
 * @param storeIn - resolves to null for a directory that is no node's
 * @throws CommandError
 */
export async function findNode(given: string, storeIn: typeof logKindIn = logKindIn): Promise<NodeDirectory> {
  const names = await readdir(given).catch((error: unknown) => {
    if (hasCode(error, 'ENOENT')) throw new CommandError(`'${given}': there is no such file or directory`)
    if (hasCode(error, 'ENOTDIR')) {
      throw new UsageError(`'${given}' is not a directory: for a backup, use helios-raft verify`)
    }
    throw error
  })
  const store = await storeIn(given)
  if (store !== null) return { directory: given, store }
  const found: NodeDirectory[] = []
  for (const name of names.filter((each) => NODE_FOLDER.test(each)).sort()) {
    const directory = join(given, name)
    const store = await storeIn(directory).catch((error: unknown) => {
      if (hasCode((error as Error).cause, 'ENOTDIR')) return null
      throw error
    })
    if (store !== null) found.push({ directory, store })
  }
  const [only] = found
  if (only === undefined) {
    throw new CommandError(`no node has a log in '${given}', or in a folder node-ID there: check the path`)
  }
  if (found.length === 1) return only
  const paths = found.map(({ directory }) => directory).join(', ')
  throw new UsageError(`'${given}' holds several nodes. Which one? Give one of: ${paths}`)
}

/** Whether the directory has the store and the name that `openCluster` gives it. */
export function isOpenClusterFolder({ directory, store }: NodeDirectory): boolean {
  return store === 'wal' && NODE_FOLDER.test(basename(resolve(directory)))
}

/** Returns the stores of a directory, unopened. */
export function storageOf({ directory, store }: NodeDirectory): RaftStorage {
  return store === 'wal' ? walStorage({ directory }) : levelStorage({ directory })
}

/** Opens the log read-only, passes it to `use`, and closes it. @throws CommandError if it is in use; RaftError */
export async function withNode<T>(
  found: NodeDirectory,
  terminal: Terminal,
  use: (node: StoppedNode) => Promise<T>,
): Promise<T> {
  const storage = storageOf(found)
  const skipped: Error[] = []
  const mayDiscard = async (index: LogIndex, damage: Error): Promise<boolean> => {
    const isCovered = await isCoveredBySnapshot(storage.snapshotStore, index)
    if (isCovered) skipped.push(damage)
    return isCovered
  }
  terminal.begin('opening the log')
  const log = await storage.logStore.open({ readOnly: true, mayDiscard }).catch((error: unknown) => {
    const denial = causesOf(error).find((cause) => hasCode(cause, 'EROFS', 'EACCES'))
    // An unusable TMPDIR has advice of its own.
    if (denial !== undefined && (denial as NodeJS.ErrnoException).syscall !== 'mkdtemp') {
      const advice = "Even reading takes the log's lock: run this as the node's user, and copy a read-only volume first"
      throw new CommandError(`'${found.directory}' can't be opened: ${textOf(denial)}. ${advice}`)
    }
    const owner = ownerIn(error)
    if (owner === undefined) return closeSnapshotsAndThrow(storage, error)
    throw new CommandError(`'${found.directory}' is in use by ${owner}: stop that node first`, EXIT.inUse)
  })
  try {
    return await use({ ...found, ...storage, log, skipped })
  } finally {
    await closeStores(storage)
  }
}

/** Yields the entries `first..last` in order, a page at a time. @throws RaftError RAFT_CORRUPTION */
export async function* entriesOf(
  { logStore }: StoppedNode,
  { first, last }: { readonly first: LogIndex; readonly last: LogIndex },
): AsyncGenerator<readonly LogEntry[], void> {
  for (let next = first; next <= last;) {
    const page = await logStore.read(next, last, PAGE_BYTES)
    if (page[0]?.index !== next) throw new RaftError('RAFT_CORRUPTION', `entry ${next} is missing`)
    yield page
    next += page.length
  }
}

/** Reads the start of the latest snapshot; null if there is none. @throws RaftError RAFT_CORRUPTION */
export async function snapshotOf({ snapshotStore }: StoppedNode): Promise<NodeSnapshot | null> {
  const stored = await snapshotStore.latest()
  return stored && { stored, omitted: await omittedFrom(stored) }
}

/** An error handler that returns damage, and rethrows anything else. */
export function asDamage(error: unknown): RaftError {
  if (isRaftError(error, 'RAFT_CORRUPTION')) return error
  throw error
}
