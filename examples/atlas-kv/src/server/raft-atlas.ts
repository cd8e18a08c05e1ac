// The replicated store of Atlas KV, without client ports: the Raft node, its state machine, storage and transport, and
// the handling of expiry, limits and versions. Applications embed it with `create`, and the server is built on it. It
// never exits the process.
import {
  type DueTicker,
  type Instrumentation,
  LogClock,
  type Logger,
  RaftError,
  type RaftErrorCode,
  RaftNode,
} from 'helios-raft'
import { VALUE_LIMIT_MAX_BYTES } from '../config/data-limits.js'
import type { AtlasOptions } from '../config/options.js'
import { formatAddress } from '../config/values.js'
import type { NodeAddresses } from '../node/addresses.js'
import { DataCapacity, limitsOfProcess, limitsText } from '../node/data-capacity.js'
import { raftState } from '../node/raft-state.js'
import { listenError, nodeError } from '../node/start-error.js'
import { type NodeStorage, serverStorage } from '../node/storage.js'
import { Writer } from '../node/writer.js'
import { type KvCommand, type KvResult, MAX_EXPIRY_AMOUNT_MS } from '../state-machine/command.js'
import { commandSize, kvCommandCodec } from '../state-machine/command-codec.js'
import { KvStateMachine } from '../state-machine/kv-state-machine.js'
import { kvResultCodec } from '../state-machine/result-codec.js'
import { prepareScripts } from '../state-machine/script.js'
import { valueBytes } from '../state-machine/stored-value.js'
import { Announcer } from './announcer.js'
import { ClusterEntry, configuredAddresses } from './cluster-entry.js'
import { raftCredentials, raftWarnings } from './client-tls.js'
import { type Discovered, Discovery } from './discovery.js'
import { type AtlasConfig, embeddedOptions, type RaftConfig } from './embedded-options.js'
import { evenVoters } from './even-voters.js'
import { expiryTicker } from './expiry-ticker.js'
import { ObservedTransport, type TransportObserver } from './observed-transport.js'
import { logRefusals } from './refusal-reports.js'
import { SingleNodeGuard } from './single-node-guard.js'
import { leaveUnusedCluster } from './unused-cluster.js'

/** Time allowed at shutdown for transferring leadership and finishing pending calls. */
const TRANSFER_MS = 1_500
/** Session overhead per log command: an id of up to 128 bytes and a few numbers. */
const SESSION_BYTES = 256
const NO_CLIENTS: NodeAddresses = { resp: '', http: '' }
const SILENT: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} }

interface RaftAtlasOptions {
  readonly options: AtlasOptions
  /** The stores in `options.raftDirectory`. */
  readonly storage: NodeStorage
  /** Logger for the Raft node. Everything else uses `logger`. */
  readonly raftLogger: Logger
  readonly logger: Logger
  /** Instrumentation for the Raft node. @defaultValue none */
  readonly instrumentation?: readonly Instrumentation[]
  /** Whether each write has a trace of its own. @defaultValue false */
  readonly isTraced?: boolean
  /**
   * Whether to wait to be added to a cluster instead of bootstrapping one, regardless of the options.
   * @defaultValue false
   */
  readonly isWaiting?: boolean
  /**
   * Called when a member of another cluster contacts this node while it is standalone and has never been written to.
   * May be called repeatedly.
   */
  readonly onCalled?: () => void
  /** Called, possibly repeatedly, when a node without a cluster discovers which cluster it belongs to. */
  readonly onDiscovered?: (found: Discovered) => void
}

/** Raft statistics, named as in the INFO command. */
export interface AtlasStats {
  /** `Leader`, `Follower` or `Candidate`. */
  readonly raft_state: string
  readonly raft_term: number
  /** Id of the leader; empty when none is known. */
  readonly raft_leader: string
}

