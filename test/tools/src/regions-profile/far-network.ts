// A network with a round trip and a bandwidth for each pair of members. As with the TCP transport, a connection is two
// ordered streams in each direction that lose nothing while it is open, and control messages never wait for entries.
// It injects no fault on its own.
import { encodedSize, messageLane } from '../../../../dist/codec/message-codec.js'
import type { Message } from '../../../../dist/core/messages.js'
import type { NodeId } from '../../../../dist/core/types.js'
import { copyMessage } from '../../../../dist/testing/world/copy-message.js'
import type { ProcessGate } from '../../../../dist/testing/world/process-gate.js'
import {
  VirtualNetwork,
  type VirtualNetworkOptions,
  VirtualTransport,
} from '../../../../dist/testing/world/virtual-network.js'
import { type RegionSettings, roundTripMs } from './region-settings.js'

/** A message that has reached the other end of its connection. */
export interface Crossing {
  readonly from: NodeId
  readonly to: NodeId
  readonly message: Message
  /** The time since it was sent, in ms. */
  readonly tookMs: number
}

interface Wire {
  readonly ends: readonly [VirtualTransport, VirtualTransport]
  /** For each sender and lane, the time at which its last message has left. */
  readonly busyUntilMs: Map<string, number>
  /** Whether the ends have exchanged hellos, and neither has closed the connection. */
  isOpen: boolean
  /** A message that hasn't left by this time is lost. */
  closedAtMs: number
}

/** How long a stopping TCP transport keeps sending what it has queued, in ms. */
const FLUSH_MS = 500
/** The link between members that have no sites yet. */
const NEAR_LINK = { oneWayMs: 0.5, bytesPerMs: Number.POSITIVE_INFINITY }

export class FarNetwork extends VirtualNetwork {
  /** Where the members are. Set it only once: links may become slower, but a faster one would reorder messages. */
  sites: RegionSettings['sites'] = new Map()
  /** Returns whether a message is dropped silently when it is sent. */
  drops: (sending: Omit<Crossing, 'tookMs'>) => boolean = () => false
  onCrossing: (crossing: Crossing) => void = () => {}
  readonly #options: VirtualNetworkOptions
  readonly #wires = new Set<Wire>()
  readonly #announced = new WeakSet<VirtualTransport>()

  constructor(options: VirtualNetworkOptions) {
    super(options)
    this.#options = options
  }

