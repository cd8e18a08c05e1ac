// An application's processes on one manual clock. Each is a node with the cluster layer on top, and can be partitioned,
// paused or killed. Nothing here waits in real time.
import { MemorySnapshotStore, RaftNode, type Transport, type TransportLocal } from 'helios-raft'
import { newMemoryStores } from '../../../src/base/store-traits.js'
import { announceVersions } from '../../../src/cluster/engine/announce-versions.js'
import { Engine, type EngineOptions } from '../../../src/cluster/engine/engine.js'
import { LocalCluster } from '../../../src/cluster/local-cluster.js'
import { withSlicedApply } from '../../../src/cluster/engine/sliced-apply.js'
import { ClusterState } from '../../../src/cluster/state/cluster-state.js'
import type { Clock } from '../../../src/interfaces/clock.js'
import { TestClock, memberOptions, TestLogStore, TestNetwork } from '../../support/test-cluster.js'

const QUIET = { debug() {}, info() {}, warn() {}, error() {} }
const ALIVE_MS = 1_500

/** A clock with its own rate. While the process is paused, time advances but no timer fires. */
class ProcessClock implements Clock {
  readonly #clock: Clock
  readonly #speed: number
  readonly #beganAt: number
  #late: (() => void)[] | null = null

  constructor(clock: Clock, speed: number) {
    this.#clock = clock
    this.#speed = speed
    this.#beganAt = clock.now()
  }

  get isPaused(): boolean {
    return this.#late !== null
  }

  now(): number {
    return this.#beganAt + (this.#clock.now() - this.#beganAt) * this.#speed
  }

  wallTime(): number {
    return this.#clock.wallTime()
  }

  schedule(atMs: number, fire: () => void): { cancel(): void } {
    let isCancelled = false
    const run = (): void => {
      if (isCancelled) return
      if (this.#late === null) fire()
      else this.#late.push(run)
    }
    // Rounded up so that the timer never fires early.
    const timer = this.#clock.schedule(Math.ceil(this.#beganAt + (atMs - this.#beganAt) / this.#speed), run)
    return {
      cancel() {
        isCancelled = true
        timer.cancel()
      },
    }
  }

  pause(): void {
    this.#late ??= []
  }

  resume(): void {
    const late = this.#late ?? []
    this.#late = null
    for (const fire of late) fire()
  }
}

export interface Process {
  readonly id: string
  readonly clock: ProcessClock
  readonly node: RaftNode
  readonly state: ClusterState
  readonly engine: Engine
  readonly cluster: LocalCluster
}

/** Returns a copy of the store's durable data. */
function durableDataOf(store: TestLogStore | undefined): Partial<TestLogStore> {
  return store === undefined
    ? {}
    : { entries: [...store.entries], hardState: store.hardState, identity: store.identity }
}

export class EngineCluster {
  readonly clock = new TestClock()
  readonly network: TestNetwork = new TestNetwork(this.clock)
  readonly processes = new Map<string, Process>()
  /** The option `maxVersion` of the nodes that start from now on. */
  maxVersion: number | undefined
  readonly #ids: readonly string[]
  readonly #stores = new Map<string, TestLogStore>()
  readonly #options: Partial<EngineOptions>
  /** Processes whose outgoing (`#dropsOutgoing`) and incoming (`#dropsIncoming`) messages are dropped. */
  readonly #dropsOutgoing = new Set<string>()
  readonly #dropsIncoming = new Set<string>()
  /** Extra delay of each process's incoming messages, in ms. */
  readonly #delays = new Map<string, number>()
  readonly #killed: Process[] = []

  constructor(ids: readonly string[] = ['a', 'b', 'c'], options: Partial<EngineOptions> = {}) {
    this.#ids = ids
    this.#options = options
    this.network.isLost = ({ from, to }) => this.#dropsOutgoing.has(from) || this.#dropsIncoming.has(to)
  }

