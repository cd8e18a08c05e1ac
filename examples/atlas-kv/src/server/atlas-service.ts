// Runs a server, and restarts it within the same process when its cluster changes. A standalone node that has never
// been written to leaves its single-node cluster when the leader or the initial members of another cluster contact it,
// and waits to be added. If that cluster doesn't add it in time, the node runs standalone again. The server is also
// restarted when `discovery.ts` has found the node's cluster.
import type { Logger } from 'helios-raft'
import type { AtlasOptions } from '../config/options.js'
import { memberAddress, type Peer } from '../config/values.js'
import { serverStorage } from '../node/storage.js'
import { AtlasServer, type AtlasServerOptions } from './atlas-server.js'
import { writeBootstrapRecord } from './bootstrap-record.js'
import { type Discovered, lostStoreAdvice } from './discovery.js'
import { waitingToJoinAdvice } from './single-node-warning.js'
import { leaveCluster, authenticatesLeaders } from './unused-cluster.js'

/** How long to wait for the other cluster to add this node, in ms. */
const WAITING_MS = 30_000

type AtlasServiceOptions = Omit<AtlasServerOptions, 'onCalled' | 'onDiscovered' | 'isWaiting' | 'onFatal'> & {
  /** Called on a fatal error, to stop the service and exit the process. */
  readonly onFatal: (error: unknown) => void
  /** @defaultValue 30000 */
  readonly waitingMs?: number
}

export class AtlasService {
  readonly #given: AtlasServiceOptions
  #options: AtlasOptions
  #server: AtlasServer
  /**
   * The node leaves its cluster at most once per process, so that repeated failed attempts cannot keep it from serving.
   */
  #mayLeave = true
  /** Whether the server is being stopped in order to leave its cluster. */
  #isLeaving = false
  #isStopping = false
  #change: Promise<void> = Promise.resolve()
  #started: Promise<void> = Promise.resolve()
  /** Timer that makes the node run standalone again if no cluster adds it in time. */
  #waiting: NodeJS.Timeout | undefined
  /** The kinds of discovery result that were already handled. Discovery may report the same kind repeatedly. */
  readonly #discovered = new Set<Discovered['type']>()

  constructor(given: AtlasServiceOptions) {
    this.#given = given
    this.#options = given.options
    this.#server = this.#make(given.storage, false)
  }

  start(): Promise<void> {
    this.#started = this.#server.start()
    return this.#started
  }

  async stop(): Promise<void> {
    this.#isStopping = true
    clearTimeout(this.#waiting)
    await this.#change
    await this.#server.stop()
  }

  /** Applies the settings that can change at runtime; see `AtlasServer.reconfigure`. */
  reconfigure(options: AtlasOptions): void {
    this.#server.reconfigure(options)
    // Keep the old values of all other settings for an in-process restart, because a directory setting may have changed
    // too.
    const { electionTimeoutMs, heartbeatIntervalMs, snapshot, maxMemoryBytes, diskReserveBytes } = options
    const live = { electionTimeoutMs, heartbeatIntervalMs, snapshot, maxMemoryBytes, diskReserveBytes }
    this.#options = { ...this.#options, ...live }
  }

  #make(storage: AtlasServerOptions['storage'], isWaiting: boolean): AtlasServer {
    const { waitingMs: _, ...given } = this.#given
    const onCalled = (): void => this.#enqueue(() => this.#leave())
    const raftLogger = this.#quietWhileLeaving(given.raftLogger)
    const onDiscovered = (found: Discovered): void => this.#enqueue(() => this.#follow(found))
    const entry = { isWaiting, onCalled, onDiscovered }
    return new AtlasServer({ ...given, ...entry, raftLogger, options: this.#options, storage })
  }

  /** Whether the node's id was set with --raft-node-id, as it must be for every initial member of a cluster. */
  get #isNamed(): boolean {
    return this.#options.given.has('raft-node-id')
  }

  /**
   * Wraps the logger to downgrade warnings to debug while this node is leaving its cluster. The node first refuses the
   * other cluster's peers with a RAFT_IDENTITY warning, which is misleading if it is about to join them.
   */
  #quietWhileLeaving(logger: Logger): Logger {
    const warn: Logger['warn'] = (fields, text) => {
      const isRefusal = 'code' in fields && fields.code === 'RAFT_IDENTITY'
      if (isRefusal && this.#canLeave && this.#server.membership.isUnused) this.#isLeaving = true
      logger[this.#isLeaving ? 'debug' : 'warn'](fields, text)
    }
    const passed =
      (level: keyof Logger): Logger['warn'] =>
      (fields, text) =>
        logger[level](fields, text)
    return { debug: passed('debug'), info: passed('info'), warn, error: passed('error') }
  }

  get #canLeave(): boolean {
    return this.#mayLeave && !this.#isStopping && this.#options.isRaftEnabled && authenticatesLeaders(this.#options)
  }

  /** Queues a lifecycle change, so that changes run one at a time. */
  #enqueue(change: () => Promise<void>): void {
    this.#change = this.#change.then(change).catch((error: unknown) => this.#given.onFatal(error))
  }

