// Handles a folder or port that is in use at startup. After a restart it is held by the previous process, which is
// about to exit, so startup waits. If it stays in use, the cause is another instance with the same settings or another
// cluster in this same process, and the error says what to do.
import { setTimeout as pause } from 'node:timers/promises'
import { isRaftError, RaftError } from '../../base/errors.js'
import type { LogStore } from '../../interfaces/log-store.js'
import type { Logger } from '../../interfaces/logger.js'
import type { AnyRaftNode } from '../../node/raft-node.js'
import { processWide } from '../../base/process-wide.js'
import { ownerIn } from '../../stores/files/directory-lock.js'
import { hasCode, oneLine } from '../../base/values.js'
import type { Quarantine } from './quarantine.js'
import type { ResolvedClusterOptions } from './resolve-options.js'

const RETRY_MS = 100
/**
 * The folders opened by clusters in this process, each with a check for whether its node still runs. Process-wide,
 * because a hot reload may load this module again.
 */
const openFolders = processWide('open-folders', () => new Map<string, () => boolean>())

const MULTIPLE_INSTANCES_HINT =
  'If that is another copy of this program, as with pm2 -i, give each copy an id of its own and list all of them in members: ' +
  "id: 'app-' + process.env.NODE_APP_INSTANCE, members: { 'app-0': '127.0.0.1:7100', 'app-1': '127.0.0.1:7101', 'app-2': '127.0.0.1:7102' }. " +
  'They may share the directory. Without members each would be a cluster of its own, and run every job'

const SANDBOX_HINT =
  "openCluster was called in a sandboxed BullMQ processor, with the settings of its worker's process. Let the processor import nothing " +
  "that opens the cluster, and add further jobs in the worker's 'completed' listener, or let it join with an id of its own and without a directory"

/** Returns whether this is a sandboxed BullMQ processor, which BullMQ starts from `main.js` or `main-worker.js`. */
function isBullmqSandbox(): boolean {
  return /[\\/]bullmq[\\/]dist[\\/]\w+[\\/]classes[\\/]main(-worker)?\.js$/.test(process.argv[1] ?? '')
}

/** Waits for the previous process during one startup. */
export class Predecessor {
  readonly #options: Pick<ResolvedClusterOptions, 'id' | 'aliveMs'>
  readonly #quarantine: Quarantine | null
  readonly #logger: Logger
  /** Deadline of the wait; null until the wait has begun. */
  #until: number | null = null

  constructor(options: ResolvedClusterOptions, quarantine: Quarantine | null, logger: Logger) {
    this.#options = options
    this.#quarantine = quarantine
    this.#logger = logger
  }

  /**
   * Retries `take` for up to `aliveMs` while the folder or the port is in use.
   * @throws RaftError RAFT_LOCKED, and the errors of `take`
   */
  async retryWhileBusy<T>(take: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await take()
      } catch (error) {
        await this.#waitAfter(error)
      }
    }
  }

  /**
   * Adds the same retries to the log store's `open`, because a node can be started only once. A store that wasn't
   * created from `directory` is left unchanged.
   */
  retryOpenOf(logStore: LogStore): void {
    if (this.#quarantine === null) return
    const open = logStore.open.bind(logStore)
    logStore.open = (options) => this.retryWhileBusy(() => open(options))
  }

  /**
   * Marks the data folder as open in this process, so that opening it again fails immediately. Call it once the node
   * has started. After the `over` signal aborts or the node stops, a new `openCluster` call waits for the folder
   * instead of failing.
   */
  markFolderOpen(node: AnyRaftNode, over: AbortSignal): void {
    const folder = this.#quarantine?.folder
    if (folder === undefined || over.aborted) return
    // Check the status on demand. Subscribing with `waitFor` would make the node recompute its status continually.
    const isOpen = (): boolean => node.status().role !== 'stopped'
    openFolders.set(folder, isOpen)
    over.addEventListener('abort', () => {
      if (openFolders.get(folder) === isOpen) openFolders.delete(folder)
    })
  }

  async #waitAfter(error: unknown): Promise<void> {
    const { id, aliveMs } = this.#options
    const owner = ownerIn(error)
    const folder = this.#quarantine?.folder
    if (owner === undefined && !(isRaftError(error) && hasCode(error.cause, 'EADDRINUSE'))) throw error
    if (folder !== undefined && openFolders.get(folder)?.() === true) throw alreadyOpenError(folder)
    const taken =
      owner === undefined ? 'The port of this process is taken' : `The directory '${folder}' is in use by ${owner}`
    if (isBullmqSandbox()) throw new RaftError('RAFT_LOCKED', `${taken}. ${SANDBOX_HINT}.`)
    const seconds = `${aliveMs / 1_000} s`
    if (this.#until === null) {
      this.#until = performance.now() + aliveMs
      this.#logger.warn(
        { node: id },
        oneLine(`${taken}. Waiting up to ${seconds} for that process to end, as in a restart`),
      )
    }
    await pause(RETRY_MS)
    // Stop waiting if another process has quarantined the folder as corrupt. That process is starting up, so it won't
    // release the folder. Also, this process computed its options before the quarantine, and might wrongly bootstrap a
    // new cluster (H88).
    if (performance.now() < this.#until && (await this.#quarantine?.hasChanged()) !== true) return
    if (owner === undefined) throw error
    throw new RaftError(
      'RAFT_LOCKED',
      `${taken}, which has the id '${id}' too, and has not ended. ${MULTIPLE_INSTANCES_HINT}. Otherwise stop that process.`,
    )
  }
}

function alreadyOpenError(folder: string): RaftError {
  const text = `This process has a cluster open in '${folder}' already: openCluster was called twice, as by a hot reload`
  const advice = 'Keep the first one with `await (globalThis.cluster ??= openCluster(options))`, or close it first'
  return new RaftError('RAFT_LOCKED', `${text}. ${advice}.`)
}
