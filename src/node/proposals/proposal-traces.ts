// Manages the traces of proposals. A follower sends the trace context ahead of each forward, so that the leader's spans
// join the same trace. This class is only created if an instrument accepts spans, and an unsampled proposal gets only
// its root span.
import type { Envelope, Message, ProposeRequest, ProposeResponse, TraceContext } from '../../core/messages.js'
import type { Output } from '../../core/output.js'
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import type { Span, Spans } from '../options/spans.js'
import { BoundedMap } from '../../base/bounded-map.js'
import { ProposalTrace } from './proposal-trace.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/**
 * Maximum number of appended proposals whose stages are traced at the same time. Beyond it, a proposal gets only its
 * overall span and the spans of the stages up to the append.
 */
const MAX_FOLLOWED = 1_024
/** Maximum number of trace contexts sent with one forward. The leader doesn't trace the remaining calls. */
const MAX_SENT = 64
/** Maximum length of a span carrier that is sent, in characters. A `traceparent` has 55. */
const MAX_PARENT_LENGTH = 256
/** Maximum number of forwards for which received trace contexts are buffered. */
const MAX_ARRIVED = 256

/** The fields of a `ProposalCall` that are needed to send its trace context to the leader. */
interface TracedCall {
  readonly trace: Pick<ProposalTrace, 'carrier'> | null
  readonly commandCount: number
}

type Sent = Pick<TraceContext, 'position' | 'parent'>

export class ProposalTraces {
  readonly #runtime: NodeRuntime
  readonly #spans: Spans
  /** Traces of proposals that are in a log and haven't finished. */
  readonly #followed = new Set<ProposalTrace>()
  /**
   * Traces of finished proposals whose replication spans are still open, because a member hasn't acknowledged the
   * entry. The oldest are dropped when there are too many.
   */
  readonly #late = new Set<ProposalTrace>()
  /**
   * The members that haven't yet acknowledged an entry traced in `#late`, with each one's matchIndex at the last check.
   */
  readonly #awaited = new Map<NodeId, LogIndex>()
  #lateTerm: Term = 0
  /**
   * This leader's traces of proposals forwarded by other nodes. Each maps to a log index, and ends when that index is
   * applied.
   */
  readonly #forOthers = new Map<ProposalTrace, LogIndex>()
  /** Trace contexts for the forwards in the Output being processed, by forward number. */
  readonly #toSend = new Map<number, readonly Sent[]>()
  /** Received trace contexts whose forwards haven't arrived or been answered yet. */
  readonly #arrived = new BoundedMap<string, Sent[]>(MAX_ARRIVED)

  constructor(runtime: NodeRuntime, spans: Spans) {
    this.#runtime = runtime
    this.#spans = spans
  }

  /**
   * Starts the trace of a client proposal.
   * @param parent - a span of this node; undefined for the currently active span
   */
  begin(commandCount: number, parent: Span | undefined): Span {
    const whole = this.#spans.begin('raft.propose', { 'raft.commands': commandCount }, parent)
    // If the proposal isn't sampled, as is usual under load, skip the spans of its stages.
    if (whole.carrier === undefined) return whole
    const trace = this.#follow(whole)
    trace.queued()
    return trace
  }

  /** Collects the trace contexts of calls that are being forwarded to the leader in this order. */
  forwarded(number: number, calls: readonly TracedCall[]): void {
    const sent: Sent[] = []
    let position = -1
    for (const { trace, commandCount } of calls) {
      position += commandCount
      const parent = trace?.carrier
      if (parent === undefined || parent.length > MAX_PARENT_LENGTH || sent.length >= MAX_SENT) continue
      sent.push({ position, parent })
    }
    if (sent.length > 0) this.#toSend.set(number, sent)
  }

  /** Handles `traceContext` messages. Returns false for any other message. */
  intercepts(from: NodeId, message: Message): boolean {
    if (message.type !== 'traceContext') return false
    const { position, parent } = message
    if (parent.length > MAX_PARENT_LENGTH) return true
    const key = keyOf(from, message)
    const arrived = this.#arrived.get(key) ?? []
    if (arrived.length === 0) this.#arrived.set(key, arrived)
    if (arrived.length < MAX_SENT) arrived.push({ position, parent })
    return true
  }

