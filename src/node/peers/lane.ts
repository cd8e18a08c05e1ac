// One replication session with one peer: the entry ranges that wait to be sent, and the messages in flight.
// `Outbound` fills and sends them.
import type { AppendRange } from '../../core/messages.js'
import type { CoreView } from '../../core/state.js'
import type { LogEntry, LogIndex, NodeId, Term } from '../../core/types.js'
import type { CatchUpWindow } from './catch-up-window.js'

/** Payload size up to which a probe carries entries, in bytes. Above it, the peer is probed first. */
export const CHEAP_BYTES: number = 4 * 1024

/** An unacknowledged message: its last index, that entry's term, and its size. */
interface InflightMessage {
  readonly last: LogIndex
  readonly lastTerm: Term
  readonly bytes: number
}

export class Lane {
  readonly peer: NodeId
  readonly term: Term
  readonly addedAt: LogIndex
  /**
   * Unsent ranges, in order; bounded by the core's in-flight window. The first may be the remainder of a larger range.
   */
  readonly queue: AppendRange[] = []
  readonly inflight: InflightMessage[] = []
  inflightBytes = 0
  /** Set from a probe for missing entries, or a read from the store, until the last entry of the log is sent. */
  catchUp: CatchUpWindow | null = null
  isReading = false
  /** First index of the last AppendEntries that was sent as an empty probe instead of with its entries; 0 if none. */
  probedIndex: LogIndex = 0
  /** The log's last index when the store was last read for this peer. */
  lastIndexAtRead: LogIndex = 0
  readonly #state: CoreView

  constructor(state: CoreView, peer: NodeId, { term, addedAt }: AppendRange) {
    this.#state = state
    this.peer = peer
    this.term = term
    this.addedAt = addedAt
  }

  /** Whether this node is still the leader in the lane's term and replication session (H98, H128). */
  isCurrent(): boolean {
    const { role, currentTerm, progress } = this.#state
    return role === 'leader' && currentTerm === this.term && progress.get(this.peer)?.session === this.addedAt
  }

  isReplicating(): boolean {
    return this.#state.progress.get(this.peer)?.state === 'replicate'
  }

  /** Whether `entries` are too large to send before a probe has shown that the peer's log matches (H93). */
  needsProbeBefore(entries: readonly LogEntry[]): boolean {
    return !this.isReplicating() && payloadBytes(entries) > CHEAP_BYTES
  }

  /** Returns the last message in flight if `range` begins at or before that message's end; otherwise null. */
  repeatedBy(range: AppendRange): InflightMessage | null {
    const sent = this.inflight.at(-1)
    return sent !== undefined && range.first <= sent.last ? sent : null
  }

  releaseAcknowledged(): void {
    if (this.inflight.length === 0) return
    const matchIndex = this.#state.progress.get(this.peer)?.matchIndex ?? 0
    let acknowledged = 0
    for (const { last, bytes } of this.inflight) {
      if (last > matchIndex) break
      this.inflightBytes -= bytes
      acknowledged += 1
    }
    if (acknowledged === 0) return
    this.inflight.splice(0, acknowledged)
    this.catchUp?.acknowledged(matchIndex)
  }

  /**
   * Clears the window when the core starts probing. Messages sent before the probe may be permanently lost, and would
   * otherwise occupy the window forever.
   */
  clearInflight(): void {
    this.inflight.length = 0
    this.inflightBytes = 0
  }

  /**
   * Drops the queued and in-flight entry ranges from `first` onward, because the core has rewound nextIndex and will
   * resend them. A new empty probe replaces a queued one, so that probes don't pile up while a store read hangs.
   */
  supersede({ first, last }: AppendRange): void {
    const { queue, inflight } = this
    const tail = queue.at(-1)
    if (last < first && tail !== undefined && tail.last < tail.first) queue.pop()
    while (queue.length > 0 && (queue.at(-1)?.last ?? 0) >= first) queue.pop()
    while (inflight.length > 0 && (inflight.at(-1)?.last ?? 0) >= first) {
      this.inflightBytes -= inflight.pop()?.bytes ?? 0
    }
  }
}

export function payloadBytes(entries: readonly LogEntry[]): number {
  let bytes = 0
  for (const entry of entries) bytes += entry.data.length
  return bytes
}
