// Messages in flight: how long each takes, and which links are cut or slow. A link preserves the order of its messages, like a TCP
// connection.
import type { Message, NodeId } from 'helios-raft/core'

/** The range of normal latencies, ms. */
const LATENCY_MS: readonly [number, number] = [12, 18]

/** A message from when it is sent until it arrives or is lost. */
export interface Flight {
  readonly from: NodeId
  readonly to: NodeId
  readonly message: Message
  readonly sentAt: number
  /** Time at which the message arrives or is lost; Infinity if unknown. */
  endsAt: number
  isLost: boolean
}

export interface Packet {
  readonly flight: Flight
  readonly message: Message
}

export class Network {
  /** Packets in flight, sorted by arrival time. */
  readonly packets: Packet[] = []
  readonly #random: () => number
  readonly #onLost: (flight: Flight) => void
  readonly #cuts = new Set<string>()
  readonly #slow = new Map<string, number>()
  readonly #lastArrival = new Map<string, number>()

  /** @param onLost - called for a message that is lost while in flight */
  constructor(random: () => number, onLost: (flight: Flight) => void) {
    this.#random = random
    this.#onLost = onLost
  }

  /** Sends a message and returns its flight. A message on a cut link is lost halfway. */
  send(now: number, from: NodeId, to: NodeId, message: Message): Flight {
    const link = linkOf(from, to)
    const [min, max] = LATENCY_MS
    const latencyMs = (this.#slow.get(link) ?? min) + this.#random() * (max - min)
    const endsAt = Math.max(now + latencyMs, this.#lastArrival.get(link) ?? 0)
    if (this.#cuts.has(link)) return { from, to, message, sentAt: now, endsAt: now + latencyMs / 2, isLost: true }
    const flight = { from, to, message, sentAt: now, endsAt, isLost: false }
    this.#lastArrival.set(link, endsAt)
    const at = this.packets.findIndex((packet) => packet.flight.endsAt > endsAt)
    this.packets.splice(at < 0 ? this.packets.length : at, 0, { flight, message })
    return flight
  }

  /** Cuts one direction. Messages in flight on it are lost. */
  cut(now: number, from: NodeId, to: NodeId): void {
    this.#cuts.add(linkOf(from, to))
    this.lose(now, (flight) => flight.from === from && flight.to === to)
  }

  clearCuts(): void {
    this.#cuts.clear()
  }

  heal(): void {
    this.clearCuts()
    this.#slow.clear()
  }

  slow(from: NodeId, to: NodeId, latencyMs: number): void {
    this.#slow.set(linkOf(from, to), latencyMs)
  }

  lose(now: number, isLost: (flight: Flight) => boolean): void {
    for (const packet of this.packets.filter(({ flight }) => isLost(flight))) {
      this.packets.splice(this.packets.indexOf(packet), 1)
      packet.flight.endsAt = now
      packet.flight.isLost = true
      this.#onLost(packet.flight)
    }
  }
}

const linkOf = (from: NodeId, to: NodeId): string => `${from} ${to}`
