// The replicated data of Atlas KV, without client ports: the node, its state machine, storage and transport, and the upkeep of expiry,
// limits and versions. Programs get it from `create`, and the server is built on it. It never exits the process.
import { type DueTicker, type Instrumentation, LogClock, type Logger, RaftError, RaftNode } from 'helios-raft'
import { MOST_VALUE_BYTES } from '../config/data-limits.js'
import type { AtlasOptions } from '../config/options.js'
import { formatAddress } from '../config/values.js'
import type { NodeAddresses } from '../node/addresses.js'
import { DataRoom, limitsOfProcess, limitsText } from '../node/data-room.js'
import { raftState } from '../node/raft-state.js'
import { listenError, nodeError } from '../node/start-error.js'
import { type NodeStorage, serverStorage } from '../node/storage.js'
import { Writer } from '../node/writer.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import { commandSize, kvCommandCodec } from '../state-machine/command-codec.js'
import { KvStateMachine } from '../state-machine/kv-state-machine.js'
import { kvResultCodec } from '../state-machine/result-codec.js'
import { prepareScripts } from '../state-machine/script.js'
import { valueBytes } from '../state-machine/stored-value.js'
import { Announcer } from './announcer.js'
import { ClusterEntry, placesIn } from './cluster-entry.js'
import { raftCredentials, raftWarnings } from './doors.js'
import { type AtlasConfig, embeddedOptions, type RaftConfig } from './embedded-options.js'
import { evenVoters } from './even-voters.js'
import { expiryTicker } from './expiry-ticker.js'
import { NoticingTransport } from './noticing-transport.js'
import { leaveUnusedCluster } from './unused-cluster.js'

/** How long the node may take to hand over at the end, and to answer what is left. */
const TRANSFER_MS = 1_500
/** What a session adds to a command in the log: an id of up to 128 bytes, and some numbers. */
const SESSION_BYTES = 256
const NO_CLIENTS: NodeAddresses = { resp: '', http: '' }
const SILENT: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} }

interface RaftAtlasOptions {
  readonly options: AtlasOptions
  /** In `options.raftDirectory`. */
  readonly storage: NodeStorage
  /** For the node, and for what is around it. */
  readonly raftLogger: Logger
  readonly logger: Logger
  /** Of the node. @defaultValue none */
  readonly instrumentation?: readonly Instrumentation[]
  /** Whether each write has a trace of its own. @defaultValue false */
  readonly isTraced?: boolean
  /** Whether the node has no cluster yet and waits to be added to one, whatever the options say. @defaultValue false */
  readonly isWaiting?: boolean
  /** The node runs alone, nobody has written to it, and a member of another cluster asks for it. May be called again. */
  readonly onCalled?: () => void
}

/** As INFO shows them. */
export interface AtlasStats {
  /** `Leader`, `Follower` or `Candidate`. */
  readonly raft_state: string
  readonly raft_term: number
  /** Id of the leader; empty when none is known. */
  readonly raft_leader: string
}

export class RaftAtlas {
  /** For members, events, status and the rest of the library's API. Its commands are Atlas commands. */
  readonly node: RaftNode<KvCommand, KvResult>
  /** This and the following members are for the server. */
  readonly machine: KvStateMachine = new KvStateMachine()
  readonly writer: Writer
  readonly clock: LogClock
  readonly #options: AtlasOptions
  readonly #entry: ClusterEntry
  readonly #logger: Logger
  readonly #room: DataRoom
  readonly #transport: NoticingTransport
  readonly #ticker: DueTicker
  #limitsText: string
  #announcer: Announcer | null = null

