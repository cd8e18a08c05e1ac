// A server that can restart within its process. When the leader or the founders of another cluster ask for a node that runs alone and has
// never been written to, it leaves its single-node cluster and waits to be added. If they go away, it runs alone again.
import type { Logger } from 'helios-raft'
import type { AtlasOptions } from '../config/options.js'
import { serverStorage } from '../node/storage.js'
import { AtlasServer, type AtlasServerOptions } from './atlas-server.js'
import { calledAdvice } from './cluster-of-one.js'
import { leaveCluster, provesLeaders } from './unused-cluster.js'

/** For the other cluster to take the node in, ms. */
const WAITING_MS = 30_000

type AtlasServiceOptions = Omit<AtlasServerOptions, 'onCalled' | 'isWaiting' | 'onFatal'> & {
  /** Ends the service and its process. */
  readonly onFatal: (error: unknown) => void
  /** @defaultValue 30000 */
  readonly waitingMs?: number
}

export class AtlasService {
  readonly #given: AtlasServiceOptions
  #options: AtlasOptions
  #server: AtlasServer
  /** At most once per process: calls that lead nowhere must not keep the node from its work. */
  #mayLeave = true
  /** The server is being stopped for that. */
  #isLeaving = false
  #isStopping = false
  #change: Promise<void> = Promise.resolve()
  #waiting: NodeJS.Timeout | undefined

  constructor(given: AtlasServiceOptions) {
    this.#given = given
    this.#options = given.options
    this.#server = this.#make(given.storage, false)
  }

  start(): Promise<void> {
    return this.#server.start()
  }

  async stop(): Promise<void> {
    this.#isStopping = true
    clearTimeout(this.#waiting)
    await this.#change
    await this.#server.stop()
  }

  /** As AtlasServer does. */
  reconfigure(options: AtlasOptions): void {
    this.#server.reconfigure(options)
    // The other settings keep their old values, even across such a restart: a directory setting may have changed too.
    const { electionTimeoutMs, heartbeatIntervalMs, snapshot, maxMemoryBytes } = options
    this.#options = { ...this.#options, electionTimeoutMs, heartbeatIntervalMs, snapshot, maxMemoryBytes }
  }

  #make(storage: AtlasServerOptions['storage'], isWaiting: boolean): AtlasServer {
    const { waitingMs: _, ...given } = this.#given
    const onCalled = (): void => this.#next(() => this.#leave())
    const raftLogger = this.#withoutRefusals(given.raftLogger)
    return new AtlasServer({ ...given, raftLogger, options: this.#options, storage, isWaiting, onCalled })
  }

  /** The node refuses its callers first, and advises how they should give way. That is no warning where it gives way itself. */
  #withoutRefusals(logger: Logger): Logger {
    const warn: Logger['warn'] = (fields, text) => {
      const isRefusal = 'code' in fields && fields.code === 'RAFT_IDENTITY'
      if (isRefusal && this.#isFree && this.#server.standing.isUnused) this.#isLeaving = true
      logger[this.#isLeaving ? 'debug' : 'warn'](fields, text)
    }
    const passed =
      (level: keyof Logger): Logger['warn'] =>
      (fields, text) =>
        logger[level](fields, text)
    return { debug: passed('debug'), info: passed('info'), warn, error: passed('error') }
  }

  get #isFree(): boolean {
    return this.#mayLeave && !this.#isStopping && this.#options.isRaftEnabled && provesLeaders(this.#options)
  }

  /** One change after the other. */
  #next(change: () => Promise<void>): void {
    this.#change = this.#change.then(change).catch((error: unknown) => this.#given.onFatal(error))
  }

  async #leave(): Promise<void> {
    const { logger } = this.#given
    if (!this.#isFree) return
    this.#mayLeave = false
    // What clients write until then is in the log, and keeps the node where it is.
    await this.#server.stop()
    this.#isLeaving = false
    const hasLeft = await leaveCluster(this.#options, logger)
    await this.#restart(hasLeft)
    if (!hasLeft || this.#isStopping) return
    logger.warn({}, calledAdvice(this.#options))
    this.#wait()
  }

  #wait(): void {
    const { logger, waitingMs = WAITING_MS } = this.#given
    this.#waiting = setTimeout(() => {
      this.#next(async () => {
        const { isMember, hasPeers } = this.#server.standing
        if (isMember || this.#isStopping) return
        // Founders wait for this node. If it ran alone meanwhile, a single write would keep it from ever joining them.
        if (hasPeers) return this.#wait()
        logger.warn({}, 'The other cluster has not taken this node in, so it runs alone again')
        await this.#server.stop()
        await this.#restart(false)
      })
    }, waitingMs)
  }

  async #restart(isWaiting: boolean): Promise<void> {
    if (this.#isStopping) return
    this.#server = this.#make(await serverStorage(this.#options), isWaiting)
    await this.#server.start()
  }
}