  /**
   * Sends trace contexts ahead of outgoing forwards, and joins the traces of forwards that this leader has answered.
   */
  onMessages({ messages, messagesAfterPersist }: Output): void {
    if (this.#toSend.size === 0 && this.#arrived.size === 0) return
    for (const envelope of messages) this.#onMessage(envelope)
    for (const envelope of messagesAfterPersist) this.#onMessage(envelope)
    this.#toSend.clear()
  }

  advance(): void {
    const { state, appliedIndex } = this.#runtime
    for (const trace of this.#followed) {
      trace.advance(state)
      const doneAt = this.#forOthers.get(trace)
      if (doneAt !== undefined && appliedIndex >= doneAt) trace.end()
      if (!trace.isEnded) continue
      this.#followed.delete(trace)
      this.#forOthers.delete(trace)
      if (trace.awaitsReplicas) this.#awaitReplicas(trace)
    }
    if (this.#hasLateProgress()) this.#advanceLate()
  }

  /** Ends the remaining spans when the node stops. */
  close(): void {
    for (const trace of this.#forOthers.keys()) trace.end()
    for (const trace of [...this.#followed, ...this.#late]) trace.giveUpReplicas('this node is stopping')
  }

  #awaitReplicas(trace: ProposalTrace): void {
    const { currentTerm, progress } = this.#runtime.state
    this.#lateTerm = currentTerm
    this.#late.add(trace)
    // Don't overwrite a peer's recorded matchIndex, or the next check would miss progress that completes older traces.
    for (const peer of trace.awaited) {
      if (!this.#awaited.has(peer)) this.#awaited.set(peer, progress.get(peer)?.matchIndex ?? 0)
    }
    const [oldest] = this.#late
    if (this.#late.size <= MAX_FOLLOWED || oldest === undefined) return
    oldest.giveUpReplicas('later ones wait for it too')
    this.#late.delete(oldest)
  }

  /**
   * Whether any trace that is waiting for a member's acknowledgement may have progressed. While a member is down, a
   * thousand traces may wait for it, and checking each of them on every turn would double the cost of a proposal.
   */
  #hasLateProgress(): boolean {
    if (this.#late.size === 0) return false
    const { role, currentTerm, progress } = this.#runtime.state
    if (role !== 'leader' || currentTerm !== this.#lateTerm) return true
    for (const [peer, index] of this.#awaited) if ((progress.get(peer)?.matchIndex ?? 0) !== index) return true
    return false
  }

  #advanceLate(): void {
    const { state } = this.#runtime
    this.#awaited.clear()
    for (const trace of this.#late) {
      trace.advance(state)
      if (!trace.awaitsReplicas) this.#late.delete(trace)
      for (const peer of trace.awaited) this.#awaited.set(peer, state.progress.get(peer)?.matchIndex ?? 0)
    }
  }

  #follow(whole: Span): ProposalTrace {
    return new ProposalTrace(this.#spans, whole, (trace) => {
      if (this.#followed.size < MAX_FOLLOWED) this.#followed.add(trace)
    })
  }

  #onMessage({ to, message }: Envelope): void {
    if (message.type === 'proposeRequest') this.#sendAhead(to, message)
    else if (message.type === 'proposeResponse') this.#join(to, message)
  }

  #sendAhead(to: NodeId, { term, boot, number }: ProposeRequest): void {
    for (const sent of this.#toSend.get(number) ?? []) {
      this.#runtime.send(to, { type: 'traceContext', term, boot, number, ...sent })
    }
  }

  /**
   * Starts the leader-side spans for a forwarded batch that this leader has just answered, as children of the sender's
   * spans.
   */
  #join(from: NodeId, answer: ProposeResponse): void {
    const key = keyOf(from, answer)
    const arrived = this.#arrived.get(key)
    if (arrived === undefined) return
    this.#arrived.delete(key)
    if (answer.refusal !== null) return
    for (const { position, parent } of arrived) {
      const index = answer.firstIndex + position
      if (this.#followed.size >= MAX_FOLLOWED) return
      const whole = this.#spans.begin('raft.lead', { 'raft.origin': from }, parent)
      if (whole.carrier === undefined) {
        whole.end()
        continue
      }
      const trace = this.#follow(whole)
      trace.appendedAt(index, answer.entryTerm)
      this.#forOthers.set(trace, index)
    }
  }
}

function keyOf(origin: NodeId, { boot, number }: { readonly boot: number; readonly number: number }): string {
  return `${origin} ${boot} ${number}`
}
