// An Atlas KV server: the replicated store from raft-atlas.ts with RESP and HTTP listeners in front. Components start
// in an order that leaves nothing behind on failure, and stop in reverse. It never exits the process; that is up to the
// caller.
import { resolve as absolute } from 'node:path'
import type { Logger, RaftError } from 'helios-raft'
import { statusPage } from 'helios-raft/status-page'
import type { Access } from '../access/access.js'
import { Administration } from '../admin/administration.js'
import { peerStatuses } from '../admin/peer-statuses.js'
import type { AtlasOptions } from '../config/options.js'
import { DEFAULT_STORE } from '../config/store.js'
import type { Address } from '../config/values.js'
import { formatAddress, isWildcard } from '../config/values.js'
import { ClientDescriptors } from '../net/client-descriptors.js'
import { ClientFaults } from '../net/client-faults.js'
import { NodeClient } from '../net/node-client.js'
import { diskSpaceOf } from '../node/disk-space.js'
import { HttpServer } from '../http/http-server.js'
import { addAtlasMetrics } from '../metrics/atlas-metrics.js'
import { nodeMetrics } from '../metrics/registry.js'
import { RespServer } from '../resp/resp-server.js'
import { unexpectedErrors } from '../log/unexpected-errors.js'
import { SINGLE_NODE_MESSAGE, singleNodeWarning } from './single-node-warning.js'
import { ClientTls } from './client-tls.js'
import type { Discovered } from './discovery.js'
import { JoinLoop } from './join-loop.js'
import type { NodeAddresses } from '../node/addresses.js'
import type { NodeStorage } from '../node/storage.js'
import { listenError } from '../node/start-error.js'
import { RaftAtlas } from './raft-atlas.js'
import { type LoginMode, memberMismatchWarner } from './member-mismatch.js'
import type { Tracing } from '../tracing/otlp-tracing.js'
import { withRefusals } from './refusal-reports.js'
import { VERSION } from './version.js'

/** How long accepted commands may wait for a quorum during shutdown. */
const DRAIN_MS = 1_500
/** How long clients get to receive their last replies after the drain. */
const LAST_REPLIES_MS = 500

export interface AtlasServerOptions {
  readonly options: AtlasOptions
  readonly access: Access
  /** The stores in `options.raftDirectory`. */
  readonly storage: NodeStorage
  /** Logger for the Raft node. The server itself uses `logger`. */
  readonly raftLogger: Logger
  readonly logger: Logger
  /** @defaultValue no traces */
  readonly tracing?: Tracing | null
  /** Whether to wait to be added to a cluster instead of bootstrapping one, regardless of the options. */
  readonly isWaiting: boolean
  /**
   * Called when a member of another cluster contacts this node while it is standalone and has never been written to.
   * May be called repeatedly.
   */
  readonly onCalled: () => void
  /** Called, possibly repeatedly, when a node without a cluster discovers which cluster it belongs to. */
  readonly onDiscovered?: (found: Discovered) => void
  /** Called when the node has failed permanently. The caller must close the server and exit. */
  readonly onFatal: (error: RaftError) => void
}

export class AtlasServer {
  readonly #options: AtlasOptions
  readonly #access: Access
  readonly #storage: NodeStorage
  readonly #logger: Logger
  readonly #atlas: RaftAtlas
  readonly #admin: Administration
  readonly #resp: RespServer
  readonly #http: HttpServer | null
  readonly #metrics: HttpServer | null
  readonly #clientTls: ClientTls
  #joining: JoinLoop | null = null
  #isStopping = false

