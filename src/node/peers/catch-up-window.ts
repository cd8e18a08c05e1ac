// Flow control for a peer that is catching up, from the log or from a snapshot. Limits the bytes in flight to what the
// peer takes in a round trip, plus a short queue. A backlog sent at once would fill the queue of a slow uplink, and delay
// the writes and heartbeats that share it (H94).
//
// Like BBR, it estimates the peer's rate from the fastest delivery, and its latency from the shortest round trip, so
// jitter or a retransmission doesn't shrink the window. Every few seconds, it drains the queue and measures again.
import { messageOverheadBytes } from '../../codec/message-codec.js'
import type { Clock } from '../../interfaces/clock.js'

/** Number of messages into which a window is divided at most. Several keep the link busy without long bursts. */
export const WINDOW_MESSAGES = 8
/** Minimum size of the window and of a message, in bytes. */
const MIN_BYTES: number = 4 * 1024
/** A peer's share of the initial window is at least this large, in bytes. */
const MIN_SHARE_BYTES: number = 8 * 1024
/** How long the bytes in flight may queue on the link, in ms. */
const QUEUE_MS = 50
/** How much longer they may queue while the window grows, in ms. It is well below the default election timeout. */
const GROWTH_QUEUE_MS = 200
/** Maximum size of that queue, in bytes. On a fast link, a longer one only competes with writes for the processor. */
const QUEUE_BYTES: number = 2 * 1024 * 1024
/** A message may take at least this long on the link, in ms. Shorter ones cost more processor time per byte. */
const MESSAGE_MS = 20
/** Maximum growth factor of the window over the bytes that were in flight. */
const MAX_GROWTH = 4
/** Maximum ratio of the estimated rate to the latest one. It bounds the queue once the link has become slower. */
const MAX_OVERESTIMATE = 1.5
/** The smallest ratio that counts as a gain. More would overfill a link that also carries writes. */
const MIN_GAIN = 1.25
/** Interval between drains, in ms. */
const DRAIN_INTERVAL_MS = 4_000
/** During a drain, the share of a round trip's bytes that stays in flight, and the share of its size that a message keeps. */
const DRAIN_WINDOW_SHARE = 0.8
const DRAIN_MESSAGE_SHARE = 0.6
/** Share of the estimated rate that is kept after a drain. */
const RATE_DECAY = 0.9

export interface CatchUpContext {
  readonly clock: Clock
  /** Returns a count of bytes that grows by the size of each entry that the leader appends. */
  readonly appendedBytes: () => number
  /** Returns how many peers are catching up, at least one. They may share the leader's uplink. */
  readonly countPeers: () => number
}

/** The circumstances in which a message was sent. */
interface Sending {
  /** The last index in the message, or the offset after its last byte. */
  readonly end: number
  /** Null if its data was sent before, because an acknowledgement may then belong to either copy. */
  readonly atMs: number | null
  /** The bytes and the messages in flight, including this one. */
  readonly inflightBytes: number
  readonly inflightCount: number
  /** The total size of the entries that the leader had appended. */
  readonly appendedBytes: number
}

export class CatchUpWindow {
  /** The latest time to an acknowledgement, in ms. */
  roundTripMs: number = Number.POSITIVE_INFINITY
  readonly #context: CatchUpContext
  #sizeBytes: number
  #messageBytes: number
  #inflight: Sending[] = []
  #highestEnd = 0
  /** The shortest time to an acknowledgement since the last drain, in ms: in all, and per message in flight. */
  #latencyMs = 0
  #messageMs = 0
  /** The fastest recent delivery, and the one at the last gain, in bytes per ms. */
  #rate = 0
  #rateAtGain = 0
  #growsUntilMs = 0
  #drainAtMs = Number.NEGATIVE_INFINITY
  #appendedAtAnswer = Number.POSITIVE_INFINITY

  constructor(context: CatchUpContext, initialBytes: number) {
    this.#context = context
    this.#sizeBytes = initialBytes
    this.#messageBytes = initialMessageBytes(initialBytes)
  }

