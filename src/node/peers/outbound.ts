// Outgoing messages. Control messages go straight to the transport. Ranges of entries go through one lane per peer, in order: filled from
// the cache or the store, cut to what a message may hold, and held while the peer's byte window is full. Never sends entries under a term
// other than the one that they were requested in (H128), and never drops any silently.
import { entryOverheadBytes } from '../../codec/entries-field.js'
import { messageOverheadBytes, protocolOf } from '../../codec/message-codec.js'
import type { AppendEntries, AppendRange, Envelope, InstallSnapshot, Message } from '../../core/messages.js'
import type { LogEntry, LogIndex, NodeId, Term } from '../../core/types.js'
import type { MessageSpans } from './message-spans.js'
import { RoundTrip } from './round-trip.js'
import type { EntryCache } from '../log/entry-cache.js'
import type { LogReader } from '../log/log-reader.js'
import { storeError } from '../rules/failures.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { AddressBook } from './address-book.js'
import type { Identity } from './identity.js'

/**
 * Entries up to this size are sent speculatively, and resent when in doubt, bytes. For larger ones the peer is asked first, because its
 * link may be slow.
 */
export const CHEAP_BYTES: number = 4 * 1024

interface OutboundContext {
  readonly identity: Pick<Identity, 'heardOf'>
  readonly addresses: Pick<AddressBook, 'destination'>
  readonly cache: EntryCache
  readonly reader: LogReader
  /** Null unless individual messages are traced. */
  readonly traced: MessageSpans | null
}

/** One replication session with one peer. */
interface Lane {
  readonly peer: NodeId
  readonly term: Term
  readonly addedAt: LogIndex
  /** Not sent yet, in order; bounded by the core's window of ranges. The first may be the rest of a larger range. */
  readonly queue: AppendRange[]
  /** Sent and not acknowledged: the last index, its term and the bytes of each message. */
  readonly inflight: { readonly last: LogIndex; readonly lastTerm: Term; readonly bytes: number }[]
  inflightBytes: number
  readonly roundTrip: RoundTrip
  isReading: boolean
  /** The first index of the last probe that went without its entries; 0 for none. */
  askedBefore: LogIndex
}

export class Outbound {
  readonly #runtime: NodeRuntime
  readonly #context: OutboundContext
  readonly #lanes = new Map<NodeId, Lane>()
  #isClosed = false

  constructor(runtime: NodeRuntime, context: OutboundContext) {
    this.#runtime = runtime
    this.#context = context
  }

