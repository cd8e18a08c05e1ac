// A small test cluster with a manually advanced clock, an inspectable network, and stores whose writes a test can
// block, release or fail. Nothing here waits on real time.
import { preBootstrapped } from './pre-bootstrapped.js'
import { type CoreOptions, type RestoredState, termRunsOf } from 'helios-raft/core'
import {
  bytesCodec,
  type Clock,
  type Codec,
  decodeMessage,
  encodeMessage,
  type HardState,
  type LogEntry,
  type LogStore,
  type LogWrite,
  MemorySnapshotStore,
  type Message,
  RaftNode,
  type RaftNodeOptions,
  type RestoredLog,
  type StateMachine,
  type StoreIdentity,
  type Transport,
  type TransportLocal,
} from 'helios-raft'

/** Yields to the event loop so that pending promise callbacks run. */
export function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

/** How `TestClock` advances while it waits. */
interface Stepping {
  /** Time between two checks. Tests depend on it, because a wait ends only after a whole step. */
  readonly stepMs: number
  /** The wait fails at the first check after this time. */
  readonly withinMs: number
}

export class TestClock implements Clock {
  #now: number
  #sequence = 0
  #timers: { at: number; sequence: number; fire: () => void }[] = []
  wallOffset = 1_700_000_000_000

  constructor(startsAt = 1_000) {
    this.#now = startsAt
  }

  get timerCount(): number {
    return this.#timers.length
  }

  now(): number {
    return this.#now
  }

  wallTime(): number {
    return this.wallOffset + this.#now
  }

