// Reads the log of a stopped node in pages. It takes the log's lock, and changes nothing.
import type { LogEntry, RestoredLog } from 'helios-raft'
import { isRaftError } from 'helios-raft'
import { logKindIn } from 'helios-raft/files'
import { raftDirectoryIn } from '../config/store.js'
import { StartError } from '../config/usage-error.js'
import { type NodeStorage, existingStorage } from '../node/storage.js'

const PAGE_BYTES = 1024 * 1024
/** Interval between progress reports. */
const PROGRESS_MS = 2_000

export interface OpenLog {
  readonly directory: string
  readonly storage: NodeStorage
  readonly log: RestoredLog
  /**
   * The errors for damaged entries that the snapshot covers. `log` omits those entries, and so does a node at startup.
   */
  readonly skipped: readonly Error[]
}

/**
 * Opens the log in a data directory or log directory, passes it to `use`, and closes it. Throws StartError, for example
 * if the directory is locked or the log is too corrupt to open.
 */
export async function withLog<T>(directory: string, use: (open: OpenLog) => Promise<T>): Promise<T> {
  const logDirectory = await findLogDirectory(directory)
  const storage = await existingStorage(logDirectory, 'DIR')
  const skipped: Error[] = []
  const mayDiscard = async (index: number, damage: Error): Promise<boolean> => {
    const isCovered = index <= (await intactSnapshotIndex(storage))
    if (isCovered) skipped.push(damage)
    return isCovered
  }
  const log = await storage.logStore.open({ readOnly: true, mayDiscard }).catch(async (error: unknown) => {
    await storage.snapshotStore.close()
    if (!isRaftError(error)) throw error
    throw new StartError(`cannot open the log in ${JSON.stringify(logDirectory)}: ${error.message}`, { cause: error })
  })
  try {
    return await use({ directory: logDirectory, storage, log, skipped })
  } finally {
    await storage.logStore.close()
    await storage.snapshotStore.close()
  }
}

/**
 * Verifies the latest snapshot by reading all of it, and returns its lastIncludedIndex; 0 if there is no snapshot or it
 * is damaged.
 */
export async function intactSnapshotIndex({ snapshotStore }: NodeStorage): Promise<number> {
  try {
    const snapshot = await snapshotStore.latest()
    if (snapshot === null) return 0
    for await (const _ of snapshot.read());
    return snapshot.meta.lastIncludedIndex
  } catch (error) {
    if (isRaftError(error, 'RAFT_CORRUPTION')) return 0
    throw error
  }
}

/** Returns the part of a store's error message that describes the damage, without the advice that follows. */
export function damageText({ message }: Error): string {
  return message.split(/[.:] leave this node off/i)[0] ?? message
}

/**
 * Locates the log. A server keeps it in a subdirectory of its data directory; other programs keep it at the top level.
 */
async function findLogDirectory(directory: string): Promise<string> {
  const folder = raftDirectoryIn(directory)
  return (await logKindIn(directory)) === null && (await logKindIn(folder)) !== null ? folder : directory
}

/**
 * Yields the entries `first..last` in order, a page at a time. Rejects if the store is corrupt or an entry is missing.
 */
export async function* entriesOf(
  { storage }: OpenLog,
  { first, last }: { readonly first: number; readonly last: number },
): AsyncGenerator<readonly LogEntry[], void> {
  for (let next = first; next <= last; ) {
    const page = await storage.logStore.read(next, last, PAGE_BYTES)
    if (page[0]?.index !== next) throw new StartError(`entry ${next} is missing`)
    yield page
    next += page.length
  }
}

/** Reports the progress of a long operation on standard error. */
export class Progress {
  readonly #count: number
  readonly #now: () => number
  readonly #print: (line: string) => void
  #reportedAt: number

  constructor(
    count: number,
    now: () => number = () => performance.now(),
    print: (line: string) => void = (line) => process.stderr.write(line),
  ) {
    this.#count = count
    this.#now = now
    this.#print = print
    this.#reportedAt = now()
  }

  reached(count: number): void {
    const now = this.#now()
    if (now - this.#reportedAt < PROGRESS_MS) return
    this.#reportedAt = now
    this.#print(`${count} of ${this.#count} entries\n`)
  }
}
