// The network of a simulation. Each directed link loses, duplicates, delays and reorders messages. Links can be cut one way
// or between groups, and connections can be reset, which loses part of what is under way. No message is altered or invented.
import type { Message } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import type { Transport, TransportLocal } from '../../interfaces/transport.js'
import type { TcpPlatform } from '../../transports/tcp/platform.js'
import { copyMessage } from './copy-message.js'
import { type AddressTrouble, CALM_LINKS, type LinkFaults } from './link-faults.js'
import { NarrowPorts } from './narrow-ports.js'
import type { ProcessGate } from './process-gate.js'
import type { SimulationRandom } from '../base/prng.js'
import { SlowLines } from './slow-lines.js'
import type { Timeline } from './timeline.js'

/** Answers. A node must not mistake a late one for the answer to something else. */
const ANSWERS: readonly Message['type'][] = ['requestVoteResponse', 'appendEntriesResponse', 'proposeResponse']

/** Maximum number of messages under way at once. Further ones are lost, as in a full queue. */
const MAX_IN_FLIGHT = 100_000

/** Largest message that a simulated link takes, bytes. Links don't measure, but the node must respect it. */
const MAX_MESSAGE_BYTES = 16 * 1024 * 1024

export interface VirtualNetworkOptions {
  readonly timeline: Timeline
  readonly random: SimulationRandom
  /** How a message crosses from one process to another: by value, never by reference. @defaultValue a copy */
  readonly carry?: ((message: Message) => Message) | undefined
  /** Notified of everything before it happens. */
  readonly watch?: NetworkWatch | undefined
}

export interface NetworkWatch {
  onSend?(from: VirtualTransport, to: NodeId, message: Message): void
  /** Whether a message that is about to arrive is lost after all. */
  loses?(from: NodeId, to: NodeId, message: Message): boolean
  onReceive?(from: VirtualTransport, to: VirtualTransport, message: Message): void
  onPeerStatus?(at: VirtualTransport, peer: NodeId, status: 'up' | 'closed' | 'reset'): void
  /** `by` heard the hello of `other`, and refused it with `error`, which is null if it accepted. */
  onHello?(by: VirtualTransport, other: VirtualTransport, error: unknown): void
  onFault?(name: string): void
}

/** A message under way. */
interface Packet {
  readonly from: VirtualTransport
  readonly to: NodeId
  readonly message: Message
  /** The connection that it was sent on, or null if none was open. It may arrive after the connection, and the sender, are gone. */
  readonly connection: Connection | null
}

/** Both ends said hello to each other. */
interface Connection {
  readonly ends: readonly [VirtualTransport, VirtualTransport]
  isOpen: boolean
}

/** All links between the processes of a simulation. */
export class VirtualNetwork {
  readonly lines: SlowLines
  readonly #options: VirtualNetworkOptions
  readonly #carry: (message: Message) => Message
  readonly #current = new Map<NodeId, VirtualTransport>()
  readonly #cuts = new Set<string>()
  readonly #lastArrivalMs = new Map<string, number>()
  /** For each clogged link, when it opens again. Messages sent until then arrive together at that moment. */
  readonly #clogs = new Map<string, number>()
  /** Addresses that lead astray, and until when. */
  readonly #astray = new Map<NodeId, { readonly trouble: AddressTrouble; readonly untilMs: number }>()
  readonly narrowPorts: NarrowPorts = new NarrowPorts()
  /** After this time a peer learns that a machine has lost its power, as by the probes of TCP. Null for never. */
  keepAliveMs: number | null = null
  #links: LinkFaults = CALM_LINKS
  #inFlight = 0

  constructor(options: VirtualNetworkOptions) {
    this.lines = new SlowLines(options.timeline)
    this.#options = options
    this.#carry = options.carry ?? copyMessage
  }

  /** The `address` of a member in a simulation, where peers find the node. */
  static addressOf(id: NodeId): string {
    return `${id}.simulated:7000`
  }

  /**
   * The transport of a new incarnation of that node. `platform`: wraps the platform under a shipped transport, if there
   * is one.
   */
  transport(id: NodeId, gate: ProcessGate, _platform?: (right: TcpPlatform) => TcpPlatform): VirtualTransport {
    return new VirtualTransport(this, id, gate)
  }

  setLinks(links: LinkFaults): void {
    this.#links = links
  }