  schedule(atMs: number, fire: () => void): { cancel(): void } {
    const timer = { at: Math.max(atMs, this.#now), sequence: this.#sequence++, fire }
    this.#timers.push(timer)
    return { cancel: () => void (this.#timers = this.#timers.filter((held) => held !== timer)) }
  }

  /** Advances the clock without firing timers, simulating a process pause. */
  jump(ms: number): void {
    this.#now += ms
  }

  /** Advances the clock by `ms`, firing due timers in order and letting promises settle between them. */
  async run(ms = 0): Promise<void> {
    const until = this.#now + ms
    for (;;) {
      await settle()
      const [next] = this.#timers
        .filter((timer) => timer.at <= until)
        .sort((a, b) => a.at - b.at || a.sequence - b.sequence)
      if (next === undefined) break
      this.#timers = this.#timers.filter((timer) => timer !== next)
      this.#now = Math.max(this.#now, next.at)
      next.fire()
    }
    this.#now = until
  }

  /** Advances the clock until `condition` holds. `description` names the condition in the timeout error. */
  async runUntil(condition: () => boolean, options: Stepping & { readonly description?: string }): Promise<void> {
    const { stepMs, withinMs, description = String(condition) } = options
    const deadline = this.#now + withinMs
    while (!condition()) {
      if (this.#now > deadline) throw new Error(`not within ${withinMs} ms: ${description}`)
      await this.run(stepMs)
    }
  }

  /**
   * Advances the clock until the promise settles, then returns its value or throws its error. With `flushFirst`, work
   * that is already due runs before the first step, so a promise that needs no time takes none.
   */
  async settled<T>(promise: Promise<T>, options: Stepping & { readonly flushFirst?: boolean }): Promise<T> {
    let isSettled = false
    const onSettled = (): void => void (isSettled = true)
    promise.then(onSettled, onSettled)
    if (options.flushFirst === true) await this.run(0)
    await this.runUntil(() => isSettled, options)
    return promise
  }
}

/** An in-memory log store. Writes block while `isHeld` is set; setting `failure` fails the next write only. */
export class TestLogStore implements LogStore {
  entries: LogEntry[] = []
  hardState: HardState = { currentTerm: 0, votedFor: null }
  identity: StoreIdentity | null = null
  isHeld = false
  failure: Error | null = null
  readFailure: Error | null = null
  isOpen = false
  closeCount = 0
  readonly writes: LogWrite[] = []
  readonly log: string[] = []
  #held: (() => void)[] = []

  async open(): Promise<RestoredLog> {
    this.isOpen = true
    const termRuns = termRunsOf(this.entries)
    const { hardState, identity } = this
    const lastIndex = this.entries.length
    return { hardState, firstIndex: 1, lastIndex, previousTerm: 0, termRuns, configurations: [], identity }
  }

  async write(batch: LogWrite): Promise<void> {
    if (!this.isOpen) throw new Error('written while closed')
    this.writes.push(batch)
    if (this.isHeld) await new Promise<void>((resolve) => this.#held.push(resolve))
    else await Promise.resolve()
    if (this.failure !== null) {
      const { failure } = this
      this.failure = null
      throw failure
    }
    if (!this.isOpen) throw new Error('closed during a write')
    const first = batch.entries?.[0]
    if (first !== undefined) this.entries.length = first.index - 1
    for (const entry of batch.entries ?? []) this.entries.push(entry)
    this.hardState = batch.hardState ?? this.hardState
    this.identity = batch.identity ?? this.identity
  }

  /** Releases the oldest blocked write. */
  release(): void {
    this.#held.shift()?.()
  }

  async read(first: number, last: number, maxBytes: number): Promise<readonly LogEntry[]> {
    this.log.push(`read ${first}..${last}`)
    if (this.readFailure !== null) throw this.readFailure
    const entries: LogEntry[] = []
    let bytes = 0
    for (const entry of this.entries.slice(first - 1, last)) {
      bytes += entry.data.length
      if (entries.length > 0 && bytes > maxBytes) break
      entries.push(entry)
    }
    return entries
  }

  async compact(): Promise<void> {}

  async close(): Promise<void> {
    this.isOpen = false
    this.closeCount += 1
    this.log.push('close')
  }
}

export interface Sent {
  readonly from: string
  readonly to: string
  readonly message: Message
}

/** A network that delivers a copy of each message after `latencyMs` on the test clock, unless `isLost` drops it. */
export class TestNetwork {
  readonly sent: Sent[] = []
  isLost: (sent: Sent) => boolean = () => false
  latencyMs = 1
  readonly #clock: TestClock
  readonly #locals = new Map<string, TransportLocal>()

  constructor(clock: TestClock) {
    this.#clock = clock
  }

  transport(id: string): Transport & { stopCount: number } {
    const network = this
    return {
      maxMessageBytes: 8 * 1024 * 1024,
      stopCount: 0,
      async start(local: TransportLocal) {
        network.#locals.set(id, local)
      },
      send(to: { id: string }, message: Message) {
        network.#send({ from: id, to: to.id, message })
      },
      async stop() {
        this.stopCount += 1
        network.#locals.delete(id)
      },
    }
  }

  /** Delivers a message to a node as if `from` had sent it. */
  inject(from: string, to: string, message: Message): void {
    this.#locals.get(to)?.receive(from, message)
  }

  local(id: string): TransportLocal {
    return this.#locals.get(id)!
  }

  /** Drops all messages to and from the given nodes. */
  isolate(...ids: string[]): void {
    this.isLost = ({ from, to }) => ids.includes(from) || ids.includes(to)
  }

  heal(): void {
    this.isLost = () => false
  }

  #send(sent: Sent): void {
    this.sent.push(sent)
    if (this.isLost(sent)) return
    const bytes = encodeMessage(sent.message)
    this.#clock.schedule(this.#clock.now() + this.latencyMs, () =>
      this.inject(sent.from, sent.to, decodeMessage(bytes)),
    )
  }
}

/** A state machine that sums its commands and records each `apply` call. */
export class Adder implements StateMachine<Uint8Array, number> {
  total = 0
  readonly calls: { index: number; term: number; timestamp: number; value: number }[] = []
  onApply: (value: number, command: Uint8Array) => void | Promise<void> = () => undefined

  readonly apply = (
    command: Uint8Array,
    context: { index: number; term: number; timestamp: number },
  ): number | Promise<number> => {
    const value = command[0] ?? 0
    this.calls.push({ ...context, value })
    const hook = this.onApply(value, command)
    if (hook instanceof Promise) return hook.then(() => (this.total += value))
    this.total += value
    return this.total
  }

  async *snapshot(): AsyncIterable<Uint8Array> {}
  async restore(): Promise<void> {}
}

export const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values)

export type TestNode = RaftNode<Uint8Array, number>

export interface TestClusterOptions {
  readonly ids?: readonly string[]
  readonly options?: Partial<RaftNodeOptions<Uint8Array, number>>
  readonly perNode?: Readonly<Record<string, Partial<RaftNodeOptions<Uint8Array, number>>>>
  /** Optional methods to add to each node's transport. */
  readonly transport?: Pick<Transport, 'answersAt' | 'addressProblem'>
}

/**
 * Returns the options shared by test cluster nodes: raw byte commands, short timeouts and an already bootstrapped
 * cluster.
 */
export function memberOptions(id: string, ids: readonly string[], clock: Clock) {
  return {
    id,
    bootstrap: ids.map((member) => ({ id: member, address: `${member}:1` })),
    ...preBootstrapped(...ids),
    codec: bytesCodec as Codec<Uint8Array>,
    clock,
    seed: id.charCodeAt(0),
    electionTimeoutMs: 150,
    heartbeatIntervalMs: 50,
  }
}

export class TestCluster {
  readonly clock = new TestClock()
  readonly network: TestNetwork = new TestNetwork(this.clock)
  readonly stores = new Map<string, TestLogStore>()
  readonly machines = new Map<string, Adder>()
  readonly nodes = new Map<string, TestNode>()
  readonly ids: readonly string[]
  readonly #settings: TestClusterOptions

  constructor(settings: TestClusterOptions = {}) {
    this.#settings = settings
    this.ids = settings.ids ?? ['a', 'b', 'c']
    for (const id of this.ids) {
      this.stores.set(id, new TestLogStore())
      this.make(id)
    }
  }

  /** Creates a new incarnation of a node on its existing log store. */
  make(id: string, options: Partial<RaftNodeOptions<Uint8Array, number>> = {}): TestNode {
    const machine = new Adder()
    const node = new RaftNode<Uint8Array, number>({
      ...memberOptions(id, this.ids, this.clock),
      logStore: this.store(id),
      snapshotStore: new MemorySnapshotStore(),
      transport: Object.assign(this.network.transport(id), this.#settings.transport),
      stateMachine: machine,
      ...this.#settings.options,
      ...this.#settings.perNode?.[id],
      ...options,
    })
    this.machines.set(id, machine)
    this.nodes.set(id, node)
    return node
  }

  node(id: string): TestNode {
    return this.nodes.get(id)!
  }

  store(id: string): TestLogStore {
    return this.stores.get(id)!
  }

  machine(id: string): Adder {
    return this.machines.get(id)!
  }

  /** Starts all nodes and advances the clock until every node is ready. */
  async start(): Promise<this> {
    for (const node of this.nodes.values()) await node.start()
    await this.runUntil(() => [...this.nodes.values()].every((node) => node.status().ready))
    return this
  }

  get leader(): TestNode {
    return [...this.nodes.values()].find((node) => node.isLeader)!
  }

  get followers(): TestNode[] {
    return [...this.nodes.values()].filter((node) => !node.isLeader && node.status().role !== 'stopped')
  }

  runUntil(condition: () => boolean, withinMs = 5_000): Promise<void> {
    return this.clock.runUntil(condition, { stepMs: 1, withinMs })
  }

  /** Advances the clock until the promise settles, then returns its value or throws its error. */
  settled<T>(promise: Promise<T>, withinMs = 10_000): Promise<T> {
    return this.clock.settled(promise, { stepMs: 1, withinMs })
  }

  async stop(): Promise<void> {
    for (const store of this.stores.values()) {
      store.isHeld = false
      store.release()
    }
    await Promise.all([...this.nodes.values()].map((node) => node.stop({ transferMs: 0 })))
  }
}

/** Returns the promise's rejection reason. Throws if the promise resolves. */
export async function errorOf(promise: Promise<unknown>): Promise<Error & Record<string, unknown>> {
  try {
    await promise
  } catch (error) {
    return error as Error & Record<string, unknown>
  }
  throw new Error('it resolved')
}

/** Options for a core that tests only inspect and never step. */
export const CORE_OPTIONS: CoreOptions = {
  id: 'a',
  electionTimeoutMs: 1,
  heartbeatIntervalMs: 1,
  seed: 1,
  boot: 1,
  maxClockDriftRatio: 0.1,
  appendEntries: 1,
  inflightMessages: 1,
}

/** Restored state of a new node with empty stores. */
export const EMPTY_STORES: RestoredState = {
  hardState: { currentTerm: 0, votedFor: null },
  firstIndex: 1,
  lastIndex: 0,
  previousTerm: 0,
  termRuns: [],
  logTime: 0,
  configuration: null,
}
