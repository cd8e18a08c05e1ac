// The proposals that are being traced. On a follower their traces travel ahead of the forward, and the leader's part of the work joins them.
// None of this exists unless an instrument accepts spans, and an unrecorded proposal gets only its single span.
import type { Envelope, Message, ProposeRequest, ProposeResponse, TraceContext } from '../../core/messages.js'
import type { Output } from '../../core/output.js'
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import type { Span, Spans } from '../options/spans.js'
import { BoundedMap } from '../platform/bounded-map.js'
import { ProposalTrace } from './proposal-trace.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/**
 * Maximum number of proposals in the log whose stages are tracked at once. Further ones only get their overall span and the stages up to
 * the append.
 */
const MAX_FOLLOWED = 1_024
/** Maximum number of traces sent with one forward. The leader does nothing for further ones. */
const MAX_SENT = 64
/** Maximum length of a span carrier that is sent, in characters. A `traceparent` has 55. */
const MAX_PARENT_LENGTH = 256
/** Maximum number of forwards whose traces may be waiting for them. */
const MAX_ARRIVED = 256

/** The fields of a call that are read here. */
interface TracedCall {
  readonly trace: Pick<ProposalTrace, 'carrier'> | null
  readonly commandCount: number
}

type Sent = Pick<TraceContext, 'position' | 'parent'>

export class ProposalTraces {
  readonly #runtime: NodeRuntime
  readonly #spans: Spans
  /** In a log, and not over. */
  readonly #followed = new Set<ProposalTrace>()
  /** Finished, except for members that haven't answered. The oldest are dropped. */
  readonly #late = new Set<ProposalTrace>()
  /** The members that those wait for, and how far each was at the last check. */
  readonly #awaited = new Map<NodeId, LogIndex>()
  #lateTerm: Term = 0
  /** What this leader does for other nodes' proposals, by the index at which it is done. */
  readonly #forOthers = new Map<ProposalTrace, LogIndex>()
  /** Traces of forwards in the Output that is about to be carried out, by their numbers. */
  readonly #toSend = new Map<number, readonly Sent[]>()
  /** Traces of forwards that haven't arrived or haven't been answered yet. */
  readonly #arrived = new BoundedMap<string, Sent[]>(MAX_ARRIVED)

  constructor(runtime: NodeRuntime, spans: Spans) {
    this.#runtime = runtime
    this.#spans = spans
  }

  /** A client proposes. @param parent - a span of this node; undefined for the currently active span */
  begin(commandCount: number, parent: Span | undefined): Span {
    const whole = this.#spans.begin('raft.propose', { 'raft.commands': commandCount }, parent)
    // Under load, most aren't recorded.
    if (whole.carrier === undefined) return whole
    const trace = this.#follow(whole)
    trace.queued()
    return trace
  }

  /** The calls are on their way to the leader, in this order. */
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

  /** Whether the message was for this room. */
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

  /** What the core has just done about forwards, of this node and of others. */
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
    if (this.#hasNewsForLate()) this.#advanceLate()
  }

  /** The node is stopping. */
  close(): void {
    for (const trace of this.#forOthers.keys()) trace.end()
    for (const trace of [...this.#followed, ...this.#late]) trace.giveUpReplicas('this node stops')
  }

  #awaitReplicas(trace: ProposalTrace): void {
    const { currentTerm, progress } = this.#runtime.state
    this.#lateTerm = currentTerm
    this.#late.add(trace)
    // A peer that has advanced since the last check may complete earlier traces.
    for (const peer of trace.awaited)
      if (!this.#awaited.has(peer)) this.#awaited.set(peer, progress.get(peer)?.matchIndex ?? 0)
    const [oldest] = this.#late
    if (this.#late.size <= MAX_FOLLOWED || oldest === undefined) return
    oldest.giveUpReplicas('later ones wait for it too')
    this.#late.delete(oldest)
  }

  /** While a member is down a thousand traces may wait for it. Checking each of them on every turn would double the work for a proposal. */
  #hasNewsForLate(): boolean {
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
    for (const sent of this.#toSend.get(number) ?? [])
      this.#runtime.send(to, { type: 'traceContext', term, boot, number, ...sent })
  }

  /** This node, as the leader, has answered a forward: from here on it works on its commands. */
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
