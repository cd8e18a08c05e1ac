// Machines whose line carries only so many bits per second, in each direction. Entries and snapshots wait for each
// other on it. Control messages have a connection of their own and pass: the queue of a router, which would delay them
// too, is not simulated.
import { encodedSize, messageLane } from '../../codec/message-codec.js'
import type { Message } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import type { Timeline } from './timeline.js'

export class SlowLines {
  readonly #timeline: Timeline
  readonly #lines = new Map<NodeId, { readonly kbitPerSecond: number; readonly untilMs: number }>()
  /** For each directed link, when its last message has left. */
  readonly #busyUntilMs = new Map<string, number>()

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  slowDown(node: NodeId, { kbitPerSecond, forMs }: { readonly kbitPerSecond: number; readonly forMs: number }): void {
    this.#lines.set(node, { kbitPerSecond, untilMs: this.#timeline.nowMs + forMs })
  }

  /** Messages in flight keep their speed. */
  heal(): void {
    this.#lines.clear()
    this.#busyUntilMs.clear()
  }

  /** How long one byte between the two takes now, in ms; 0 unless one of them has a slow line. */
  msPerByte(one: NodeId, other: NodeId): number {
    return this.#lines.size === 0 ? 0 : 8 / Math.min(this.#rateOf(one), this.#rateOf(other))
  }

  /** Puts a message on the line. Returns how much later it arrives for that, ms. */
  carry(from: NodeId, to: NodeId, message: Message): number {
    const msPerByte = this.msPerByte(from, to)
    if (msPerByte === 0 || messageLane(message) === 'control') return 0
    const { nowMs } = this.#timeline
    const link = `${from}>${to}`
    const leftAtMs = Math.max(nowMs, this.#busyUntilMs.get(link) ?? 0) + encodedSize(message) * msPerByte
    this.#busyUntilMs.set(link, leftAtMs)
    return leftAtMs - nowMs
  }

  #rateOf(node: NodeId): number {
    const line = this.#lines.get(node)
    return line !== undefined && line.untilMs > this.#timeline.nowMs ? line.kbitPerSecond : Number.POSITIVE_INFINITY
  }
}
