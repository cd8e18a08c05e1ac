// The simulated network. Each directed link loses, duplicates, delays and reorders messages. Links can be cut in one
// direction or between groups, and connections can be reset, which drops some in-flight messages. Messages are never
// altered or fabricated.
import type { Message } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { Transport, TransportLocal } from '../../interfaces/transport.js'
import { refusalHintOf } from '../../base/values.js'
import type { TcpPlatform } from '../../transports/tcp/platform.js'
import { copyMessage } from './copy-message.js'
import { type AddressFault, HEALTHY_LINKS, type LinkFaults } from './link-faults.js'
import { MtuLimits } from './mtu-limits.js'
import type { ProcessGate } from './process-gate.js'
import type { SimulationRandom } from '../base/prng.js'
import { BandwidthLimits } from './bandwidth-limits.js'
import type { Timeline } from './timeline.js'

/** Response types. A node must not mistake a late response for the response to a different request. */
const RESPONSE_TYPES: readonly Message['type'][] = ['requestVoteResponse', 'appendEntriesResponse', 'proposeResponse']

/** Maximum number of in-flight messages. Further ones are dropped, as by a full queue. */
const MAX_IN_FLIGHT = 100_000

/** Maximum message size of a simulated link, in bytes. Links don't enforce it, but the node must respect it. */
const MAX_MESSAGE_BYTES = 16 * 1024 * 1024

export interface VirtualNetworkOptions {
  readonly timeline: Timeline
  readonly random: SimulationRandom
  /**
   * Transfers a message from one process to another, so that the two never share an object.
   * @defaultValue a function that copies the message
   */
  readonly carry?: ((message: Message) => Message) | undefined
  /** Listener that is notified before each network event. */
  readonly watch?: NetworkListener | undefined
}

export interface NetworkListener {
  onSend?(from: VirtualTransport, to: NodeId, message: Message): void
  /** Returns whether to drop a message that is about to be delivered. */
  loses?(from: NodeId, to: NodeId, message: Message): boolean
  onReceive?(from: VirtualTransport, to: VirtualTransport, message: Message): void
  onPeerStatus?(at: VirtualTransport, peer: NodeId, status: 'up' | 'closed' | 'reset'): void
  /**
   * Called when `by` has processed the hello of `other`. `error` is the reason for a rejection, or null if it was
   * accepted.
   */
  onHello?(by: VirtualTransport, other: VirtualTransport, error: unknown): void
  onFault?(name: string): void
}

/** An in-flight message. */
interface Packet {
  readonly from: VirtualTransport
  readonly to: NodeId
  readonly message: Message
  /**
   * The connection that the message was sent on, or null if none was open. The message may outlive both the connection
   * and the sender.
   */
  readonly connection: Connection | null
}

/** A connection whose ends have exchanged hellos. */
interface Connection {
  readonly ends: readonly [VirtualTransport, VirtualTransport]
  isOpen: boolean
}

/** All links between the processes of a simulation. */
export class VirtualNetwork {
  readonly lines: BandwidthLimits
  readonly #options: VirtualNetworkOptions
  readonly #carry: (message: Message) => Message
  readonly #current = new Map<NodeId, VirtualTransport>()
  readonly #cuts = new Set<string>()
  readonly #lastArrivalMs = new Map<string, number>()
  /** The time at which each clogged link reopens. Messages sent before then arrive together at that time. */
  readonly #clogs = new Map<string, number>()
  /** Active address faults and their expiry times. */
  readonly #addressFaults = new Map<NodeId, { readonly trouble: AddressFault; readonly untilMs: number }>()
  readonly narrowPorts: MtuLimits = new MtuLimits()
  /** Delay after which a peer detects that a machine has lost power, as with TCP keepalive probes. Null for never. */
  keepAliveMs: number | null = null
  #links: LinkFaults = HEALTHY_LINKS
  #inFlight = 0
  #lastStragglerAtMs = 0

  constructor(options: VirtualNetworkOptions) {
    this.lines = new BandwidthLimits(options.timeline)
    this.#options = options
    this.#carry = options.carry ?? copyMessage
  }

  /** Returns the simulated `address` of a member. */
  static addressOf(id: NodeId): string {
    return `${id}.simulated:7000`
  }