  get #appendBytes(): number {
    const { settings, transport } = this.#runtime.options
    return Math.min(settings.limits.appendBytes, transport.maxMessageBytes - messageOverheadBytes)
  }

  /** Sends what may be sent now, in order; ranges only as far as window and cache allow. */
  send(envelopes: readonly Envelope[]): void {
    for (const { to, message } of envelopes) {
      if (message.type === 'appendRange') this.#enqueue(to, message)
      else this.#transmit(to, message)
    }
  }

  /** Sends a chunk. Its sender decides how many are in flight. */
  sendSnapshot(to: NodeId, message: InstallSnapshot): void {
    this.#transmit(to, message)
  }

  /** Something was acknowledged, or written, or leadership changed: continues with what was held back. */
  pump(): void {
    for (const lane of this.#lanes.values()) {
      this.#noteAcknowledged(lane)
      if (lane.queue.length > 0) this.#pumpLane(lane)
      else if (!this.#runtime.state.progress.has(lane.peer)) this.#forget(lane)
    }
  }

  /** Sends nothing more. */
  close(): void {
    this.#isClosed = true
    this.#lanes.clear()
  }

  #enqueue(to: NodeId, range: AppendRange): void {
    let lane = this.#lanes.get(to)
    if (lane === undefined || lane.term !== range.term || lane.addedAt !== range.addedAt) {
      const { term, addedAt } = range
      const fresh = { queue: [], inflight: [], inflightBytes: 0, roundTrip: new RoundTrip(), isReading: false }
      lane = { peer: to, term, addedAt, askedBefore: 0, ...fresh }
      this.#lanes.set(to, lane)
    }
    if (this.#avoidsRepeat(lane, range)) return
    supersede(lane, range)
    if (range.last >= range.first && !this.#isReplicating(lane)) forgetInflight(lane)
    const held = lane.queue[0]
    if (range.last < range.first && held !== undefined && !lane.isReading) this.#askAtHeld(lane, range, held)
    else lane.queue.push(range)
    this.#pumpLane(lane)
  }

  /**
   * The core is starting over with entries of which many may still be in flight. Returns whether that was dealt with here. A probe is sent
   * after them: if it is answered and they are not, they were lost, and only then are they sent again.
   */
  #avoidsRepeat(lane: Lane, range: AppendRange): boolean {
    const sent = lane.inflight.at(-1)
    if (sent === undefined || range.first > sent.last) return false
    if (!this.#runtime.rules.asksFirst(lane.inflightBytes > CHEAP_BYTES)) return false
    if (!this.#isReplicating(lane) || range.last < range.first) {
      this.#askBefore(lane, range)
      return true
    }
    if (range.first === lane.askedBefore) return false
    lane.queue.length = 0
    if (range.last > sent.last)
      lane.queue.push({ ...range, prevLogIndex: sent.last, prevLogTerm: sent.lastTerm, first: sent.last + 1 })
    this.#pumpLane(lane)
    return true
  }

  /** Probes without the entries. If the logs match there, the core asks for them again. */
  #askBefore(lane: Lane, range: AppendRange): void {
    lane.queue.length = 0
    lane.askedBefore = range.first
    this.#transmitEntries(lane, range, [])
  }

  /**
   * The core asks whether its entries arrived, and the window is full. What fills the window may be lost, so the question goes first,
   * and is about the last entry that was really sent.
   */
  #askAtHeld(lane: Lane, range: AppendRange, { prevLogIndex, prevLogTerm }: AppendRange): void {
    this.#transmitEntries(lane, { ...range, prevLogIndex, prevLogTerm }, [])
  }

  #pumpLane(lane: Lane): void {
    while (!this.#isClosed && !lane.isReading) {
      const range = lane.queue[0]
      if (range === undefined) return
      if (!this.#runtime.rules.maySendRange(this.#isCurrent(lane))) {
        this.#forget(lane)
        return
      }
      if (range.last < range.first) {
        lane.queue.shift()
        this.#transmitEntries(lane, range, [])
        continue
      }
      if (!this.#hasRoom(lane)) return
      if (range.first < this.#context.cache.firstIndex) {
        if (!this.#mayRead(lane)) return
        const joined = this.#joinFirst(lane.queue, range)
        const { cache } = this.#context
        void this.#fill(lane, joined, joined === range ? cache.firstIndex - 1 : this.#runtime.state.persistedIndex)
        return
      }
      const entries = this.#context.cache.slice(range, this.#appendBytes)
      if (!this.#take(lane, range, entries)) return
    }
  }

  /**
   * Later ranges that also have to be read from the store are merged into the first, as many as fit in one message. While a peer lags, each
   * turn adds a range of what it wrote. In separate messages, these would reach the peer no faster than later turns add new ones.
   */
  #joinFirst(queue: AppendRange[], range: AppendRange): AppendRange {
    const { cache } = this.#context
    const end = range.first + this.#runtime.settings.limits.appendEntries
    let { last } = range
    let count = 1
    for (const next of queue.slice(1)) {
      if (next.first !== last + 1 || next.first >= cache.firstIndex || next.last < next.first || next.last >= end) break
      last = next.last
      count += 1
    }
    if (count === 1) return range
    const joined = { ...range, last }
    queue.splice(0, count, joined)
    return joined
  }

  /** Sends entries that are only in the store. Reading them takes a while. */
  async #fill(lane: Lane, range: AppendRange, lastStored: LogIndex): Promise<void> {
    lane.isReading = true
    const last = Math.min(range.last, lastStored)
    try {
      const entries = await this.#context.reader.read(range.first, last, this.#appendBytes)
      lane.isReading = false
      if (this.#isClosed || this.#lanes.get(lane.peer) !== lane) return
      // Meanwhile the node may lead another term or none (H98, H128). Or the core has started over with the same entries, because the
      // read took longer than the core waits for an answer: then these entries will do.
      const maySend = this.#runtime.rules.maySendRange(this.#isCurrent(lane))
      const wanted = lane.queue[0]
      const isOfUse = wanted?.first === range.first && wanted.last >= wanted.first && maySend
      if (isOfUse && !this.#take(lane, wanted, entries.slice(0, wanted.last - wanted.first + 1))) return
      this.#pumpLane(lane)
    } catch (error) {
      lane.isReading = false
      this.#runtime.fail(storeError(error))
    }
  }

  /** Sends the first entries of a range, as many as one message holds, and keeps the rest at the front. */
  #take(lane: Lane, range: AppendRange, entries: readonly LogEntry[]): boolean {
    const piece = this.#cut(entries)
    const tail = piece.at(-1)
    lane.queue.shift()
    if (tail === undefined) {
      // Gone from the log meanwhile: the core decides what the peer gets instead.
      lane.queue.length = 0
      this.#runtime.push({ type: 'outboundDropped', peer: lane.peer, index: range.first })
      return false
    }
    if (!this.#isReplicating(lane) && this.#runtime.rules.asksFirst(payloadBytes(piece) > CHEAP_BYTES)) {
      this.#askBefore(lane, range)
      return false
    }
    if (tail.index < range.last) {
      lane.queue.unshift({ ...range, prevLogIndex: tail.index, prevLogTerm: tail.term, first: tail.index + 1 })
    }
    this.#transmitEntries(lane, range, piece)
    return true
  }

  #cut(entries: readonly LogEntry[]): readonly LogEntry[] {
    const { settings, transport } = this.#runtime.options
    const appendBytes = this.#appendBytes
    let frameBytes = messageOverheadBytes
    let bytes = 0
    for (let count = 0; count < entries.length; count++) {
      const size = entries[count]?.data.length ?? 0
      bytes += size
      frameBytes += size + entryOverheadBytes
      const isFull =
        count >= settings.limits.appendEntries || bytes > appendBytes || frameBytes > transport.maxMessageBytes
      // A single entry is always sent: the options ensure that the largest command fits in a message.
      if (this.#runtime.rules.endsMessage(count, isFull)) return entries.slice(0, count)
    }
    return entries
  }

  #transmitEntries(lane: Lane, range: AppendRange, entries: readonly LogEntry[]): void {
    const { term, addedAt, prevLogIndex, prevLogTerm } = range
    const tail = entries.at(-1)
    if (tail !== undefined) {
      const bytes = payloadBytes(entries)
      const isAlone = lane.inflight.length === 0
      lane.inflight.push({ last: tail.index, lastTerm: tail.term, bytes })
      lane.inflightBytes += bytes
      // A range that serves as a probe is sent repeatedly: nobody knows which copy an answer is about.
      const nowMs = this.#runtime.clock.now()
      if (this.#isReplicating(lane)) lane.roundTrip.sent(tail.index, { nowMs, isAlone })
      else lane.roundTrip.forget()
    }
    // The newest commitIndex of the same leadership: a range that was held doesn't have to carry a stale one.
    const leaderCommit = Math.max(range.leaderCommit, this.#runtime.state.commitIndex)
    const message: AppendEntries = {
      type: 'appendEntries',
      term,
      addedAt,
      prevLogIndex,
      prevLogTerm,
      leaderCommit,
      entries,
    }
    this.#transmit(lane.peer, message)
  }

  /** Whether the byte window has room. An empty one takes a message of any size. */
  #hasRoom(lane: Lane): boolean {
    this.#noteAcknowledged(lane)
    return lane.inflight.length === 0 || lane.inflightBytes < this.#runtime.settings.limits.inflightBytes
  }

  /**
   * Only a few messages at once are read from the store. While the core probes this limit doesn't apply: it has one range out at a time,
   * and what is in flight ahead of it may be lost for good.
   */
  #mayRead(lane: Lane): boolean {
    return !this.#isReplicating(lane) || lane.inflight.length < lane.roundTrip.window(this.#runtime.clock.now())
  }

  #isReplicating({ peer }: Lane): boolean {
    return this.#runtime.state.progress.get(peer)?.state === 'replicate'
  }

  #noteAcknowledged(lane: Lane): void {
    const { state, clock } = this.#runtime
    const matchIndex = state.progress.get(lane.peer)?.matchIndex ?? 0
    let acknowledged = 0
    for (const { last, bytes } of lane.inflight) {
      if (last > matchIndex) break
      lane.inflightBytes -= bytes
      acknowledged += 1
    }
    if (acknowledged === 0) return
    lane.inflight.splice(0, acknowledged)
    lane.roundTrip.answered(matchIndex, clock.now())
  }

  /** Whether the node still leads the term of the lane, in the same replication session. */
  #isCurrent({ peer, term, addedAt }: Lane): boolean {
    const { state } = this.#runtime
    return state.role === 'leader' && state.currentTerm === term && state.progress.get(peer)?.session === addedAt
  }

  #forget(lane: Lane): void {
    lane.queue.length = 0
    if (this.#lanes.get(lane.peer) === lane) this.#lanes.delete(lane.peer)
  }

  #transmit(to: NodeId, message: Message): void {
    if (this.#isClosed) return
    const { identity, addresses, traced } = this.#context
    const version = protocolOf(message)
    if (version > 1 && version > (identity.heardOf(to)?.maxVersion ?? 1)) return
    traced?.sent(to, message)
    try {
      this.#runtime.options.transport.send(addresses.destination(to), message)
    } catch {
      // The contract forbids exceptions. A message that the transport could not take is lost, which Raft tolerates.
    }
  }
}

function payloadBytes(entries: readonly LogEntry[]): number {
  let bytes = 0
  for (const entry of entries) bytes += entry.data.length
  return bytes
}

/** While the core probes, what is in flight ahead of the probe may be lost for good: nothing else would ever make room. */
function forgetInflight(lane: Lane): void {
  lane.inflight.length = 0
  lane.inflightBytes = 0
  lane.roundTrip.forget()
}

/**
 * The core started over at `first`: what was queued or in flight from there on will be sent again. A question that still waits for a
 * slow read is replaced by the next one, or questions would pile up for as long as the read hangs.
 */
function supersede(lane: Lane, { first, last }: AppendRange): void {
  const tail = lane.queue.at(-1)
  if (last < first && tail !== undefined && tail.last < tail.first) lane.queue.pop()
  while (lane.queue.length > 0 && (lane.queue.at(-1)?.last ?? 0) >= first) lane.queue.pop()
  while (lane.inflight.length > 0 && (lane.inflight.at(-1)?.last ?? 0) >= first) {
    lane.inflightBytes -= lane.inflight.pop()?.bytes ?? 0
    lane.roundTrip.forget()
  }
}
