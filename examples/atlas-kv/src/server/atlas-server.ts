// One server: the replicated data of raft-atlas.ts, with RESP and HTTP in front of them. It opens them in an order in
// which a failure leaves nothing behind, and closes them in reverse. It never ends the process; its caller does.
import { resolve as absolute } from 'node:path'
import type { Logger, RaftError } from 'helios-raft'
import { statusPage } from 'helios-raft/status-page'
import type { Access } from '../access/access.js'
import { Administration } from '../admin/administration.js'
import { otherStatuses } from '../admin/other-statuses.js'
import type { AtlasOptions } from '../config/options.js'
import { NEW_STORE } from '../config/store.js'
import type { Address } from '../config/values.js'
import { formatAddress, isWildcard } from '../config/values.js'
import { ClientDescriptors } from '../doors/client-descriptors.js'
import { ClientFaults } from '../doors/client-faults.js'
import { NodeClient } from '../doors/node-client.js'
import { diskRoomOf } from '../node/disk-room.js'
import { HttpServer } from '../http/http-server.js'
import { addAtlasMetrics } from '../metrics/atlas-metrics.js'
import { nodeMetrics } from '../metrics/registry.js'
import { RespServer } from '../resp/resp-server.js'
import { unexpectedErrors } from '../log/unexpected-errors.js'
import { ALONE, clusterOfOneWarning } from './cluster-of-one.js'
import { Doors } from './doors.js'
import { JoinLoop } from './join-loop.js'
import type { NodeAddresses } from '../node/addresses.js'
import type { NodeStorage } from '../node/storage.js'
import { listenError } from '../node/start-error.js'
import { RaftAtlas } from './raft-atlas.js'
import { type LoginFact, unlikeMembers } from './unlike-members.js'
import type { Tracing } from '../tracing/otlp-tracing.js'
import { VERSION } from './version.js'

/** How long accepted commands may still wait for their quorum during shutdown. */
const DRAIN_MS = 1_500
/** How long clients may then take to receive their last answers. */
const FAREWELL_MS = 500

export interface AtlasServerOptions {
  readonly options: AtlasOptions
  readonly access: Access
  /** In `options.raftDirectory`. */
  readonly storage: NodeStorage
  /** For the node and for the server itself. */
  readonly raftLogger: Logger
  readonly logger: Logger
  /** @defaultValue no traces */
  readonly tracing?: Tracing | null
  /** Whether the node has no cluster yet and waits to be added to one, whatever the options say. */
  readonly isWaiting: boolean
  /** The node runs alone, nobody has written to it, and a member of another cluster asks for it. May be called again. */
  readonly onCalled: () => void
  /** The node has failed for good: close the server and end. */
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
  readonly #doors: Doors
  #joining: JoinLoop | null = null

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
    this.#doors = new Doors(options, logger, faults)
    const client = new NodeClient({ trust: () => this.#doors.trustFor('http'), key: () => access.ownKey() })
    this.#admin = new Administration({ node, client })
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
      door: this.#doors.resp,
      logTime: () => clock.now(),
      now,
    })
    const counted = { resp: this.#resp.host, machine, access, faults }
    addAtlasMetrics(register, { ...counted, doors: this.#doors, version: VERSION })
    const diskRoom = diskRoomOf(options.raftDirectory)
    const page = statusPage(node, { others: otherStatuses(client) })
    const http = { ...shared, tracing, page, diskRoom, commandBytes: options.maxValueBytes, metrics: register }
    const serverAt = (address: Address | null, hasOnlyMetrics: boolean): HttpServer | null =>
      address === null ? null : new HttpServer({ ...http, address, hasOnlyMetrics }, this.#doors.http)
    this.#http = serverAt(options.http, false)
    this.#metrics = serverAt(options.metrics, true)
    node.on('snapshot', () => this.#admin.observeSnapshot())
    node.on('fatal', onFatal)
    node.on('configuration', unlikeMembers({ logger, followerWrites: options.followerWrites }))
  }

  /** Its relationship to other nodes. */
  get standing(): Pick<RaftAtlas, 'isMember' | 'isUnused' | 'hasPeers'> {
    return this.#atlas
  }

  /** Resolves when clients are served, perhaps without a leader yet. Rejects with a StartError, everything closed. */
  async start(): Promise<void> {
    try {
      await this.#open()
    } catch (error) {
      await this.stop()
      throw error
    }
  }

  /** Answers accepted commands, tells the rest their outcome, and closes. Idempotent; takes about 3.5 s at most. */
  async stop(): Promise<void> {
    this.#access.stop()
    this.#joining?.stop()
    this.#doors.close()
    const served = Promise.all([this.#resp.close(), this.#http?.close(), this.#metrics?.close()])
    await within(DRAIN_MS, served)
    // Calls that wait for a quorum end here, and their clients are told.
    await this.#atlas.close()
    await within(FAREWELL_MS, served)
    // Clients that haven't taken their answers by now don't get them.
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
    const { dataDirectory, raftDirectory, resp, announced, http, metrics, nodeId, warnings } = this.#options
    for (const warning of warnings) this.#logger.warn({}, warning)
    const { store, isFound } = this.#storage
    const places = { directory: absolute(dataDirectory), log: absolute(raftDirectory), store }
    this.#logger.info(places, isFound ? 'Data directory' : 'New data directory')
    if (isFound && store !== NEW_STORE && this.#options.store === null)
      this.#logger.info({ store }, 'The existing log stays in its store')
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
    await this.#atlas.open()
    this.#resp.serve()
    this.#access.watch()
    const addresses = {
      resp: announced === null ? this.#reachable(resp, this.#resp.port) : formatAddress(announced),
      http: '',
    }
    if (http !== null) addresses.http = this.#reachable(http, this.#http?.port ?? 0)
    this.#logger.info({ node: nodeId, ...addresses }, 'Serving clients')
    const login: LoginFact = this.#access.guest === null ? 'password' : 'none'
    this.#atlas.announce(addresses, { login })
    if (this.#atlas.isAlone) this.#tellAlone(addresses)
    else this.#join(addresses)
  }

  #tellAlone({ resp, http }: NodeAddresses): void {
    const warning = clusterOfOneWarning(this.#options, http === '' ? resp : http)
    for (const line of warning) this.#logger.warn({}, line)
    if (warning.length === 0) this.#logger.info({}, ALONE)
  }

  /** With --raft-join. */
  #join(addresses: NodeAddresses): void {
    const { join, nodeId, raft } = this.#options
    if (join.length === 0) return
    const joiner = {
      ...{ id: nodeId, address: formatAddress(raft), addresses },
      trust: (port: 'http' | 'resp') => this.#doors.trustFor(port),
      key: () => this.#access.ownKey(),
    }
    this.#joining = new JoinLoop({ node: this.#atlas.node, members: join, joiner, logger: this.#logger })
    void this.#joining.run()
  }

  /** Where others reach a server. One that listens on all interfaces has the host of --raft-addr. */
  #reachable(address: Address, port: number): string {
    const host = isWildcard(address) ? this.#options.raft.host : address.host
    return isWildcard({ host, port }) ? '' : formatAddress({ host, port })
  }
}

/** Resolves with the promise, or when the time is up. */
async function within(ms: number, promise: Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, ms)
  })
  await Promise.race([promise, late])
  clearTimeout(timer)
}