  /**
   * Creates the transport for a node that is starting. `_platform` is ignored here; subclasses that run the built-in
   * TCP transport use it to wrap that transport's platform layer.
   */
  transport(id: NodeId, gate: ProcessGate, _platform?: (right: TcpPlatform) => TcpPlatform): VirtualTransport {
    return new VirtualTransport(this, id, gate)
  }

  setLinks(links: LinkFaults): void {
    this.#links = links
  }

  /**
   * Partitions the network so that only nodes in the same group can reach each other. A node in no group is isolated.
   */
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

  /** Drops all further messages from one node to the other. In-flight messages still arrive. */
  cut(from: NodeId, to: NodeId): void {
    this.#cuts.add(linkOf(from, to))
  }

  /** Holds messages from one node to the other for `forMs`, and then delivers them all. */
  clog(from: NodeId, to: NodeId, forMs: number): void {
    this.#clogs.set(linkOf(from, to), this.#options.timeline.nowMs + forMs)
  }

  /** Makes new connections to the node fail for `forMs`. Open connections are unaffected. */
  setAddressFault(node: NodeId, trouble: AddressFault, forMs: number): void {
    this.#addressFaults.set(node, { trouble, untilMs: this.#options.timeline.nowMs + forMs })
  }

  /** Returns the active fault of the node's address, or null. */
  troubleAt(node: NodeId): AddressFault | null {
    const astray = this.#addressFaults.get(node)
    return astray !== undefined && astray.untilMs > this.#options.timeline.nowMs ? astray.trouble : null
  }

