// Simulates machines with limited bandwidth in each direction. Entries and snapshots queue behind each other. Control
// messages use a separate connection and are not delayed, because router queueing is not simulated.
import { encodedSize, messageLane } from '../../codec/message-codec.js'
import type { Message } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import type { Timeline } from './timeline.js'

export class BandwidthLimits {
  readonly #timeline: Timeline
  readonly #lines = new Map<NodeId, { readonly kbitPerSecond: number; readonly untilMs: number }>()
  /** For each directed link, the time at which its last message finishes transmitting. */
  readonly #busyUntilMs = new Map<string, number>()

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  slowDown(node: NodeId, { kbitPerSecond, forMs }: { readonly kbitPerSecond: number; readonly forMs: number }): void {
    this.#lines.set(node, { kbitPerSecond, untilMs: this.#timeline.nowMs + forMs })
  }

  /** Removes all bandwidth limits. Messages already in flight keep their arrival time. */
  heal(): void {
    this.#lines.clear()
    this.#busyUntilMs.clear()
  }

  /** Returns the current transmission time per byte between two nodes, in ms; 0 unless one of them is limited. */
  msPerByte(one: NodeId, other: NodeId): number {
    return this.#lines.size === 0 ? 0 : 8 / Math.min(this.#rateOf(one), this.#rateOf(other))
  }

  /** Queues a message on the link, and returns the extra delay in ms. */
  carry(from: NodeId, to: NodeId, message: Message): number {
    if (this.msPerByte(from, to) === 0 || messageLane(message) === 'control') return 0
    return this.transmit(from, to, encodedSize(message)) - this.#timeline.nowMs
  }

  /** Queues bytes on the link, and returns the time at which they finish transmitting. */
  transmit(from: NodeId, to: NodeId, sizeBytes: number): number {
    const link = `${from}>${to}`
    const startMs = Math.max(this.#timeline.nowMs, this.#busyUntilMs.get(link) ?? 0)
    const endMs = startMs + sizeBytes * this.msPerByte(from, to)
    this.#busyUntilMs.set(link, endMs)
    return endMs
  }

  #rateOf(node: NodeId): number {
    const line = this.#lines.get(node)
    return line !== undefined && line.untilMs > this.#timeline.nowMs ? line.kbitPerSecond : Number.POSITIVE_INFINITY
  }
}