  /**
   * Starts a node. Resolves when it runs, perhaps without a leader yet: calls wait for one, for up to 5 seconds.
   * @throws Error that names the option, the directory or the port, and says what to do
   */
  static async create(config: AtlasConfig, raft: RaftConfig = { enabled: false }): Promise<RaftAtlas> {
    const options = embeddedOptions(config, raft)
    const logger = config.logger ?? SILENT
    for (const warning of options.warnings) logger.warn({}, warning)
    await leaveUnusedCluster(options, logger)
    const atlas = new RaftAtlas({ options, storage: await serverStorage(options), raftLogger: logger, logger })
    try {
      await atlas.open()
      atlas.announce(NO_CLIENTS)
      return atlas
    } catch (error) {
      await atlas.close()
      throw error
    }
  }

  /** Opens nothing. Throws StartError for a record of its cluster that can't be read. */
  constructor({ options, storage, raftLogger, logger, isWaiting = false, onCalled, ...more }: RaftAtlasOptions) {
    this.#options = options
    this.#logger = logger
    const limits = limitsOfProcess(options.maxMemoryBytes)
    this.#limitsText = limitsText(limits)
    this.#room = new DataRoom(limits, () => this.machine.state)
    this.#entry = new ClusterEntry(options, isWaiting)
    const port = { ...raftCredentials(options), onWarning: raftWarnings(raftLogger) }
    this.#transport = new NoticingTransport({ listen: formatAddress(options.raftListen), ...port }, () => {
      if (this.isUnused) onCalled?.()
    })
    this.node = new RaftNode<KvCommand, KvResult>({
      id: options.nodeId,
      stateMachine: this.machine,
      logStore: storage.logStore,
      snapshotStore: storage.snapshotStore,
      transport: this.#transport,
      bootstrap: this.#entry.founders,
      addresses: placesIn(options),
      codec: kvCommandCodec,
      resultCodec: kvResultCodec,
      electionTimeoutMs: options.electionTimeoutMs,
      heartbeatIntervalMs: options.heartbeatIntervalMs,
      snapshot: options.snapshot,
      limits: { commandBytes: MOST_VALUE_BYTES + SESSION_BYTES },
      logger: raftLogger,
      instrumentation: more.instrumentation,
    })
    const now = (): number => performance.now()
    this.clock = new LogClock({ logTime: () => this.machine.state.logTime, now })
    this.#ticker = expiryTicker(this.node, this.machine)
    this.writer = new Writer({ node: this.node, now, room: this.#room, isTraced: more.isTraced ?? false })
    this.#watch()
  }

  /** Whether it belongs to a cluster, even a single-node one. */
  get isMember(): boolean {
    return this.node.status().configuration.members.length > 0
  }

  /** Whether this node is the only member of the cluster in the log, or of the cluster it is about to create. */
  get isAlone(): boolean {
    return this.#entry.isAlone(this.node)
  }

  /** Whether it is a cluster of one that nobody has written to. False while it can't tell, as just after a start. */
  get isUnused(): boolean {
    if (this.machine.isUsed || !this.node.isLeader || !this.isAlone) return false
    const { lastApplied, lastIndex } = this.node.status()
    return lastApplied === lastIndex
  }

  /** Whether another node is connected. */
  get hasPeers(): boolean {
    return this.#transport.hasPeers
  }

  /** Starts the node. Rejects with a StartError; `close` is needed then, too. */
  async open(): Promise<void> {
    const { raft, raftListen, raftDirectory } = this.#options
    await this.#transport.listen().catch((error: unknown) => {
      throw listenError(error, 'Raft', raftListen, raftListen === raft ? '--raft-addr' : '--raft-listen')
    })
    prepareScripts()
    await this.node.start().catch((error: unknown) => {
      throw nodeError(error, raftDirectory)
    })
    this.#room.observe(this.node.status().configuration)
  }

  /** Announces this node's client addresses and data limits to the other members. Records how it entered the cluster. */
  announce(addresses: NodeAddresses, more: Readonly<Record<string, string>> = {}): void {
    const facts = { ...addresses, ...more }
    this.#announcer = new Announcer({ node: this.node, facts: { ...facts, maxmemory: this.#limitsText } })
    void this.#announcer.run()
    this.#entry.record(this.node, this.#logger)
  }

  /** Applies the settings that can change at runtime. Throws and changes nothing if the node rejects them. */
  reconfigure({ electionTimeoutMs, heartbeatIntervalMs, snapshot, maxMemoryBytes }: AtlasOptions): void {
    this.node.reconfigure({ electionTimeoutMs, heartbeatIntervalMs, snapshot })
    const limits = limitsOfProcess(maxMemoryBytes)
    this.#limitsText = limitsText(limits)
    this.#room.change(limits, this.node.status().configuration)
    this.#announcer?.change({ maxmemory: this.#limitsText })
  }

  /** The value as UTF-8 text; null if there is no such key. On every node it sees all previously acknowledged writes. */
  async get(key: string): Promise<string | null> {
    const bytes = await this.getBytes(key)
    return bytes === null ? null : Buffer.from(bytes).toString()
  }

  /** The same for binary values. */
  async getBytes(key: string): Promise<Uint8Array | null> {
    const { readConsistency } = this.#options
    const read = await this.node.read(() => this.machine.state.get(keyOf(key)), { consistency: readConsistency })
    return read.value === null ? null : valueBytes(read.value.value)
  }

  /**
   * Resolves when a majority has it on disk. Works on every node.
   * @param ttlMs - how long the key lives; without it the key never expires
   * @throws RaftError, whose `outcome` says whether the value may have been set anyway
   */
  async set(key: string, value: string | Uint8Array, { ttlMs }: { readonly ttlMs?: number } = {}): Promise<void> {
    if (ttlMs !== undefined && !(Number.isSafeInteger(ttlMs) && ttlMs > 0))
      throw new RangeError(`ttlMs is ${String(ttlMs)}: use whole milliseconds above 0`)
    const bytes = typeof value === 'string' ? Buffer.from(value) : value
    const expiry = ttlMs === undefined ? null : { inMs: ttlMs }
    await this.#write({
      type: 'set',
      key: keyOf(key),
      value: bytes,
      condition: 'always',
      expiry,
      returnPrevious: false,
    })
  }

  /** Returns how many of the keys existed. */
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

  /** A leader hands over first. Takes about 1.5 s at most. Idempotent. */
  async close(): Promise<void> {
    this.#announcer?.stop()
    this.#ticker.stop()
    await this.node.stop({ transferMs: TRANSFER_MS })
    await this.#transport.stop()
  }

  async #write(command: KvCommand): Promise<KvResult> {
    const { maxValueBytes } = this.#options
    const refuse = (code: 'RAFT_TOO_LARGE' | 'RAFT_OVERLOADED', text: string): RaftError =>
      new RaftError(code, text, { outcome: 'rejected' })
    if (commandSize(command) > maxValueBytes)
      throw refuse('RAFT_TOO_LARGE', `key and value are larger than maxValue, ${maxValueBytes} bytes`)
    if (command.type === 'set' && this.#room.isFull)
      throw refuse('RAFT_OVERLOADED', 'the data has reached the memory limit of a member (maxMemory): delete keys')
    const [written] = await this.writer.write([command])
    return written?.result ?? null
  }

  #watch(): void {
    this.node.on('applied', () => this.clock.observe())
    this.node.on('role', () => this.#enterVersion())
    const observeVoters = evenVoters(this.#logger)
    this.node.on('configuration', (configuration) => {
      observeVoters(configuration)
      this.#room.observe(configuration)
      this.#enterVersion()
    })
  }

  /**
   * A newer state machine version is in force, but its commands are proposed only after an entry that shows it. So the leader appends one.
   */
  #enterVersion(): void {
    const { stateVersion = 1 } = this.node.status().configuration
    if (!this.node.isLeader || stateVersion <= this.machine.versionInForce) return
    // Without it the next write of a client does the same.
    this.node.propose({ type: 'tick' }).catch(() => {})
  }
}

/** Keys are byte strings in the state machine. */
function keyOf(key: string): string {
  return Buffer.from(key).toString('latin1')
}