export class RaftAtlas {
  /**
   * The underlying Raft node, for membership, events, status and the rest of the library's API. It takes Atlas
   * commands.
   */
  readonly node: RaftNode<KvCommand, KvResult>
  /** The state machine. This field and the following ones are for use by the server. */
  readonly machine: KvStateMachine = new KvStateMachine()
  readonly writer: Writer
  readonly clock: LogClock
  readonly #options: AtlasOptions
  readonly #entry: ClusterEntry
  readonly #logger: Logger
  readonly #capacity: DataCapacity
  readonly #guard: SingleNodeGuard
  readonly #transport: ObservedTransport
  readonly #discovery: Discovery
  readonly #ticker: DueTicker
  #limitsText: string
  #announcer: Announcer | null = null
  #refusalTimer: NodeJS.Timeout | undefined

  /**
   * Starts a node. Resolves once it is running, possibly before there is a leader; calls wait up to 5 seconds for one.
   * @throws Error that names the offending option, directory or port, and how to fix it
   */
  static async create(config: AtlasConfig, raft: RaftConfig = { enabled: false }): Promise<RaftAtlas> {
    const options = embeddedOptions(config, raft)
    const logger = config.logger ?? SILENT
    for (const warning of options.warnings) logger.warn({}, warning)
    await leaveUnusedCluster(options, logger)
    const atlas = new RaftAtlas({ options, storage: await serverStorage(options), raftLogger: logger, logger })
    try {
      await atlas.checkPeers()
      await atlas.open()
      atlas.announce(NO_CLIENTS)
      return atlas
    } catch (error) {
      await atlas.close()
      throw error
    }
  }

