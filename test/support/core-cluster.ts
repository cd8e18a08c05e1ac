// A test-controlled cluster of cores, with a message queue as its network and a manual clock. Nothing is delivered,
// dropped, duplicated, persisted or lost unless the test asks for it. The invariants in cluster-checks are checked
// after each step.
import {
  bootstrapConfiguration,
  type Configuration,
  type CoreEvent,
  type Message,
  type NodeId,
  type Output,
  type Term,
} from 'helios-raft/core'
import { ClusterChecks } from './cluster-checks.js'
import { DEFAULT_NODE, type Durable, EMPTY_DISK, type NodeOptions, SimulatedNode } from './core-node.js'

export interface Packet {
  readonly from: NodeId
  readonly to: NodeId
  readonly message: Message
}

interface ClusterOptions extends Partial<Omit<NodeOptions, 'id' | 'configuration'>> {
  readonly voters?: readonly NodeId[]
  readonly learners?: readonly NodeId[]
  /** Nodes that start without a configuration and wait to be added. */
  readonly joiners?: readonly NodeId[]
  readonly disks?: Readonly<Record<NodeId, Durable>>
  /** Initial clock value of each node, for testing that clocks are never compared across nodes. */
  readonly clocks?: Readonly<Record<NodeId, number>>
  /** Set to false in tests that make the nodes' clocks diverge. */
  readonly checkFreshness?: boolean
}

export type Match = (packet: Packet) => boolean

export class CoreCluster {
  readonly nodes: ReadonlyMap<NodeId, SimulatedNode>
  readonly checks: ClusterChecks
  /** Messages in flight, oldest first. */
  network: Packet[] = []
  /** Elapsed time since the test started. Node clocks advance with it, unless a test ticks a single node. */
  now = 0
  /** Called with each packet before the receiver processes it. */
  onDeliver: ((packet: Packet) => void) | null = null
  /** Called with each event after the node has stepped it, before the resulting Output is processed. */
  onStep: ((node: SimulatedNode, event: CoreEvent) => void) | null = null
  /** Called with each Output before it is processed. */
  onOutput: ((node: SimulatedNode, output: Output) => void) | null = null
  readonly #cuts = new Set<string>()
  /** Cluster-wide commit index at the time each read was requested, keyed by node, boot and read id. */
  readonly #asked = new Map<string, number>()
  readonly #checksFreshness: boolean

