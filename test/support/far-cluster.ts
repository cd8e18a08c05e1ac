// Members on a virtual clock, joined by links with a delay and a rate. As over TCP, each direction has an ordered
// stream for control messages and one for entries, and loses nothing unless a test says so.
import { memoryStorage, type Message, RaftNode, type Transport, type TransportLocal } from 'helios-raft'
import { type Cluster, openCluster } from 'helios-raft/cluster'
import { onTestFinished } from 'vitest'
import { encodedSize, messageLane } from '../../src/codec/message-codec.js'
import { TestClock } from './test-cluster.js'
import { isNewClusterWarning } from './new-cluster-warning.js'

interface Layout {
  /** Round trips in ms by pair, such as `ac`. Others take 1 ms. */
  readonly roundTrips?: Record<string, number>
  readonly ids?: string
  readonly learners?: string
  readonly node?: object
  /** Varies the members' seeds. */
  readonly seed?: number
  readonly snapshotBytes?: number
  /** Starts each member with `openCluster`, with the options that this returns. */
  readonly cluster?: (id: string) => object
}

export interface Packet {
  readonly from: string
  readonly to: string
  readonly message: Message
}

/** The timings that the production guide gives for round trips of 150 ms. */
export const GUIDE_TIMINGS = { electionTimeoutMs: 1_500, heartbeatIntervalMs: 300 }

/** A state machine without a state, whose snapshot has this size. */
export function paddedState(snapshotBytes: number) {
  return {
    apply() {},
    snapshot: () => new Uint8Array(snapshotBytes),
    async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
      for await (const _ of chunks);
    },
  }
}

/** Starts the members, and makes `a` the leader. */
export async function startFarCluster(layout: Layout = {}): Promise<FarCluster> {
  const world = new FarCluster(layout)
  onTestFinished(() => world.stop())
  await world.settled(Promise.all(world.ids.map((id) => world.start(id))))
  await world.until(() => world.ids.every((id) => (world.clusters[id]?.health() ?? world.node(id).status()).ready))
  await world.lead('a')
  return world
}

export class FarCluster {
  readonly clock = new TestClock()
  readonly ids: readonly string[]
  readonly roundTrips: Record<string, number>
  /** Bytes a second by direction, such as `ca`. */
  readonly rates: Record<string, number> = {}
  /** Bytes a second that all messages from a member share, in one queue without a limit. */
  readonly uplinks: Record<string, number> = {}
  readonly clusters: Record<string, Cluster> = {}
  readonly warnings: string[] = []
  readonly sent: Packet[] = []
  isLost: (packet: Packet) => boolean = () => false
  /** How often a message is delivered. */
  copiesOf: (packet: Packet) => number = () => 1
  /** Further delay of a message, which also holds back the later ones in its stream. */
  delayMs: (stream: { readonly from: string; readonly to: string; readonly lane: string }) => number = () => 0
  readonly #layout: Layout
  readonly #nodes = new Map<string, RaftNode<any, any>>()
  readonly #storages = new Map<string, ReturnType<typeof memoryStorage>>()
  readonly #locals = new Map<string, TransportLocal>()
  readonly #met = new Set<string>()
  readonly #stopping = new Set<string>()
  readonly #freeAt = new Map<string, number>()
  #startCount = 0

  constructor(layout: Layout) {
    this.#layout = layout
    this.ids = [...(layout.ids ?? 'abc')]
    this.roundTrips = { ...layout.roundTrips }
  }

  node(id: string): RaftNode<any, any> {
    return this.#nodes.get(id)!
  }

  storage(id: string): ReturnType<typeof memoryStorage> {
    return this.#storages.get(id)!
  }