  constructor({ access, onFatal, ...atlas }: AtlasServerOptions) {
    const { options, storage, logger, tracing = null } = atlas
    this.#options = options
    this.#access = access
    this.#storage = storage
    this.#logger = logger
    const { register, instrumentation } = nodeMetrics(options.nodeId)
    this.#atlas = new RaftAtlas({
      ...atlas,
      instrumentation: [instrumentation, ...(tracing === null ? [] : [tracing.instrumentation])],
      isTraced: tracing !== null,
    })
    const { node, writer, machine, clock } = this.#atlas
    const now = (): number => performance.now()
    const faults = new ClientFaults({ logger, now })
    this.#clientTls = new ClientTls(options, logger, faults)
    const client = new NodeClient({ trust: () => this.#clientTls.trustFor('http'), key: () => access.ownKey() })
    this.#admin = new Administration({ node, client, logger })
    const shared = {
      node,
      writer,
      admin: this.#admin,
      access,
      machine,
      version: VERSION,
      readConsistency: options.readConsistency,
      followerWrites: options.followerWrites,
      faults,
      descriptors: new ClientDescriptors({ logger, now }),
      report: unexpectedErrors(logger, now),
    }
    this.#resp = new RespServer({
      ...shared,
      isRaftEnabled: options.isRaftEnabled,
      commandBytes: options.maxValueBytes,
      door: this.#clientTls.resp,
      logTime: () => clock.now(),
      now,
    })
    const counted = { resp: this.#resp.host, machine, access, faults }
    addAtlasMetrics(register, { ...counted, doors: this.#clientTls, version: VERSION })
    const diskRoom = diskSpaceOf(options.raftDirectory)
    const page = statusPage(withRefusals(node, writer.room), { others: peerStatuses(client) })
    const http = { ...shared, tracing, page, diskRoom, commandBytes: options.maxValueBytes, metrics: register }
    const serverAt = (address: Address | null, hasOnlyMetrics: boolean): HttpServer | null =>
      address === null ? null : new HttpServer({ ...http, address, hasOnlyMetrics }, this.#clientTls.http)
    this.#http = serverAt(options.http, false)
    this.#metrics = serverAt(options.metrics, true)
    node.on('snapshot', () => this.#admin.observeSnapshot())
    node.on('fatal', onFatal)
    node.on('configuration', memberMismatchWarner({ logger, followerWrites: options.followerWrites }))
  }

  /** The node's membership and peer connection state. */
  get membership(): Pick<RaftAtlas, 'isMember' | 'isUnused' | 'hasPeers'> {
    return this.#atlas
  }

  /**
   * Resolves once clients are being served, possibly before there is a leader. On failure, closes everything and
   * rejects with a StartError.
   */
  async start(): Promise<void> {
    try {
      await this.#open()
    } catch (error) {
      await this.stop()
      throw error
    }
  }

  /**
   * Drains accepted commands, reports the outcome of unfinished ones, and closes the server. Idempotent; takes about
   * 3.5 s at most.
   */
  async stop(): Promise<void> {
    this.#isStopping = true
    this.#access.stop()
    this.#joining?.stop()
    this.#clientTls.close()
    const served = Promise.all([this.#resp.close(), this.#http?.close(), this.#metrics?.close()])
    await within(DRAIN_MS, served)
    // This fails the calls still waiting for a quorum, and their clients get an error.
    await this.#atlas.close()
    await within(LAST_REPLIES_MS, served)
    // Drop the clients that still haven't read their replies.
    this.#resp.destroy()
    this.#http?.destroy()
    this.#metrics?.destroy()
    await served
  }

  /** Applies the settings that can change at runtime. Throws and changes nothing if the node rejects them. */
  reconfigure(options: AtlasOptions): void {
    this.#atlas.reconfigure(options)
  }

  async #open(): Promise<void> {
    const { dataDirectory, raftDirectory, resp, announced, http, metrics, nodeId } = this.#options
    const { store, isFound } = this.#storage
    const paths = { directory: absolute(dataDirectory), log: absolute(raftDirectory), store }
    this.#logger.info(paths, isFound ? 'Data directory' : 'New data directory')
    if (isFound && store !== DEFAULT_STORE && this.#options.store === null) {
      this.#logger.info({ store }, 'The existing log stays in its store')
    }
    await this.#atlas.checkPeers()
    if (this.#isStopping) return
    // A new node has no log to load and starts quickly, so its first clients wait instead of getting an error.
    if (!isFound) this.#resp.holdClients()
    await this.#resp.listen(resp).catch((error: unknown) => {
      throw listenError(error, 'RESP', resp, '--listen')
    })
    if (http !== null) {
      await this.#http?.listen().catch((error: unknown) => {
        throw listenError(error, 'HTTP', http, '--http')
      })
    }
    if (metrics !== null) {
      await this.#metrics?.listen().catch((error: unknown) => {
        throw listenError(error, 'metrics', metrics, '--metrics')
      })
    }
    const opened = this.#atlas.open()
    if (!isFound) this.#http?.holdRequests(opened)
    await opened
    // Serve no clients if the server is stopping, as it does when an existing cluster contacted the new node during
    // startup. A single write would prevent the node from joining that cluster (H49).
    if (this.#isStopping) return
    this.#resp.serve()
    this.#access.watch()
    const addresses = {
      resp: announced === null ? this.#reachable(resp, this.#resp.port) : formatAddress(announced),
      http: '',
    }
    if (http !== null) addresses.http = this.#reachable(http, this.#http?.port ?? 0)
    this.#logger.info({ node: nodeId, ...addresses }, 'Serving clients')
    const login: LoginMode = this.#access.guest === null ? 'password' : 'none'
    this.#atlas.announce(addresses, { login })
    if (this.#atlas.isAlone) this.#logStandalone()
    else this.#join(addresses)
  }

  #logStandalone(): void {
    const warning = this.#atlas.writer.room.noPeersRefusal ?? singleNodeWarning(this.#options)
    if (warning === null) this.#logger.info({}, SINGLE_NODE_MESSAGE)
    else this.#logger.warn({}, warning)
  }

  /** Starts the join loop if --raft-join is set. */
  #join(addresses: NodeAddresses): void {
    const { join, nodeId, raft } = this.#options
    if (join.length === 0) return
    const joiner = {
      id: nodeId,
      address: formatAddress(raft),
      addresses,
      trust: (port: 'http' | 'resp') => this.#clientTls.trustFor(port),
      key: () => this.#access.ownKey(),
    }
    this.#joining = new JoinLoop({ node: this.#atlas.node, members: join, joiner, logger: this.#logger })
    void this.#joining.run()
  }

  /** Returns the address to advertise for a listener. A wildcard address uses the host of --raft-addr. */
  #reachable(address: Address, port: number): string {
    const host = isWildcard(address) ? this.#options.raft.host : address.host
    return isWildcard({ host, port }) ? '' : formatAddress({ host, port })
  }
}

/** Waits for the promise, for at most `ms`. */
async function within(ms: number, promise: Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, ms)
  })
  await Promise.race([promise, late])
  clearTimeout(timer)
}