  constructor(options: ClusterOptions = {}) {
    const { voters = ['a', 'b', 'c'], learners = [], joiners = [], disks = {}, clocks = {}, ...others } = options
    const { checkFreshness = true, ...rest } = others
    const configuration = configurationOf(voters, learners)
    const nodes = new Map<NodeId, SimulatedNode>()
    const hooks = {
      post: (from: SimulatedNode, to: NodeId, message: Message) => this.#post(from, to, message),
      onStep: (node: SimulatedNode, event: CoreEvent) => this.onStep?.(node, event),
      onOutput: (node: SimulatedNode, output: Output) => {
        this.onOutput?.(node, output)
        this.checks.onOutput(node, output)
        for (const read of output.reads) {
          if (read.type !== 'ready') continue
          this.checks.checkRead(node, read.readIndex, this.#asked.get(`${node.id} ${node.boot} ${read.id}`) ?? 0)
        }
      },
    }
    ;[...voters, ...learners, ...joiners].forEach((id, at) => {
      const known = joiners.includes(id) ? null : configuration
      const own = { ...DEFAULT_NODE, ...rest, id, configuration: known, seed: (rest.seed ?? 1) * 1_000 + at }
      nodes.set(id, new SimulatedNode(own, hooks, disks[id] ?? EMPTY_DISK))
    })
    this.nodes = nodes
    this.checks = new ClusterChecks(nodes, () => this.now)
    this.#checksFreshness = checkFreshness
    for (const [id, node] of nodes) node.start(clocks[id] ?? 0)
  }

  node(id: NodeId): SimulatedNode {
    const node = this.nodes.get(id)
    if (node === undefined) throw new Error(`there is no node ${id}`)
    return node
  }

  get up(): readonly SimulatedNode[] {
    return [...this.nodes.values()].filter((node) => node.isUp)
  }

  /** The leader with the highest term, or null if there is none. */
  get leader(): SimulatedNode | null {
    const leaders = this.up.filter((node) => node.state.role === 'leader')
    return leaders.sort((a, b) => b.state.currentTerm - a.state.currentTerm)[0] ?? null
  }

  /** Advances only this node's clock until it starts an election. */
  campaign(id: NodeId): void {
    const node = this.node(id)
    const term = node.state.currentTerm
    const round = node.state.preVoteRound
    while (node.state.preVoteRound === round && node.state.currentTerm === term) {
      node.tick(Math.max(0, node.deadline - node.clock))
    }
  }

  /** Starts an election on the node and delivers all messages, so that it becomes leader and its peers learn of it. */
  elect(id: NodeId): SimulatedNode {
    this.campaign(id)
    this.settle()
    const node = this.node(id)
    if (node.state.role !== 'leader') throw new Error(`${id} is ${node.state.role} in term ${node.state.currentTerm}`)
    return node
  }

  read(id: NodeId, byLease = false): number {
    const node = this.node(id)
    // The read may complete within the same step, so record the commit index first, under the id that the node will
    // assign next.
    const committed = this.checks.committedIndex
    this.#asked.set(`${id} ${node.boot} ${node.nextId}`, committed)
    return node.read(byLease)
  }

  /** Delivers one packet, regardless of its position in the queue. */
  deliverPacket(packet: Packet): void {
    this.network.splice(this.network.indexOf(packet), 1)
    const node = this.node(packet.to)
    if (!node.isUp) return
    this.onDeliver?.(packet)
    node.receive(packet.from, packet.message)
    this.check()
  }

  /** Delivers the currently queued packets that match, oldest first, and returns their count. */
  deliver(match: Match = () => true): number {
    const packets = this.network.filter(match)
    for (const packet of packets) this.deliverPacket(packet)
    return packets.length
  }

  /** Delivers packets until no matching ones remain. */
  settle(match: Match = () => true): void {
    for (let round = 0; this.deliver(match) > 0; round++) {
      if (round > 10_000) throw new Error('messages beget messages for ever')
    }
  }

  /**
   * Delivers the heartbeat round that a change of voters waits for, so that the leader appends the change. The messages
   * that carry its entry stay in flight.
   */
  confirmChange(): void {
    this.deliver(ofType('heartbeat'))
    this.deliver(ofType('heartbeatResponse'))
    if (this.leader?.state.change?.phase !== 'voting') throw new Error('the leader has appended no change of voters')
  }

  drop(match: Match = () => true): number {
    const before = this.network.length
    this.network = this.network.filter((packet) => !match(packet))
    return before - this.network.length
  }

  duplicate(packet: Packet): void {
    this.network.push(packet)
  }

  /** Cuts the link in one direction until `heal` is called. */
  cut(from: NodeId, to: NodeId): void {
    this.#cuts.add(`${from} ${to}`)
    this.drop((packet) => packet.from === from && packet.to === to)
  }

  partition(...groups: readonly (readonly NodeId[])[]): void {
    const groupOf = (id: NodeId) => groups.findIndex((group) => group.includes(id))
    const ids = [...this.nodes.keys()]
    for (const from of ids) for (const to of ids) if (groupOf(from) !== groupOf(to)) this.cut(from, to)
  }

  heal(): void {
    this.#cuts.clear()
  }

  crash(id: NodeId): void {
    this.node(id).crash()
  }

  restart(id: NodeId, clock = 0): void {
    this.node(id).start(clock)
    this.check()
  }

  /**
   * Advances all clocks and ticks each node whose deadline is reached. Also delivers all messages if `delivers` is set.
   */
  advance(ms: number, delivers = false): void {
    const until = this.now + ms
    for (;;) {
      if (delivers) this.settle()
      const due = this.up.map((node) => this.now + Math.max(0, node.deadline - node.clock))
      const next = Math.min(...due, until)
      this.pass(next - this.now)
      if (next >= until && !due.some((at) => at <= until)) break
      const late = this.up.filter((node) => node.deadline <= node.clock)
      for (const node of late) node.tick()
      this.check()
      if (next >= until) break
    }
    if (delivers) this.settle()
  }

  /** Advances time and delivers all messages. */
  run(ms: number): void {
    this.advance(ms, true)
  }

  /** Advances all clocks without ticking any node. */
  pass(ms: number): void {
    this.now += ms
    for (const node of this.nodes.values()) node.clock += ms
  }

  check(): void {
    if (this.#checksFreshness) this.checks.checkFreshness()
  }

  #post(from: SimulatedNode, to: NodeId, message: Message): void {
    this.checks.onSend(from, to, message)
    if (!this.nodes.has(to) || this.#cuts.has(`${from.id} ${to}`)) return
    this.network.push({ from: from.id, to, message })
  }
}

export function configurationOf(voters: readonly NodeId[], learners: readonly NodeId[] = []): Configuration {
  return bootstrapConfiguration([
    ...voters.map((id) => ({ id, address: id })),
    ...learners.map((id) => ({ id, address: id, suffrage: 'learner' as const })),
  ])
}

/** Returns a disk with one log entry for each of `terms`. `currentTerm` defaults to the last entry's term. */
export function diskOf(terms: readonly Term[], currentTerm?: Term, votedFor: NodeId | null = null): Durable {
  const log = terms.map((term, at) => {
    const data = new TextEncoder().encode(`${at + 1}:${term}`)
    return { index: at + 1, term, type: 'command' as const, timestamp: 0, data }
  })
  return { ...EMPTY_DISK, hardState: { currentTerm: currentTerm ?? terms.at(-1) ?? 0, votedFor }, log }
}

/** Packet matchers, by message type or by link. */
export const ofType =
  (...types: readonly Message['type'][]): Match =>
  ({ message }) =>
    types.includes(message.type)
export const between =
  (from: NodeId, to: NodeId): Match =>
  (packet) =>
    packet.from === from && packet.to === to
export const to =
  (...ids: readonly NodeId[]): Match =>
  (packet) =>
    ids.includes(packet.to)
export const both =
  (...matches: readonly Match[]): Match =>
  (packet) =>
    matches.every((match) => match(packet))
