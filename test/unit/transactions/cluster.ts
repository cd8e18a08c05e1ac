// A cluster on a test clock whose members call transactions. Each may run its own release, and a test can drop messages.
import { inspect } from 'node:util'
import * as raft from 'helios-raft'
import { expect, onTestFinished } from 'vitest'
import { layerAccess } from '../../../src/node/layer-access.js'
import { errorOf, TestClock } from '../../support/test-cluster.js'
import { counter } from './counter.js'

export const IDS = ['a', 'b', 'c']
export const ELECTION_MS = 500
export const PATIENT = { timeoutMs: 30_000 }

export type Calls = Record<string, (input?: unknown, options?: raft.TransactionOptions) => Promise<any>>
export type Program = (id: string) => any
type Filter = (message: raft.Message, from: string, to: string) => boolean

export interface ClusterSettings {
  readonly ids?: readonly string[]
  /** Options of every node. */
  readonly node?: object
  readonly prepareStorage?: (storage: raft.RaftStorage, id: string) => void
}

/** What a call has ended with so far. */
export interface Tracked {
  readonly promise: Promise<unknown>
  /** The result, or the error's code and outcome. */
  ending: unknown
}

export const isChannelMessage = ({ type }: raft.Message): boolean => type === 'channelBatch'

/** Lets a test advance the clock without handling the call's rejection at once. */
export function track(call: Promise<unknown>): Tracked {
  const tracked: Tracked = {
    ending: 'pending',
    promise: call.catch((error) => `${error.code} ${error.outcome}`).then((ending) => (tracked.ending = ending)),
  }
  return tracked
}

export class Cluster {
  readonly clock = new TestClock()
  readonly network = new raft.MemoryNetwork()
  readonly storages = new Map<string, raft.RaftStorage>()
  /** What each member's transport reports to. */
  readonly locals = new Map<string, raft.TransportLocal>()
  /** Everything that the nodes have logged, with its fields. */
  readonly lines: string[] = []
  /** The ids of the members that have failed, each with the error's code. */
  readonly fatal: string[] = []
  /** The increments of raft_proposals_failed_total, each as a member's id and a code. */
  readonly counted: string[] = []
  /** How far each member's wall clock is ahead. */
  readonly skewMs: Record<string, number> = {}
  isLost: Filter = () => false
  /** Returns after how many ms each copy of a message arrives. */
  delaysOf: (...args: Parameters<Filter>) => readonly number[] = () => [1]
  program: Program
  readonly #settings: ClusterSettings
  readonly #ids: readonly string[]
  readonly #members = new Map<string, { node: raft.RaftNode<any, any>; machine: any }>()

  constructor(program: Program = () => counter(), settings: ClusterSettings = {}) {
    this.program = program
    this.#settings = settings
    this.#ids = settings.ids ?? IDS
    onTestFinished(() => this.crashAll())
  }

  /** Returns a running cluster that its first member leads. */
  static async start(program?: Program, settings?: ClusterSettings): Promise<Cluster> {
    const cluster = new Cluster(program, settings)
    await cluster.startAll()
    return cluster
  }

