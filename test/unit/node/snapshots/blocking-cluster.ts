// A cluster under write load in virtual time, in which a snapshot blocks only the event loop of the node that takes it.
// The cluster records every snapshot.
import { buffer } from 'node:stream/consumers'
import {
  type Clock,
  decodeMessage,
  encodeMessage,
  type LogStore,
  MemoryLogStore,
  MemorySnapshotStore,
  RaftNode,
  type SnapshotPolicy,
  type SnapshotStore,
  type StateMachine,
  type Transport,
  type TransportLocal,
} from 'helios-raft'
import { SeededRandom } from '../../../support/seeded-random.js'
import { memberOptions, TestClock } from '../../../support/test-cluster.js'

/** Mean time between two batches of writes, in ms. */
const WRITE_INTERVAL_MS = 100

export interface BlockingClusterOptions {
  readonly seed: number
  readonly voterCount: number
  readonly policy: SnapshotPolicy
  /** How long each snapshot blocks its node, in ms. */
  readonly blockMs: number
  /** The most by which a node's wall clock is ahead of the shared clock, in ms. @defaultValue 0 */
  readonly skewMs?: number
  /** One-way delay of each message, in ms. The election timeout is at least five times as long. @defaultValue 1 */
  readonly latencyMs?: number
}

export interface Load {
  readonly forMs: number
  readonly perSecond: number
  /** @defaultValue 1 */
  readonly commandBytes?: number
}

export interface RecordedSnapshot {
  readonly id: string
  readonly at: number
  readonly wasLeader: boolean
  readonly isFirstSinceStart: boolean
}

/**
 * The clock of one process. While the process is blocked, this clock is ahead of the shared clock, and its timers don't
 * fire.
 */
class ProcessClock implements Clock {
  blockedUntil = 0
  readonly #shared: TestClock
  readonly #skewMs: number

  constructor(shared: TestClock, skewMs: number) {
    this.#shared = shared
    this.#skewMs = skewMs
  }

  get isBlocked(): boolean {
    return this.#shared.now() < this.blockedUntil
  }

  now(): number {
    return Math.max(this.#shared.now(), this.blockedUntil)
  }

  wallTime(): number {
    return this.#shared.wallOffset + this.#skewMs + this.now()
  }

  schedule(atMs: number, fire: () => void): { cancel(): void } {
    const fireOrWait = (): void => {
      if (this.isBlocked) timer = this.#shared.schedule(this.blockedUntil, fireOrWait)
      else fire()
    }
    let timer = this.#shared.schedule(atMs, fireOrWait)
    return { cancel: () => timer.cancel() }
  }
}

interface Machine {
  readonly clock: ProcessClock
  readonly logStore: LogStore
  readonly snapshotStore: SnapshotStore
}

export class BlockingCluster {
  readonly clock = new TestClock()
  readonly voters: readonly string[]
  /** The running nodes. */
  readonly nodes = new Map<string, RaftNode<Uint8Array, void>>()
  readonly snapshots: RecordedSnapshot[] = []
  readonly #options: BlockingClusterOptions
  readonly #random: SeededRandom
  readonly #machines = new Map<string, Machine>()
  readonly #locals = new Map<string, TransportLocal>()

  constructor(options: BlockingClusterOptions) {
    this.#options = options
    this.#random = new SeededRandom(options.seed)
    this.voters = [...'abcde'].slice(0, options.voterCount)
    this.clock.wallOffset += this.#random.below(3_600_000)
  }

  get leader(): RaftNode<Uint8Array, void> {
    return [...this.nodes.values()].find((node) => node.isLeader)!
  }