  /** Starts a member, with the stores of its previous run. */
  async start(id: string): Promise<void> {
    const { node, cluster, learners = '', seed = 0, snapshotBytes = 1 } = this.#layout
    const warn = (_: object, text: string) => {
      if (!isNewClusterWarning(text)) this.warnings.push(`${id}: ${text}`)
    }
    const logger = { debug() {}, info() {}, warn, error: warn }
    const options = { clock: this.clock, seed: 1_000 * seed + ++this.#startCount, logger, ...node }
    const storage = this.#storages.get(id) ?? memoryStorage()
    const transport = this.#transport(id)
    this.#storages.set(id, storage)
    if (cluster !== undefined) {
      const members = Object.fromEntries(this.ids.map((each) => [each, each]))
      this.clusters[id] = await openCluster({ id, members, storage, transport, node: options, ...cluster(id) })
      return void this.#nodes.set(id, this.clusters[id].node as never)
    }
    const bootstrap = this.ids.map((each) => {
      return { id: each, address: each, suffrage: learners.includes(each) ? ('learner' as const) : ('voter' as const) }
    })
    const stateMachine = paddedState(snapshotBytes)
    this.#nodes.set(id, new RaftNode({ id, bootstrap, stateMachine, transport, ...storage, ...options }))
    await this.node(id).start()
  }

  async lead(id: string): Promise<void> {
    for (; !this.node(id).isLeader; await this.clock.run(500)) {
      const leader = [...this.#nodes.values()].find(({ isLeader }) => isLeader)
      if (leader !== undefined) await this.settled(leader.transferLeadership(id).catch(() => {}))
    }
    await this.clock.run(2_000)
  }

  /** Disconnects a member as `kill -9` does: its peers see their connections close. */
  kill(id: string): void {
    if (!this.#locals.delete(id)) return
    const isPlanned = this.#stopping.delete(id)
    for (const peer of this.ids) {
      if (this.#met.delete(pairOf(id, peer))) {
        this.#post(id, peer, 'control', 0, () => this.#locals.get(peer)?.peerStatus(id, 'reset', isPlanned))
      }
    }
  }

  /** Closes the connection between two members from the first one's side. The next message opens another. */
  disconnect(id: string, peer: string): void {
    this.#met.delete(pairOf(id, peer))
    this.#locals.get(id)?.peerStatus(peer, 'closed')
  }

  /** Resolves with the time that a call took, in ms. */
  timed(call: Promise<unknown>): Promise<number> {
    const from = this.clock.now()
    return call.then(() => this.clock.now() - from)
  }

  until(condition: () => boolean): Promise<void> {
    return this.clock.runUntil(condition, { stepMs: 10, withinMs: 120_000 })
  }

  settled<T>(promise: Promise<T>): Promise<T> {
    return this.clock.settled(promise, { stepMs: 10, withinMs: 120_000 })
  }

  /** Stops all members in this order, each `gapMs` after the previous one began to stop. */
  async stop(order: Iterable<string> = this.ids, gapMs = 0): Promise<void> {
    const stopped = []
    for (const id of order) {
      stopped.push(this.clusters[id]?.close() ?? this.node(id).stop())
      if (gapMs > 0) await this.clock.run(gapMs)
    }
    await this.settled(Promise.all(stopped))
  }

  #transport(id: string): Transport {
    let own: TransportLocal
    return {
      maxMessageBytes: 8 * 1024 * 1024,
      start: async (local) => void this.#locals.set(id, (own = local)),
      // Each peer confirms the notice on both streams, after what it has sent so far.
      announceStop: async () => {
        this.#stopping.add(id)
        const confirm = (peer: string) =>
          new Promise<void>((done) => this.#post(id, peer, 'control', 0, () => this.#post(peer, id, 'bulk', 0, done)))
        await Promise.all(this.ids.filter((peer) => this.#met.has(pairOf(id, peer))).map(confirm))
      },
      stop: async () => void (this.#locals.get(id) === own && this.kill(id)),
      send: ({ id: to }, message) => {
        const peer = this.#locals.get(to)
        const packet = { from: id, to, message }
        if (peer === undefined || this.#locals.get(id) !== own || this.isLost(packet)) return
        this.sent.push(packet)
        this.#post(id, to, messageLane(message), encodedSize(message), () => {
          const isUp = this.#locals.get(id) !== own || this.#meet(own, peer)
          if (this.#locals.get(to) !== peer || !isUp) return
          for (let left = this.copiesOf(packet); left > 0; left--) peer.receive(id, message)
        })
      },
    }
  }

  #meet(one: TransportLocal, other: TransportLocal): boolean {
    if (this.#met.has(pairOf(one.id, other.id))) return true
    try {
      one.accept(other.hello.slice())
      other.accept(one.hello.slice())
    } catch {
      return false
    }
    this.#met.add(pairOf(one.id, other.id))
    one.peerStatus(other.id, 'up')
    other.peerStatus(one.id, 'up')
    return true
  }

  #post(from: string, to: string, lane: string, bytes: number, deliver: () => void): void {
    const queue = (name: string, atMs: number, rate = Number.POSITIVE_INFINITY): number => {
      this.#freeAt.set(name, Math.max(this.#freeAt.get(name) ?? 0, atMs) + (1_000 * bytes) / rate)
      return this.#freeAt.get(name)!
    }
    const sentAt = queue(from + to + lane, queue(from, this.clock.now(), this.uplinks[from]), this.rates[from + to])
    const oneWayMs = (this.roundTrips[pairOf(from, to)] ?? 1) / 2 + this.delayMs({ from, to, lane })
    this.clock.schedule(queue(`arrival ${from}${to}${lane}`, sentAt + oneWayMs), deliver)
  }
}

function pairOf(one: string, other: string): string {
  return one < other ? one + other : other + one
}