  override transport(id: NodeId, gate: ProcessGate): VirtualTransport {
    const transport = new VirtualTransport(this, id, gate)
    return Object.assign(transport, { announceStop: () => this.#announceStop(transport) })
  }

  /** Returns whether the node has announced that it stops, and still listens. */
  hasAnnouncedStop(id: NodeId): boolean {
    const transport = this.listenerAt(id)
    return transport !== null && this.#announced.has(transport)
  }

  override send(from: VirtualTransport, to: { id: NodeId; address?: string | undefined }, message: Message): void {
    const { timeline, watch } = this.#options
    watch?.onSend?.(from, to.id, message)
    const target = this.listenerAt(to.id)
    if (target === null) return watch?.onFault?.('nobodyHome')
    const wire = this.#wireOf(from, target) ?? (to.address === undefined ? undefined : this.#dial(from, target))
    if (wire === undefined) return watch?.onFault?.('noConnection')
    if (this.drops({ from: from.id, to: to.id, message })) return watch?.onFault?.('loss')
    const { oneWayMs, bytesPerMs } = this.#linkOf(wire)
    const sentAtMs = timeline.nowMs
    const copy = copyMessage(message)
    const lane = `${from.id} ${messageLane(message)}`
    const leftAtMs = Math.max(sentAtMs, wire.busyUntilMs.get(lane) ?? 0) + encodedSize(message) / bytesPerMs
    wire.busyUntilMs.set(lane, leftAtMs)
    timeline.schedule(leftAtMs + oneWayMs, () => {
      if (leftAtMs > wire.closedAtMs) return watch?.onFault?.('lostTail')
      target.gate.enter('message', () => {
        if (target.local === null || !this.#shakeHands(wire)) return
        watch?.onReceive?.(from, target, copy)
        this.onCrossing({ from: from.id, to: to.id, message: copy, tookMs: timeline.nowMs - sentAtMs })
        target.local?.receive(from.id, copy)
      })
    })
  }

  /** Resets a connection. Both ends see it immediately, and everything in flight is lost. */
  override reset(one: NodeId, other: NodeId): void {
    const from = this.listenerAt(one)
    const target = this.listenerAt(other)
    const wire = from === null || target === null ? undefined : this.#wireOf(from, target)
    if (wire?.isOpen !== true) return
    this.#close(wire, Number.NEGATIVE_INFINITY)
    for (const end of wire.ends) this.#report(end, peerOf(wire, end), 'reset')
  }

  override crash(transport: VirtualTransport): void {
    this.#hangUp(transport, 0)
    super.crash(transport)
  }

  override stop(transport: VirtualTransport): void {
    this.#hangUp(transport, FLUSH_MS)
    super.stop(transport)
  }

  /** Resolves when the farthest peer has confirmed the notice, which takes a round trip. */
  #announceStop(transport: VirtualTransport): Promise<void> {
    this.#announced.add(transport)
    const waitMs = 2 * Math.max(0, ...this.#wiresOf(transport).map((wire) => this.#linkOf(wire).oneWayMs))
    return new Promise((resolve) => {
      this.#options.timeline.after(waitMs, () => transport.gate.enter('message', resolve))
    })
  }

  /** Closes a transport's connections. Each peer sees that after the last message that could still leave. */
  #hangUp(transport: VirtualTransport, flushMs: number): void {
    const { timeline } = this.#options
    for (const wire of this.#wiresOf(transport)) {
      const peer = peerOf(wire, transport)
      const wasOpen = wire.isOpen
      const queuedUntilMs = ['control', 'bulk'].map((lane) => wire.busyUntilMs.get(`${transport.id} ${lane}`) ?? 0)
      const closedAtMs = Math.min(timeline.nowMs + flushMs, Math.max(timeline.nowMs, ...queuedUntilMs))
      this.#close(wire, wasOpen ? closedAtMs : Number.NEGATIVE_INFINITY)
      if (!wasOpen) continue
      timeline.schedule(closedAtMs + this.#linkOf(wire).oneWayMs, () => this.#report(peer, transport, 'reset'))
    }
  }

  #dial(from: VirtualTransport, target: VirtualTransport): Wire {
    const wire: Wire = { ends: [from, target], busyUntilMs: new Map(), isOpen: false, closedAtMs: Infinity }
    this.#wires.add(wire)
    return wire
  }

  /** Exchanges hellos when the first message of a connection arrives. Returns whether both ends have accepted. */
  #shakeHands(wire: Wire): boolean {
    if (wire.isOpen || !this.#wires.has(wire)) return true
    if (!wire.ends.every((end) => this.#accepts(end, peerOf(wire, end)))) {
      this.#close(wire, Number.NEGATIVE_INFINITY)
      return false
    }
    wire.isOpen = true
    for (const end of wire.ends) end.connections.set(peerOf(wire, end), wire)
    for (const end of wire.ends) this.#report(end, peerOf(wire, end), 'up')
    return true
  }

  #accepts(by: VirtualTransport, other: VirtualTransport): boolean {
    try {
      return other.local !== null && by.local?.accept(other.local.hello.slice()) === other.id
    } catch (error) {
      this.#options.watch?.onHello?.(by, other, error)
      return false
    }
  }

  #close(wire: Wire, closedAtMs: number): void {
    wire.isOpen = false
    wire.closedAtMs = closedAtMs
    this.#wires.delete(wire)
    for (const end of wire.ends) end.connections.delete(peerOf(wire, end))
  }

  #report(end: VirtualTransport, peer: VirtualTransport, status: 'up' | 'reset'): void {
    end.gate.enter('message', () => {
      if (end.local === null) return
      this.#options.watch?.onPeerStatus?.(end, peer.id, status)
      end.reportPeerStatus(peer.id, status)
    })
  }

  #wiresOf(transport: VirtualTransport): readonly Wire[] {
    return [...this.#wires].filter(({ ends }) => ends.includes(transport))
  }

  #wireOf(from: VirtualTransport, target: VirtualTransport): Wire | undefined {
    return this.#wiresOf(from).find(({ ends }) => ends.includes(target))
  }

  #linkOf({ ends }: Wire): typeof NEAR_LINK {
    const [one, other] = ends.map(({ id }) => this.sites.get(id))
    if (one === undefined || other === undefined) return NEAR_LINK
    return { oneWayMs: roundTripMs(one, other) / 2, bytesPerMs: Math.min(one.bytesPerMs, other.bytesPerMs) }
  }
}

function peerOf({ ends: [one, other] }: Wire, end: VirtualTransport): VirtualTransport {
  return end === one ? other : one
}