  /** Another message may be sent while fewer bytes are in flight. */
  get sizeBytes(): number {
    if (Number.isFinite(this.roundTripMs)) return this.#sizeBytes
    // Peers that start together share the initial window, or the last would take the others' bursts for its latency.
    const shareBytes = Math.floor(this.#sizeBytes / this.#context.countPeers())
    return Math.min(this.#sizeBytes, Math.max(MIN_SHARE_BYTES, shareBytes))
  }

  /** Maximum payload of the next message. */
  get messageBytes(): number {
    if (Number.isFinite(this.roundTripMs)) return this.#messageBytes
    // The first message would otherwise exceed the peer's share of the initial window.
    return Math.min(this.#messageBytes, initialMessageBytes(this.sizeBytes))
  }

  get inflightCount(): number {
    return this.#inflight.length
  }

  /** Records a message with data up to position `end`. `inflightBytes` includes it. */
  sent(end: number, inflightBytes: number): void {
    const { clock, appendedBytes } = this.#context
    const atMs = end > this.#highestEnd ? clock.now() : null
    const inflightCount = this.inflightCount + 1
    this.#inflight.push({ end, atMs, inflightBytes, inflightCount, appendedBytes: appendedBytes() })
    this.#highestEnd = Math.max(this.#highestEnd, end)
  }

  /** Resizes the window when the peer has everything up to position `end`. */
  acknowledged(end: number): void {
    const earlierCount = this.#inflight.findLastIndex((each) => each.end <= end)
    const sent = this.#inflight.splice(0, earlierCount + 1).at(-1)
    if (sent === undefined) return
    const { clock, appendedBytes, countPeers } = this.#context
    const nowMs = clock.now()
    const latestRate = this.#measure(sent, nowMs)
    const rate = Math.min(this.#rate, MAX_OVERESTIMATE * latestRate)
    const isGrowing = nowMs < this.#growsUntilMs
    const isDraining = !isGrowing && nowMs >= this.#drainAtMs

    // Growth must allow one more message, however long each takes.
    const growthMs = Math.max(this.#messageMs, Math.min(this.#latencyMs, GROWTH_QUEUE_MS))
    // Each peer takes the others' queues for latency, so they share one queue, and drain it further.
    const queueMs = isDraining ? 0 : QUEUE_MS + (isGrowing ? growthMs : 0)
    const linkBytes = (isDraining ? (DRAIN_WINDOW_SHARE * latestRate) / countPeers() : rate) * this.#latencyMs
    // Messages that are acknowledged together waited for a busy process or a disk, not for the link.
    const queueBytes = (rate * queueMs) / countPeers() + earlierCount * this.messageBytes
    // Writes may fill the link by themselves. The peer must gain on the log all the same.
    const neededBytes = MIN_GAIN * (appendedBytes() - Math.min(sent.appendedBytes, this.#appendedAtAnswer))
    this.#appendedAtAnswer = appendedBytes()
    const allowedBytes = Math.min(MAX_GROWTH * sent.inflightBytes, linkBytes + Math.min(QUEUE_BYTES, queueBytes))
    this.#sizeBytes = Math.floor(Math.max(MIN_BYTES, neededBytes, allowedBytes))
    // A single peer with the smallest window has drained the queue already, so it needn't wait to measure again.
    if (this.#sizeBytes === MIN_BYTES && countPeers() === 1) this.#drainAtMs = Math.min(this.#drainAtMs, nowMs)

    // If each message takes a fixed time, as with a slow store, only larger ones raise the rate. If it doesn't, a
    // drain's smaller messages take less time, and the size falls again.
    const messageMs = Math.max(MESSAGE_MS, this.#messageMs)
    const bytes = Math.min(this.#sizeBytes, rate * messageMs * (isGrowing ? 2 : MIN_GAIN))
    const share = isDraining ? DRAIN_MESSAGE_SHARE : 1
    this.#messageBytes = Math.floor(Math.max(MIN_BYTES, this.#sizeBytes / WINDOW_MESSAGES, share * bytes))
  }

  /** Drops the messages in flight as lost. Smaller ones follow, in case the link has become too slow for them. */
  lost(): void {
    if (this.inflightCount === 0) return
    this.#inflight = []
    this.#sizeBytes = Math.max(MIN_BYTES, this.#sizeBytes >> 1)
    this.#messageBytes = Math.max(MIN_BYTES, this.messageBytes >> 1)
  }

  /** Updates the estimates with an acknowledged message, and returns its delivery rate. */
  #measure({ atMs, inflightBytes, inflightCount }: Sending, nowMs: number): number {
    if (atMs === null) return this.#rate
    // A manual clock may not have moved.
    const tookMs = Math.max(nowMs - atMs, 0.01)
    const rate = inflightBytes / tookMs
    this.roundTripMs = tookMs
    if (atMs >= this.#drainAtMs) {
      this.#latencyMs = this.#messageMs = tookMs
      this.#rateAtGain = this.#rate *= RATE_DECAY
      // All peers drain at the same multiples of the interval, but only after a few round trips at full size.
      this.#drainAtMs = DRAIN_INTERVAL_MS * Math.ceil((nowMs + 4 * tookMs) / DRAIN_INTERVAL_MS)
    }
    this.#latencyMs = Math.min(this.#latencyMs, tookMs)
    this.#messageMs = Math.min(this.#messageMs, tookMs / inflightCount)
    this.#rate = Math.max(this.#rate, rate)
    if (rate > MIN_GAIN * this.#rateAtGain) {
      this.#rateAtGain = rate
      // The effect of a larger window shows only after a round trip.
      this.#growsUntilMs = nowMs + 1.5 * tookMs
    }
    return rate
  }
}

/** Two messages fit into the window with their headers. Smaller ones would split a short backlog. */
function initialMessageBytes(windowBytes: number): number {
  return Math.max(MIN_BYTES, Math.floor(windowBytes / 2) - messageOverheadBytes)
}