  /** Only nodes of the same group reach each other; a node in no group reaches nobody. */
  partition(groups: readonly (readonly NodeId[])[]): void {
    const groupOf = new Map<NodeId, number>()
    groups.forEach((group, at) => {
      for (const id of group) groupOf.set(id, at)
    })
    const ids = [...new Set([...groupOf.keys(), ...this.#current.keys()])]
    for (const from of ids) {
      for (const to of ids) {
        if (from !== to && (!groupOf.has(from) || groupOf.get(from) !== groupOf.get(to))) this.cut(from, to)
      }
    }
  }

  /** Messages from one node to the other are lost from now on. Those under way still arrive. */
  cut(from: NodeId, to: NodeId): void {
    this.#cuts.add(linkOf(from, to))
  }

  /** Messages from one node to the other wait, and all arrive when the time is over. */
  clog(from: NodeId, to: NodeId, forMs: number): void {
    this.#clogs.set(linkOf(from, to), this.#options.timeline.nowMs + forMs)
  }

  /** New connections to the node fail for a while. Open ones stay open. */
  misleadTo(node: NodeId, trouble: AddressTrouble, forMs: number): void {
    this.#astray.set(node, { trouble, untilMs: this.#options.timeline.nowMs + forMs })
  }

  /** What is wrong with the address of the node now; null for nothing. */
  troubleAt(node: NodeId): AddressTrouble | null {
    const astray = this.#astray.get(node)
    return astray !== undefined && astray.untilMs > this.#options.timeline.nowMs ? astray.trouble : null
  }

  /** When what is sent now from one node to the other can travel: now, unless the link is clogged. */
  opensAtMs(from: NodeId, to: NodeId): number {
    return Math.max(this.#options.timeline.nowMs, this.#clogs.get(linkOf(from, to)) ?? 0)
  }

  /** Whether both ends have said hello to each other, and neither has ended the connection. */
  areConnected(one: NodeId, other: NodeId): boolean {
    const from = this.#current.get(one)
    return from !== undefined && this.#isConnected(from, other)
  }

  /** Ends all cuts and partitions, and all address faults. Clogged links stay clogged until their time is over. */
  heal(): void {
    this.narrowPorts.clear()
    this.#cuts.clear()
    this.#clogs.clear()
    this.#astray.clear()
    this.lines.heal()
  }

  /** For each link that keeps its order, when the last message on it arrives. Later messages must not overtake it. */
  get clearAtMs(): number {
    return Math.max(this.#options.timeline.nowMs, ...this.#lastArrivalMs.values())
  }

  isCut(from: NodeId, to: NodeId, sent: Message | number = 0): boolean {
    return this.#cuts.has(linkOf(from, to)) || this.narrowPorts.blocks(from, to, sent)
  }

  /** Both ends see a RST, and half of the messages under way between them are lost. */
  reset(one: NodeId, other: NodeId): void {
    const [a, b] = [this.#current.get(one), this.#current.get(other)]
    if (a === undefined || b === undefined || !a.connections.has(b)) return
    this.#fault('reset')
    this.#disconnect(a, b, { tells: [a, b] })
  }

  /** Its process died. Peers that its machine can still reach see a RST. Half of its last messages are lost. */
  crash(transport: VirtualTransport): void {
    const isPowerLoss = this.#options.random.chance(0.3)
    for (const peer of [...transport.connections.keys()]) {
      this.#disconnect(transport, peer, { tells: isPowerLoss ? [] : [peer] })
      if (!isPowerLoss || this.keepAliveMs === null) continue
      this.#options.timeline.after(this.keepAliveMs, () => {
        if (!this.#isConnected(peer, transport.id)) this.#tell(peer, transport.id, 'reset')
      })
    }
    this.#leave(transport)
  }

  /** The transport that listens at that node's address now. */
  listenerAt(id: NodeId): VirtualTransport | null {
    return this.#current.get(id) ?? null
  }

  /** @internal Who answers `from` at that address now; null for nobody. @throws if one of the two refuses the other */
  reachedAt(from: VirtualTransport, address: string): NodeId | null {
    const target = [...this.#current.values()].find(({ id }) => VirtualNetwork.addressOf(id) === address)
    if (target === undefined || from.local === null || target.local === null) return null
    const isCut = this.isCut(from.id, target.id) || this.isCut(target.id, from.id)
    if (isCut || target.gate.isPaused || this.troubleAt(target.id) !== null) return null
    if (this.#accepts(target, from) && this.#accepts(from, target)) return target.id
    throw new Error('one of the two nodes refuses the other (RAFT_IDENTITY)')
  }

  /** @internal A transport listens from now on. */
  join(transport: VirtualTransport): void {
    this.#current.set(transport.id, transport)
  }

  /** @internal A transport ended by itself: its peers see a FIN. */
  stop(transport: VirtualTransport): void {
    for (const peer of [...transport.connections.keys()]) this.#disconnect(transport, peer, { tells: [peer] })
    this.#leave(transport)
  }

  /** @internal */
  send(from: VirtualTransport, to: { id: NodeId; address?: string | undefined }, message: Message): void {
    const { random, watch } = this.#options
    watch?.onSend?.(from, to.id, message)
    if (to.address === undefined && !this.#isConnected(from, to.id)) return this.#fault('noConnection')
    if (to.address !== undefined && to.address !== VirtualNetwork.addressOf(to.id)) return this.#fault('wrongAddress')
    if (this.isCut(from.id, to.id, message)) return this.#fault('cut')
    const { lossRatio, bulkLossRatio } = this.#links
    if (random.chance(lossRatio)) return this.#fault('loss')
    const isBulk = message.type === 'appendEntries' && message.entries.length > 0
    if (isBulk && random.chance(bulkLossRatio)) return this.#fault('bulkLoss')
    this.#launch(from, to.id, this.#carry(message), false)
    if (random.chance(this.#links.duplicateRatio)) {
      this.#fault('duplicate')
      this.#launch(from, to.id, this.#carry(message), true)
    }
  }

  #launch(from: VirtualTransport, to: NodeId, message: Message, isCopy: boolean): void {
    if (this.#inFlight >= MAX_IN_FLIGHT) return this.#fault('overflow')
    this.#inFlight += 1
    const current = this.#current.get(to)
    const connection = current === undefined ? null : (from.connections.get(current) ?? null)
    const isAnswer = ANSWERS.includes(message.type)
    const arrivalMs = this.#arrivalMs(linkOf(from.id, to), { isCopy, isAnswer })
    this.#options.timeline.schedule(arrivalMs + this.lines.carry(from.id, to, message), () => {
      this.#inFlight -= 1
      this.#arrive({ from, to, message, connection })
    })
  }

  #arrivalMs(link: string, { isCopy, isAnswer }: { readonly isCopy: boolean; readonly isAnswer: boolean }): number {
    const { timeline, random } = this.#options
    const { latencyMs, keepsOrder, straggleRatio, answerStraggleRatio = 0, straggleMs } = this.#links
    const clearsAtMs = this.#clogs.get(link) ?? 0
    if (clearsAtMs > timeline.nowMs) this.#fault('clog')
    const drawn = Math.max(timeline.nowMs, clearsAtMs) + random.between(...latencyMs)
    if (random.chance(isAnswer ? Math.max(straggleRatio, answerStraggleRatio) : straggleRatio)) {
      this.#fault('straggle')
      return drawn + random.between(0, straggleMs)
    }
    if (!keepsOrder || isCopy) return drawn
    const arrival = Math.max(drawn, this.#lastArrivalMs.get(link) ?? 0)
    this.#lastArrivalMs.set(link, arrival)
    return arrival
  }

  #arrive({ from, to, message, connection }: Packet): void {
    const { random, watch } = this.#options
    const target = this.#current.get(to)
    if (target === undefined) return this.#fault('nobodyHome')
    if (connection?.isOpen === false && random.chance(0.5)) return this.#fault('lostTail')
    if (random.chance(this.#links.damageRatio ?? 0)) return this.#dropDamaged(from, target)
    const isOnConnection = connection?.ends.includes(target) ?? false
    target.gate.enter('message', () => {
      if (target.local === null || !(isOnConnection || this.#connect(from, target))) return
      if (watch?.loses?.(from.id, to, message) === true) return
      watch?.onReceive?.(from, target, message)
      target.local.receive(from.id, message)
    })
  }

  #dropDamaged(from: VirtualTransport, target: VirtualTransport): void {
    this.#fault('damagedFrame')
    if (from.connections.has(target)) this.#disconnect(from, target, { tells: [from] })
  }

  /** A message opens the connection that it travels on: both ends check each other's hello first. */
  #connect(from: VirtualTransport, target: VirtualTransport): boolean {
    if (from.connections.has(target)) return true
    if (this.troubleAt(target.id) !== null) {
      this.#fault('badAddress')
      return false
    }
    // A process that is dead or paused answers no hello.
    if (from.local === null || target.local === null || from.gate.isDead || from.gate.isPaused) return false
    if (!this.#accepts(target, from) || !this.#accepts(from, target)) return false
    const connection: Connection = { ends: [from, target], isOpen: true }
    from.connections.set(target, connection)
    target.connections.set(from, connection)
    this.#tell(from, target.id, 'up')
    this.#options.watch?.onPeerStatus?.(target, from.id, 'up')
    target.tell(from.id, 'up')
    return true
  }

  #accepts(by: VirtualTransport, other: VirtualTransport): boolean {
    const hello = other.local?.hello.slice()
    const { watch } = this.#options
    try {
      const isKnown = hello !== undefined && by.local?.accept(hello) === other.id
      watch?.onHello?.(by, other, isKnown ? null : new RangeError(`took ${other.id} for somebody else`))
      return isKnown
    } catch (error) {
      watch?.onHello?.(by, other, error)
      return false
    }
  }

  #disconnect(one: VirtualTransport, other: VirtualTransport, { tells }: { tells: readonly VirtualTransport[] }): void {
    const connection = one.connections.get(other)
    if (connection !== undefined) connection.isOpen = false
    one.connections.delete(other)
    other.connections.delete(one)
    for (const end of tells) this.#tell(end, end === one ? other.id : one.id, 'reset')
  }

  #tell(end: VirtualTransport, peer: NodeId, status: 'up' | 'reset'): void {
    const { timeline, random, watch } = this.#options
    const delayMs = status === 'up' ? 0 : random.between(...this.#links.latencyMs)
    timeline.after(delayMs, () => {
      end.gate.enter('message', () => {
        if (end.local === null) return
        watch?.onPeerStatus?.(end, peer, status)
        end.tell(peer, status)
      })
    })
  }

  #isConnected(from: VirtualTransport, to: NodeId): boolean {
    const target = this.#current.get(to)
    return target !== undefined && from.connections.has(target)
  }

  #leave(transport: VirtualTransport): void {
    if (this.#current.get(transport.id) === transport) this.#current.delete(transport.id)
  }

  #fault(name: string): void {
    this.#options.watch?.onFault?.(name)
  }
}

/** The transport of one incarnation of a process. */
export class VirtualTransport implements Transport {
  readonly maxMessageBytes: number = MAX_MESSAGE_BYTES
  readonly id: NodeId
  readonly gate: ProcessGate
  /** Connections whose ends both said hello, at most one for each node. */
  readonly connections: Map<VirtualTransport, Connection> = new Map()
  /** Peers with a live connection, as the node was told. */
  readonly reached: Set<NodeId> = new Set()
  readonly #network: VirtualNetwork
  #local: TransportLocal | null = null

  constructor(network: VirtualNetwork, id: NodeId, gate: ProcessGate) {
    this.#network = network
    this.id = id
    this.gate = gate
  }

  /** What the node passed to `start`; null before that and after `stop`. */
  get local(): TransportLocal | null {
    return this.gate.isDead ? null : this.#local
  }

  start(local: TransportLocal): Promise<void> {
    this.#local = local
    this.#network.join(this)
    return Promise.resolve()
  }

  send(to: { readonly id: NodeId; readonly address?: string | undefined }, message: Message): void {
    this.gate.effect()
    if (this.local !== null) this.#network.send(this, to, message)
  }

  /** @internal */
  tell(peer: NodeId, status: 'up' | 'closed' | 'reset'): void {
    if (status === 'up') this.reached.add(peer)
    else this.reached.delete(peer)
    this.#local?.peerStatus(peer, status)
  }

  async whoIsAt(address: string): Promise<NodeId> {
    const id = this.#network.reachedAt(this, address)
    if (id === null) throw new Error('nobody answers there')
    return id
  }

  stop(): Promise<void> {
    if (this.local !== null) this.#network.stop(this)
    this.#local = null
    return Promise.resolve()
  }
}

function linkOf(from: NodeId, to: NodeId): string {
  return `${from}>${to}`
}