  async startAll(): Promise<void> {
    for (const id of this.#ids) await this.boot(id)
    for (const id of this.#ids) await this.settled(this.node(id).ready())
    await this.lead(this.#ids[0]!)
  }

  /** Creates a node on the member's stores, without starting it. */
  create(id: string, machine = this.program(id), options: object = {}): raft.RaftNode<any, any> {
    const record = (fields: object, text: string) =>
      void this.lines.push(`${id}: ${text} ${inspect(fields, { depth: null })}`)
    const count = (name: string, _: number, labels?: Record<string, string>): void => {
      if (name === 'raft_proposals_failed_total') this.counted.push(`${id} ${labels?.['code']}`)
    }
    const node = new raft.RaftNode<any, any>({
      id,
      bootstrap: this.#ids.map((each) => ({ id: each, address: each })),
      clock: {
        now: () => this.clock.now(),
        wallTime: () => this.clock.wallTime() + (this.skewMs[id] ?? 0),
        schedule: (atMs, fire) => this.clock.schedule(atMs, fire),
      },
      seed: 1,
      electionTimeoutMs: ELECTION_MS,
      heartbeatIntervalMs: 100,
      logger: { debug: record, info: record, warn: record, error: record },
      instrumentation: [{ name: 'test', attach: () => () => {}, count }],
      stateMachine: machine,
      transport: this.#transportOf(id),
      ...this.#storageOf(id),
      ...this.#settings.node,
      ...options,
    })
    node.on('fatal', ({ code }) => this.fatal.push(`${id} ${code}`))
    this.#members.set(id, { node, machine })
    return node
  }

  boot(id: string, machine?: unknown, options?: object): Promise<void> {
    return this.settled(this.create(id, machine, options).start())
  }

  /** Stops a member gracefully, and returns once it is ready again. */
  async restart(id: string, machine?: unknown, options?: object): Promise<void> {
    await this.settled(this.node(id).stop())
    await this.boot(id, machine, options)
    await this.settled(this.node(id).ready())
  }

  /** Restarts the members one at a time with another release. */
  async deploy(program: Program, ids = this.#ids): Promise<void> {
    this.program = program
    for (const id of ids) await this.restart(id)
  }

  crash(id: string): Promise<void> {
    return this.settled(this.node(id).stop({ transferMs: 0 }))
  }

  async crashAll(): Promise<void> {
    for (const id of this.#members.keys()) await this.crash(id)
  }

  node(id: string): raft.RaftNode<any, any> {
    return this.#members.get(id)!.node
  }

  machine(id: string): any {
    return this.#members.get(id)!.machine
  }

  calls(id: string): Calls {
    return this.machine(id).through(this.node(id))
  }

  /** Calls a transaction, and advances the clock until it ends. */
  call(id: string, name: string, input?: unknown, options?: raft.TransactionOptions): Promise<any> {
    return this.settled(this.calls(id)[name]!(input, options))
  }

  /** Returns the error of a call that must fail. */
  failure(...args: Parameters<Cluster['call']>): ReturnType<typeof errorOf> {
    return errorOf(this.call(...args))
  }

  /** Returns how each call ends. */
  endings(...calls: readonly Tracked[]): Promise<unknown[]> {
    return this.settled(Promise.all(calls.map(({ promise }) => promise)))
  }

  get leaderId(): string | undefined {
    return this.#running.find((id) => this.node(id).isLeader && this.node(id).status().quorumOk)
  }

  async lead(id: string): Promise<void> {
    await this.until(() => this.leaderId !== undefined)
    if (this.leaderId !== id) await this.settled(this.node(this.leaderId!).transferLeadership(id))
    await this.clock.run(20)
  }

  isolate(id: string): void {
    this.isLost = (_, from, to) => from === id || to === id
  }

  heal(): void {
    this.isLost = () => false
  }

  /** Takes a snapshot, and removes the entries that it covers. */
  async compact(id: string): Promise<void> {
    const node = this.node(id)
    await this.settled(node.read(() => null))
    const { lastIncludedIndex } = await this.settled(node.takeSnapshot())
    await this.settled(layerAccess.get(node)!.compactLog(lastIncludedIndex, { signal: undefined, timeoutMs: 5_000 }))
  }

  /** Advances the clock past a periodic comparison of the states. */
  compare(): Promise<void> {
    return this.clock.run(21 * ELECTION_MS)
  }

  /** Checks that no member has failed, and that the running ones read `expected`. */
  async expectEverywhere(expected: object, stateOf = (machine: any): unknown => machine.state): Promise<void> {
    expect(this.fatal).toEqual([])
    for (const id of this.#running) {
      const { value } = await this.settled(this.node(id).read(() => stateOf(this.machine(id))))
      expect(value, `the state of ${id}`).toMatchObject(expected)
    }
  }

  until(condition: () => boolean): Promise<void> {
    return this.clock.runUntil(condition, { stepMs: 1, withinMs: 30_000 })
  }

  settled<T>(promise: Promise<T>): Promise<T> {
    return this.clock.settled(promise, { stepMs: 5, withinMs: 60_000, flushFirst: true })
  }

  get #running(): string[] {
    return [...this.#members.keys()].filter((id) => !['stopped', 'failed'].includes(this.node(id).status().role))
  }

  #storageOf(id: string): raft.RaftStorage {
    return this.storages.getOrInsertComputed(id, () => {
      const storage = raft.memoryStorage()
      this.#settings.prepareStorage?.(storage, id)
      return storage
    })
  }

  #transportOf(id: string): raft.Transport {
    const transport = this.network.transport(id)
    const start = transport.start.bind(transport)
    transport.start = (local) => {
      this.locals.set(id, local)
      return start(local)
    }
    const send = transport.send.bind(transport)
    transport.send = (to, message) => {
      if (this.isLost(message, id, to.id)) return
      const bytes = raft.encodeMessage(message)
      for (const delayMs of this.delaysOf(message, id, to.id)) {
        this.clock.schedule(this.clock.now() + delayMs, () => send(to, raft.decodeMessage(bytes)))
      }
    }
    return transport
  }
}