  /**
   * The longest time, in ms, during which snapshots blocked so many voters that the rest were not a majority. A voter
   * that is currently stopped counts as down for the whole run.
   */
  get longestOverlapMs(): number {
    const runningCount = this.voters.filter((id) => this.nodes.has(id)).length
    const toleratedCount = runningCount - (Math.floor(this.voters.length / 2) + 1)
    const starts = this.snapshots
      .filter(({ id }) => this.voters.includes(id))
      .map(({ at }) => at)
      .toSorted((one, other) => one - other)
    return Math.max(0, ...starts.slice(toleratedCount).map((at, first) => starts[first]! + this.#options.blockMs - at))
  }

  async start(): Promise<this> {
    for (const id of this.voters) await this.startNode(id)
    const isReady = (): boolean => [...this.nodes.values()].every((node) => node.status().ready)
    await this.clock.runUntil(isReady, { stepMs: 10, withinMs: 20_000 })
    return this
  }

  /** Starts a node. A node that has run before reuses its stores. */
  async startNode(id: string): Promise<void> {
    const machine = this.#machines.get(id) ?? {
      clock: new ProcessClock(this.clock, this.#random.below(this.#options.skewMs ?? 0)),
      logStore: new MemoryLogStore(),
      snapshotStore: new MemorySnapshotStore(),
    }
    this.#machines.set(id, machine)
    const node = new RaftNode<Uint8Array, void>({
      ...memberOptions(id, this.voters, machine.clock),
      ...(this.voters.includes(id) ? {} : { bootstrap: undefined }),
      ...machine,
      electionTimeoutMs: Math.max(150, 5 * (this.#options.latencyMs ?? 1)),
      seed: this.#random.below(2 ** 31),
      snapshot: this.#options.policy,
      transport: this.#transport(id, machine.clock),
      stateMachine: this.#stateMachine(id, machine.clock),
    })
    this.nodes.set(id, node)
    await this.settled(node.start())
  }

  async stopNode(id: string): Promise<void> {
    const node = this.nodes.get(id)!
    this.nodes.delete(id)
    await this.settled(node.stop({ transferMs: 0 }))
  }

  async stop(): Promise<void> {
    for (const id of [...this.nodes.keys()]) await this.stopNode(id)
  }

  /** Proposes batches of random size through random nodes that are not blocked, without waiting for the results. */
  async write({ forMs, perSecond, commandBytes = 1 }: Load): Promise<void> {
    const command = new Uint8Array(commandBytes)
    const meanCount = (perSecond * WRITE_INTERVAL_MS) / 1_000
    for (const until = this.clock.now() + forMs; this.clock.now() < until;) {
      const awake = [...this.nodes.values()].filter(({ id }) => !this.#machines.get(id)!.clock.isBlocked)
      const count = Math.ceil(meanCount / 2) + this.#random.below(meanCount)
      awake[this.#random.below(awake.length)]
        ?.proposeMany(new Array<Uint8Array>(count).fill(command))
        .catch(() => undefined)
      await this.clock.run(WRITE_INTERVAL_MS / 2 + this.#random.below(WRITE_INTERVAL_MS))
    }
  }

  settled<T>(promise: Promise<T>): Promise<T> {
    return this.clock.settled(promise, { stepMs: 5, withinMs: 20_000, flushFirst: true })
  }

  #stateMachine(id: string, clock: ProcessClock): StateMachine<Uint8Array, void, Uint8Array> {
    let isFirstSinceStart = true
    return {
      apply: () => undefined,
      snapshot: () => {
        const wasLeader = this.nodes.get(id)?.isLeader === true
        this.snapshots.push({ id, at: clock.now(), wasLeader, isFirstSinceStart })
        isFirstSinceStart = false
        clock.blockedUntil = clock.now() + this.#options.blockMs
        return new Uint8Array(1)
      },
      restore: async (chunks) => void (await buffer(chunks)),
    }
  }

  #transport(id: string, clock: ProcessClock): Transport {
    return {
      maxMessageBytes: 8 * 1024 * 1024,
      start: async (local) => void this.#locals.set(id, local),
      send: (to, message) => {
        const encoded = encodeMessage(message)
        const deliver = (): void => this.#locals.get(to.id)?.receive(id, decodeMessage(encoded))
        this.#machines.get(to.id)?.clock.schedule(clock.now() + (this.#options.latencyMs ?? 1), deliver)
      },
      stop: async () => void this.#locals.delete(id),
    }
  }
}