  /** @param speed - the rate of the process's clock */
  async start(id: string, speed = 1): Promise<Process> {
    const state = new ClusterState()
    const clock = new ProcessClock(this.clock, speed)
    const { codec: _, ...options } = memberOptions(id, this.#ids, clock)
    // Use a copy, because a killed process may still have the old store open.
    const logStore = Object.assign(new TestLogStore(), durableDataOf(this.#stores.get(id)))
    this.#stores.set(id, logStore)
    // This log always reopens with all its entries, so the node need not refuse new snapshots in memory.
    const snapshotStore = new MemorySnapshotStore()
    newMemoryStores.delete(snapshotStore)
    this.heal({ id })
    const node = new RaftNode({
      ...options,
      logStore,
      stateMachine: withSlicedApply(state, this.clock),
      logger: QUIET,
      maxVersion: this.maxVersion,
      snapshotStore,
      transport: this.#transport(id),
    }) as unknown as RaftNode
    const wrap = (command: unknown): unknown => command
    const engine = new Engine({ node, clock, state, logger: QUIET, aliveMs: ALIVE_MS, wrap, ...this.#options })
    const process = { id, clock, node, state, engine, cluster: new LocalCluster(engine) }
    this.processes.set(id, process)
    await node.start()
    announceVersions(node, state, { cluster: state })
    // The test's network has no handshake of its own, and a peer counts as connected only after one.
    for (const other of this.processes.keys()) {
      const here = this.network.local(id)
      const there = this.network.local(other)
      if (other !== id && there !== undefined) {
        for (const [from, to] of [
          [here, there],
          [there, here],
        ]) {
          to!.accept(from!.hello)
        }
      }
    }
    engine.begin()
    return process
  }

  /** @param speeds - the rates of the processes' clocks */
  async startAll(speeds: readonly number[] = []): Promise<Process[]> {
    const all: Process[] = []
    for (const [at, id] of this.#ids.entries()) all.push(await this.start(id, speeds[at]))
    await this.runUntil(() => all.every(({ state }) => [...state.processes.all()].length === all.length))
    await this.runUntil(() => all.every(({ engine }) => !engine.versions.isStarting))
    return all
  }

  get leader(): Process {
    const leader = [...this.processes.values()].find(({ id, node }) => node.isLeader && !this.#dropsOutgoing.has(id))
    if (leader === undefined) throw new Error('nobody leads')
    return leader
  }

  get followers(): Process[] {
    return [...this.processes.values()].filter((process) => process !== this.leader)
  }

  /** Drops the process's outgoing messages. It still receives messages. */
  mute({ id }: Pick<Process, 'id'>): void {
    this.#dropsOutgoing.add(id)
  }

  /** Drops all messages to and from the process. */
  cutOff({ id }: Pick<Process, 'id'>): void {
    this.#dropsOutgoing.add(id)
    this.#dropsIncoming.add(id)
  }

  heal({ id }: Pick<Process, 'id'>): void {
    this.#dropsOutgoing.delete(id)
    this.#dropsIncoming.delete(id)
  }

  /** Delays all messages to the process by `ms`. */
  delay({ id }: Pick<Process, 'id'>, ms: number): void {
    this.#delays.set(id, ms)
  }

  /** Suspends the process's timers and drops its messages, as at a breakpoint or during system sleep. */
  pause(process: Process): void {
    process.clock.pause()
    this.cutOff(process)
  }

  resume(process: Process): void {
    this.heal(process)
    process.clock.resume()
  }

  /** Stops the process without notifying the others, like SIGKILL. */
  async kill(process: Process): Promise<void> {
    this.pause(process)
    this.processes.delete(process.id)
    this.#killed.push(process)
    await this.clock.run(0)
  }

  async run(ms: number): Promise<void> {
    await this.clock.run(ms)
  }

  runUntil(condition: () => boolean, withinMs = 30_000): Promise<void> {
    return this.clock.runUntil(condition, { stepMs: 5, withinMs })
  }

  /** Advances the clock until the promise settles, then returns its value or throws its error. */
  settled<T>(promise: Promise<T>, withinMs = 30_000): Promise<T> {
    return this.clock.settled(promise, { stepMs: 5, withinMs })
  }

  async stop(): Promise<void> {
    const all = [...this.processes.values(), ...this.#killed]
    const stopped = all.map(({ node }) => node.stop({ transferMs: 0 }))
    for (const { clock } of all) clock.resume()
    await this.settled(Promise.all(stopped))
  }

  #transport(id: string): Transport {
    const transport = this.network.transport(id)
    const start = (local: TransportLocal): Promise<void> => {
      const receive: TransportLocal['receive'] = (from, message) => {
        const delayMs = this.#delays.get(id) ?? 0
        if (delayMs === 0) local.receive(from, message)
        else this.clock.schedule(this.clock.now() + delayMs, () => local.receive(from, message))
      }
      const { id: own, clusterId, storeId, hello } = local
      return transport.start({
        id: own,
        clusterId,
        storeId,
        hello,
        receive,
        accept: (bytes) => local.accept(bytes),
        peerStatus: (peer, status) => local.peerStatus(peer, status),
      })
    }
    return { maxMessageBytes: transport.maxMessageBytes, start, send: transport.send, stop: transport.stop }
  }
}