  async #leave(): Promise<void> {
    const { logger } = this.#given
    if (!this.#canLeave) return
    this.#mayLeave = false
    // Stop first. Any write accepted until then is in the log, and prevents the node from leaving.
    await this.#server.stop()
    this.#isLeaving = false
    const hasLeft = await leaveCluster(this.#options, logger)
    await this.#restart(hasLeft)
    if (!hasLeft || this.#isStopping) return
    logger.warn({}, waitingToJoinAdvice(this.#options))
    this.#wait()
  }

  async #follow(found: Discovered): Promise<void> {
    const { logger } = this.#given
    await this.#started
    if (this.#isStopping || this.#server.membership.isMember || this.#discovered.has(found.type)) return
    // A cluster found at this node's own --raft-peers addresses is always trusted. Other results come from nodes that
    // contacted this one, so they require authentication and an explicit node id.
    if (found.type !== 'cluster' && !(this.#isNamed && authenticatesLeaders(this.#options))) return
    this.#discovered.add(found.type)
    clearTimeout(this.#waiting)
    this.#waiting = undefined
    if (found.type === 'lostStore') {
      // Record that a cluster exists, so that this node never starts standalone, even after a restart.
      await writeBootstrapRecord(this.#options.dataDirectory, null)
      return logger.warn({}, lostStoreAdvice(this.#options.nodeId, 'then RAFT ADD it again'))
    }
    await this.#server.stop()
    if (found.type === 'peers') await this.#takePeers(found.peers)
    else {
      this.#options = { ...this.#options, peers: [], join: found.join }
      logger.warn(
        {},
        'The peers have created a cluster without this node, which now joins it. Add this node to their --raft-peers: if they all lost their disks, they would create an empty cluster again',
      )
    }
    await this.#restart(false)
  }

  /**
   * Persists the bootstrap list before using it, because a bootstrap that a crash interrupts must resume with the same
   * list.
   */
  async #takePeers(peers: readonly Peer[]): Promise<void> {
    const { dataDirectory, nodeId, raft } = this.#options
    await writeBootstrapRecord(dataDirectory, [{ id: nodeId, address: memberAddress(raft) }, ...peers])
    const flag = `--raft-peers ${peers.map(({ id, address }) => `${id}:${address}`).join()}`
    this.#given.logger.warn(
      {},
      `Creating a cluster with the nodes that list this one. Add ${flag} to its settings: if it lost its disk while they were down, it would run as a single-node cluster`,
    )
  }

  #wait(): void {
    const { logger, waitingMs = WAITING_MS } = this.#given
    this.#waiting = setTimeout(() => {
      this.#enqueue(async () => {
        const { isMember, hasPeers } = this.#server.membership
        if (isMember || this.#isStopping || this.#waiting === undefined) return
        // Initial members are still waiting for this node. If it ran standalone meanwhile, a single write would prevent
        // it from ever joining them.
        if (hasPeers) return this.#wait()
        logger.warn({}, 'The other cluster did not add this node, so it runs as a single-node cluster again')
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