  /** Returns the earliest time at which data can leave on this link: now, or when its `clog` fault ends. */
  opensAtMs(from: NodeId, to: NodeId): number {
    return Math.max(this.#options.timeline.nowMs, this.#clogs.get(linkOf(from, to)) ?? 0)
  }

  /** Returns whether the two nodes have an open connection with a completed handshake. */
  areConnected(one: NodeId, other: NodeId): boolean {
    const from = this.#current.get(one)
    return from !== undefined && this.#isConnected(from, other)
  }

  /**
   * Clears all link cuts, partitions, `clog` faults, size and bandwidth limits, and address faults. Messages that a
   * `clog` has already delayed keep their arrival time.
   */
  heal(): void {
    this.narrowPorts.clear()
    this.#cuts.clear()
    this.#clogs.clear()
    this.#addressFaults.clear()
    this.lines.heal()
  }

  /**
   * The time by which all delayed messages will have arrived, including those that block later messages on an ordered
   * link. Until that time, delays injected before `heal` was called still affect the nodes.
   */
  get clearAtMs(): number {
    return Math.max(this.#options.timeline.nowMs, this.#lastStragglerAtMs, ...this.#lastArrivalMs.values())
  }

  isCut(from: NodeId, to: NodeId, sent: Message | number = 0): boolean {
    return this.#cuts.has(linkOf(from, to)) || this.narrowPorts.blocks(from, to, sent)
  }

  /** Resets a connection. Both ends see a RST, and half of the in-flight messages between them are lost. */
  reset(one: NodeId, other: NodeId): void {
    const a = this.#current.get(one)
    const b = this.#current.get(other)
    if (a === undefined || b === undefined || !a.connections.has(b)) return
    this.#fault('reset')
    this.#disconnect(a, b, { tells: [a, b] })
  }

  /**
   * Handles a process crash. Peers that the machine can still reach see a RST, and half of its in-flight messages are
   * lost.
   */
  crash(transport: VirtualTransport): void {
    const isPowerLoss = this.#options.random.chance(0.3)
    for (const peer of [...transport.connections.keys()]) {
      this.#disconnect(transport, peer, { tells: isPowerLoss ? [] : [peer] })
      if (!isPowerLoss || this.keepAliveMs === null) continue
      this.#options.timeline.after(this.keepAliveMs, () => {
        if (!this.#isConnected(peer, transport.id)) this.#notifyLater(peer, transport.id, 'reset')
      })
    }
    this.#leave(transport)
  }

  /** Returns the transport currently listening at the node's address. */
  listenerAt(id: NodeId): VirtualTransport | null {
    return this.#current.get(id) ?? null
  }

  /**
   * @internal Returns the id of the node that `from` would reach at this address, or null if none listens there.
   * @throws if that node can't be reached, or either of the two nodes rejects the other's handshake
   */
  reachedAt(from: VirtualTransport, address: string): NodeId | null {
    const target = [...this.#current.values()].find(({ id }) => VirtualNetwork.addressOf(id) === address)
    if (target === undefined || from.local === null || target.local === null) return null
    const isCut = this.isCut(from.id, target.id) || this.isCut(target.id, from.id)
    if (isCut || target.gate.isPaused || this.troubleAt(target.id) !== null) {
      throw new RaftError('RAFT_TIMEOUT', 'nobody answers there')
    }
    if (this.#accepts(target, from) && this.#accepts(from, target)) return target.id
    throw new RaftError('RAFT_IDENTITY', 'one of the two nodes refuses the other (RAFT_IDENTITY)')
  }

  /** @internal Registers a transport as listening. */
  join(transport: VirtualTransport): void {
    this.#current.set(transport.id, transport)
  }

  /** @internal Handles a graceful stop of a transport. Its peers see a FIN. */
  stop(transport: VirtualTransport): void {
    for (const peer of [...transport.connections.keys()]) this.#disconnect(transport, peer, { tells: [peer] })
    this.#leave(transport)
  }

  /** @internal Sends a message over the simulated link, which may lose, duplicate or delay it. */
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
    const isAnswer = RESPONSE_TYPES.includes(message.type)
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
      const lateMs = drawn + random.between(0, straggleMs)
      this.#lastStragglerAtMs = Math.max(this.#lastStragglerAtMs, lateMs)
      return lateMs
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

  /** Opens a connection on demand for a message. Both ends check each other's hello first. */
  #connect(from: VirtualTransport, target: VirtualTransport): boolean {
    if (from.connections.has(target)) return true
    if (this.troubleAt(target.id) !== null) {
      this.#fault('badAddress')
      return false
    }
    // No connection can be opened if either process is stopped, or if the sender is dead or paused and can't complete
    // the handshake.
    if (from.local === null || target.local === null || from.gate.isDead || from.gate.isPaused) return false
    if (!this.#accepts(target, from) || !this.#accepts(from, target)) return false
    const connection: Connection = { ends: [from, target], isOpen: true }
    from.connections.set(target, connection)
    target.connections.set(from, connection)
    this.#notifyLater(from, target.id, 'up')
    this.#options.watch?.onPeerStatus?.(target, from.id, 'up')
    target.reportPeerStatus(from.id, 'up')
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
      const hint = refusalHintOf(error)
      if (hint !== null) other.local?.receiveRefusalHint?.(hint, VirtualNetwork.addressOf(by.id))
      return false
    }
  }

  #disconnect(one: VirtualTransport, other: VirtualTransport, { tells }: { tells: readonly VirtualTransport[] }): void {
    const connection = one.connections.get(other)
    if (connection !== undefined) connection.isOpen = false
    one.connections.delete(other)
    other.connections.delete(one)
    for (const end of tells) this.#notifyLater(end, end === one ? other.id : one.id, 'reset')
  }

  #notifyLater(end: VirtualTransport, peer: NodeId, status: 'up' | 'reset'): void {
    const { timeline, random, watch } = this.#options
    const delayMs = status === 'up' ? 0 : random.between(...this.#links.latencyMs)
    timeline.after(delayMs, () => {
      end.gate.enter('message', () => {
        if (end.local === null) return
        watch?.onPeerStatus?.(end, peer, status)
        end.reportPeerStatus(peer, status)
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

/** A simulated process's Transport on the virtual network. A new one is created each time the process starts. */
export class VirtualTransport implements Transport {
  readonly maxMessageBytes: number = MAX_MESSAGE_BYTES
  readonly id: NodeId
  readonly gate: ProcessGate
  /** Established connections, at most one per node. */
  readonly connections: Map<VirtualTransport, Connection> = new Map()
  /** The peers that were reported to the node as connected. */
  readonly reached: Set<NodeId> = new Set()
  readonly #network: VirtualNetwork
  #local: TransportLocal | null = null

  constructor(network: VirtualNetwork, id: NodeId, gate: ProcessGate) {
    this.#network = network
    this.id = id
    this.gate = gate
  }

  /** The object that the node passed to `start`; null before `start` and after `stop`. */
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

  /** @internal Tells this transport's node that a peer has connected or disconnected. */
  reportPeerStatus(peer: NodeId, status: 'up' | 'closed' | 'reset'): void {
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