  /** Constructs the node without starting it. Throws StartError if the bootstrap record is unreadable. */
  constructor({ options, storage, raftLogger, logger, isWaiting = false, onCalled, ...more }: RaftAtlasOptions) {
    this.#options = options
    this.#logger = logger
    const limits = limitsOfProcess(options.maxMemoryBytes)
    this.#limitsText = limitsText(limits)
    this.#capacity = new DataCapacity(limits, () => this.machine.state)
    this.#entry = new ClusterEntry(options, isWaiting)
    this.#guard = new SingleNodeGuard({ options, storage, capacity: this.#capacity, logger })
    const port = { ...raftCredentials(options), onWarning: raftWarnings(raftLogger) }
    this.#transport = new ObservedTransport(
      { listen: formatAddress(options.raftListen), ...port },
      this.#transportObserver(onCalled),
    )
    this.#discovery = new Discovery({
      options,
      logger,
      entry: this.#entry,
      transport: this.#transport,
      isMember: () => this.isMember,
      onDiscovered: more.onDiscovered,
    })
    this.node = new RaftNode<KvCommand, KvResult>({
      id: options.nodeId,
      stateMachine: this.machine,
      logStore: storage.logStore,
      snapshotStore: storage.snapshotStore,
      transport: this.#transport,
      bootstrap: this.#entry.initialMembers,
      addresses: configuredAddresses(options),
      codec: kvCommandCodec,
      resultCodec: kvResultCodec,
      electionTimeoutMs: options.electionTimeoutMs,
      heartbeatIntervalMs: options.heartbeatIntervalMs,
      snapshot: options.snapshot,
      limits: { commandBytes: VALUE_LIMIT_MAX_BYTES + SESSION_BYTES, ...reserveLimit(options) },
      logger: raftLogger,
      instrumentation: more.instrumentation,
    })
    const now = (): number => performance.now()
    this.clock = new LogClock({ logTime: () => this.machine.state.logTime, now })
    this.#ticker = expiryTicker(this.node, this.machine)
    const { isTraced = false } = more
    const isDiskFull = (): boolean => this.node.status().diskSpace?.level === 'full'
    this.writer = new Writer({ node: this.node, now, room: this.#capacity, isTraced, isDiskFull })
    this.#watch()
  }

  /** Whether the node belongs to a cluster, including a single-node one. */
  get isMember(): boolean {
    return this.node.status().configuration.members.length > 0
  }

  /** Whether this node is the only member of the cluster in the log, or of the cluster it is about to create. */
  get isAlone(): boolean {
    return this.#entry.isAlone(this.node)
  }

  /**
   * Whether this node is, or is about to become, a single-node cluster that has never been written to. False while
   * unknown, such as just after a restart.
   */
  get isUnused(): boolean {
    if (this.#isAboutToRunAlone) return true
    // The state machine takes any snapshot for a sign of writes.
    const isWritten = this.machine.isUsed && this.#capacity.noPeersRefusal === null
    if (isWritten || !this.node.isLeader || !this.isAlone) return false
    const { lastApplied, lastIndex } = this.node.status()
    return lastApplied === lastIndex
  }

  /** Whether another node is connected. */
  get hasPeers(): boolean {
    return this.#transport.hasPeers
  }

  /**
   * Checks the configured peers against the log. Call it before `open`, and before any client can write. Rejects with a
   * StartError if the node would ignore them, in which case `close` must still be called.
   */
  checkPeers(): Promise<void> {
    return this.#guard.check(this.#entry.initialMembers, this.#entry.isRecorded)
  }

  /**
   * Starts the node, which takes 1.5 s longer if it creates a single-node cluster. Rejects with a StartError, in which
   * case `close` must still be called.
   */
  async open(): Promise<void> {
    const { raft, raftListen, raftDirectory } = this.#options
    await this.#transport.listen().catch((error: unknown) => {
      throw listenError(error, 'Raft', raftListen, raftListen === raft ? '--raft-addr' : '--raft-listen')
    })
    prepareScripts()
    await this.node.start().catch((error: unknown) => {
      throw nodeError(error, raftDirectory)
    })
    this.#capacity.observe(this.node.status().configuration)
    this.#refusalTimer = logRefusals(this.#capacity, this.#logger)
    this.#discovery.start()
  }

  /** Announces this node's client addresses and data limits to the other members. Records how it entered the cluster. */
  announce(addresses: NodeAddresses, more: Readonly<Record<string, string>> = {}): void {
    const facts = { ...addresses, ...more }
    this.#announcer = new Announcer({ node: this.node, facts: { ...facts, maxmemory: this.#limitsText } })
    void this.#announcer.run()
    this.#entry.record(this.node, this.#logger)
  }

  /** Applies the settings that can change at runtime. Throws and changes nothing if the node rejects them. */
  reconfigure(options: AtlasOptions): void {
    const { electionTimeoutMs, heartbeatIntervalMs, snapshot, maxMemoryBytes } = options
    this.node.reconfigure({ electionTimeoutMs, heartbeatIntervalMs, snapshot, limits: reserveLimit(options) })
    const limits = limitsOfProcess(maxMemoryBytes)
    this.#limitsText = limitsText(limits)
    this.#capacity.change(limits, this.node.status().configuration)
    this.#announcer?.change({ maxmemory: this.#limitsText })
  }

  /**
   * Returns the value as UTF-8 text, or null if the key doesn't exist. On any node, the read sees all previously
   * acknowledged writes.
   */
  async get(key: string): Promise<string | null> {
    const bytes = await this.getBytes(key)
    return bytes === null ? null : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
  }

  /** Like `get`, but returns the raw bytes, which the caller may change. */
  async getBytes(key: string): Promise<Uint8Array | null> {
    const { readConsistency } = this.#options
    const read = await this.node.read(() => this.machine.state.get(keyOf(key)), { consistency: readConsistency })
    return read.value === null ? null : valueBytes(read.value.value)
  }

  /**
   * Sets a key, on any node. Resolves when the write is durable on a majority.
   * @param ttlMs - time to live, cut to about 71,000 years; if omitted, the key never expires
   * @throws RaftError, whose `outcome` indicates whether the value may have been set anyway
   */
  async set(key: string, value: string | Uint8Array, { ttlMs }: { readonly ttlMs?: number } = {}): Promise<void> {
    if (ttlMs !== undefined && !(Number.isSafeInteger(ttlMs) && ttlMs > 0)) {
      throw new RangeError(`ttlMs is ${String(ttlMs)}: use whole milliseconds above 0`)
    }
    const bytes = typeof value === 'string' ? Buffer.from(value) : value
    const expiry = ttlMs === undefined ? null : { inMs: Math.min(ttlMs, MAX_EXPIRY_AMOUNT_MS) }
    await this.#write({
      type: 'set',
      key: keyOf(key),
      value: bytes,
      condition: 'always',
      expiry,
      returnPrevious: false,
    })
  }

  /** Deletes the keys, and returns how many of them existed. */
  async del(...keys: readonly string[]): Promise<number> {
    return Number(await this.#write({ type: 'delete', keys: keys.map(keyOf) }))
  }

  isLeader(): boolean {
    return this.node.isLeader
  }

  stats(): AtlasStats {
    const { role, currentTerm, leader } = this.node.status()
    return { raft_state: raftState(role), raft_term: currentTerm, raft_leader: leader?.id ?? '' }
  }

  /** Stops the node, after transferring leadership if it is the leader. Takes about 1.5 s at most. Idempotent. */
  async close(): Promise<void> {
    this.#announcer?.stop()
    clearInterval(this.#refusalTimer)
    this.#ticker.stop()
    const searched = this.#discovery.stop()
    await this.#guard.stop()
    await this.node.stop({ transferMs: TRANSFER_MS })
    await this.#transport.stop()
    await searched
  }

  /**
   * Whether the node has an empty store and is about to create a single-node cluster, but is first waiting for an
   * existing cluster to connect to it.
   */
  get #isAboutToRunAlone(): boolean {
    return this.node.status().role === 'follower' && !this.isMember && this.isAlone
  }

  async #write(command: KvCommand): Promise<KvResult> {
    const { maxValueBytes } = this.#options
    const refuse = (code: RaftErrorCode, text: string): RaftError => new RaftError(code, text, { outcome: 'rejected' })
    if (commandSize(command) > maxValueBytes) {
      throw refuse('RAFT_TOO_LARGE', `key and value are larger than maxValue, ${maxValueBytes} bytes`)
    }
    if (command.type === 'set' && this.#capacity.isFull) {
      throw refuse('RAFT_OVERLOADED', 'the data has reached the memory limit of a member (maxMemory): delete keys')
    }
    const { noPeersRefusal } = this.#capacity
    if (noPeersRefusal !== null) {
      throw refuse(
        'RAFT_INVALID_CONFIGURATION',
        `${noPeersRefusal} In a program, pass \`peers\` or \`enabled: false\`.`,
      )
    }
    const [written] = await this.writer.write([command])
    return written?.result ?? null
  }

  #transportObserver(onCalled: (() => void) | undefined): TransportObserver {
    return {
      onForeignPeer: () => {
        if (this.isUnused) onCalled?.()
      },
      onRefusalHint: () => {
        if (this.#isAboutToRunAlone) onCalled?.()
        this.#discovery.onRefusalHint()
      },
      onPeerStatus: (id, isUp) => this.#discovery.onPeerStatus(id, isUp),
      intercepts: (from, message) => this.#discovery.intercepts(from, message),
    }
  }

  #watch(): void {
    this.node.on('applied', () => this.clock.observe())
    this.node.on('role', () => this.#enterVersion())
    this.node.on('snapshot', ({ lastIncludedIndex }) => this.#guard.onSnapshot(lastIncludedIndex))
    const observeVoters = evenVoters(this.#logger)
    this.node.on('configuration', (configuration) => {
      observeVoters(configuration)
      this.#guard.onConfiguration(configuration)
      this.#capacity.observe(configuration)
      this.#enterVersion()
    })
  }

  /**
   * Proposes a tick on the leader when the configuration enables a newer state machine version. That version's commands
   * are proposed only after an entry has been applied under it.
   */
  #enterVersion(): void {
    const { stateVersion = 1 } = this.node.status().configuration
    if (!this.node.isLeader || stateVersion <= this.machine.versionInForce) return
    // A failure is harmless, because the next client write has the same effect.
    this.node.propose({ type: 'tick' }).catch(() => {})
  }
}

/** Keys are byte strings in the state machine. */
function keyOf(key: string): string {
  return Buffer.from(key).toString('latin1')
}

/** Returns the node's limit for --disk-reserve. -1 selects the default, also in place of an earlier value. */
function reserveLimit({ diskReserveBytes }: AtlasOptions): { readonly diskReserveBytes: number } {
  return { diskReserveBytes: diskReserveBytes ?? -1 }
}
