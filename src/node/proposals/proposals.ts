// Proposals of this node's clients: queued in call order, handed to the core in batches, one per turn, and found again when they are
// applied. Counts what is waiting, and refuses proposals over the limits.
import { MAX_COMMANDS_PER_MESSAGE } from '../../codec/field.js'
import type { Message, ProposeRefusal } from '../../core/messages.js'
import type { Output, ProposeResult } from '../../core/output.js'
import type { LogIndex, NodeId, ProposedType, Term } from '../../core/types.js'
import type { NotLeaderError } from '../../errors.js'
import { AppendedCalls } from './appended-calls.js'
import type { ResolvedProposeOptions } from '../options/call-options.js'
import { Forwards, isCutOff } from './forwards.js'
import { RetryQueue } from './retry-queue.js'
import { Queue } from '../platform/queue.js'
import type { Calls } from '../calls/calls.js'
import type { LogBudget } from '../log/log-budget.js'
import type { Peers } from '../peers/peers.js'
import { PROPOSALS_WAIT, type Component, type NodeRuntime } from '../runtime/runtime.js'
import type { PendingCalls } from '../calls/pending-call.js'
import { ProposalMeter } from './proposal-meter.js'
import { ProposalTraces } from './proposal-traces.js'
import { commandsOf, type Proposal, ProposalCall, type ProposalOwner } from './proposal-call.js'
import { Admission, forwardBytes } from './proposal-admission.js'
import { fencedError, jumpedError, tooLarge, overtakenError } from './proposal-errors.js'

/** Settled calls that the queue may still hold before it is swept. */
const COMPACT_AFTER = 1_024

/** Refusals after which the calls can be sent again, to another leader or a moment later; after `tooLarge`, all but the largest. */
const HOLDING_BACK: ReadonlySet<ProposeRefusal> = new Set<ProposeRefusal>(['notLeader', 'transferring', 'tooLarge'])

/** Commands for one propose event. */
interface ProposalBatch {
  readonly id: number
  readonly entryType: ProposedType
  readonly commands: readonly Uint8Array[]
}

interface ProposalsContext {
  readonly calls: Pick<Calls, 'pending' | 'awaitsCondition'>
  readonly budget: LogBudget
  readonly peers: Pick<Peers, 'isTakenForStranger'>
}

export class Proposals implements ProposalOwner, Component {
  readonly runtime: NodeRuntime
  readonly calls: PendingCalls
  readonly meter: ProposalMeter | null
  readonly traces: ProposalTraces | null
  readonly #context: ProposalsContext
  readonly #appended = new AppendedCalls()
  readonly #forwards: Forwards
  readonly #heldBack: RetryQueue
  readonly #admission: Admission
  /** In the order of the calls. Settled ones are skipped. */
  #waiting = new Queue<ProposalCall>()
  #settledWaiting = 0
  readonly #handed = new Map<number, readonly ProposalCall[]>()
  #lastBatchId = 0
  #pendingCount = 0
  /** The core accepts nothing until its leadership transfer has ended. */
  #isHeld = false
  /** Anything forwarded to the leader now would be lost. */
  #isLeaderLost = false
  /** Highest number of a forward that a leader accepted, or that lost its place because this node appended something itself. */
  #highestAccepted = 0

  constructor(runtime: NodeRuntime, context: ProposalsContext) {
    const { meter, spans } = runtime.options
    this.runtime = runtime
    this.#context = context
    this.calls = context.calls.pending
    this.meter = meter === null ? null : new ProposalMeter(runtime, meter)
    this.traces = spans === null ? null : new ProposalTraces(runtime, spans)
    this.#forwards = new Forwards(runtime, this.#appended)
    this.#heldBack = new RetryQueue(runtime)
    this.#admission = new Admission(runtime, context.budget)
  }

  /** Calls that have not settled. */
  get pendingCount(): number {
    return this.#pendingCount
  }

  /** Whether calls wait that the core has not seen. */
  get hasWaiting(): boolean {
    return this.#waiting.size > 0 || !this.#heldBack.isEmpty
  }

  /** Queues one call. @throws RaftError when it can't be accepted, in which case it has no effect */
  propose(proposal: Proposal, options: ResolvedProposeOptions): ProposalCall {
    const { budget } = this.#context
    const sizeBytes = this.#admit(proposal)
    const call = new ProposalCall(this, options, proposal, sizeBytes)
    budget.addWaiting(sizeBytes)
    this.#pendingCount += 1
    this.#waiting.push(call)
    this.runtime.push(PROPOSALS_WAIT)
    this.meter?.began(call)
    return call
  }

  #admit({ commands }: Proposal): number {
    const { state, options } = this.runtime
    try {
      if (!options.forwardProposals && state.role !== 'leader') throw this.#notLeader()
      return this.#admission.admit(commands, this.#pendingCount)
    } catch (error) {
      this.meter?.failed(error)
      throw error
    }
  }

  /**
   * Reserves room for a call that a session keeps until its turn comes; `isHeld` for a call that had room before.
   * @throws RaftError RAFT_OVERLOADED, RAFT_TOO_LARGE
   */
  reserve(sizeBytes: number, isHeld: boolean): void {
    if (!isHeld) this.#admission.requireRoom(sizeBytes, this.#pendingCount)
    this.#context.budget.addWaiting(sizeBytes)
    this.#pendingCount += 1
  }

  /** Frees that room: the call's turn came, or nobody waits for it any more. */
  unreserve(sizeBytes: number): void {
    this.#pendingCount -= 1
    this.#context.budget.removeWaiting(sizeBytes)
    this.#onReleased()
  }

  /** The next batch for the core, whose role decides how much fits; null when nothing may go now. */
  next(): ProposalBatch | null {
    const { state, options } = this.runtime
    const isLeader = state.role === 'leader'
    if (!isLeader && !options.forwardProposals) {
      this.#rejectWaiting()
      return null
    }
    this.#isLeaderLost = !isLeader && this.#isUnheard()
    if (state.leaderId === null || this.#isLeaderLost || this.#isHeld || !this.#hasBroughtBack()) return null
    if (!isLeader && this.#forwards.isFull(this.#handed.size)) return null
    const calls = isLeader ? this.#takeRun() : this.#takeForward()
    const [first] = calls
    if (first === undefined) return null
    this.#lastBatchId += 1
    this.#handed.set(this.#lastBatchId, calls)
    return { id: this.#lastBatchId, entryType: first.entryType, commands: commandsOf(calls) }
  }

  /** Whether the message was for this room. */
  intercepts(from: NodeId, message: Message): boolean {
    // Even if tracing is off: no other room knows it.
    return this.traces?.intercepts(from, message) ?? message.type === 'traceContext'
  }

  /** Handles the core's output. */
  onOutput(output: Output): void {
    this.traces?.advance()
    for (const result of output.results) this.onResult(result)
    this.traces?.onMessages(output)
  }

  /** Handles the core's result for a batch or a forward. */
  onResult(result: ProposeResult): void {
    switch (result.type) {
      case 'appended':
        // The forwards from before this node led came earlier in the order, and have lost their place.
        this.#onAccepted(this.runtime.state.forwardNumber)
        return this.#onAppended(this.#takeHanded(result.id), result.firstIndex, result.term)
      case 'forwarded': {
        const calls = this.#takeHanded(result.id)
        this.traces?.forwarded(result.number, calls)
        return this.#forwards.sent(result.number, result.term, calls)
      }
      case 'noLeader':
        return this.#requeue(this.#takeHanded(result.id))
      case 'transferring':
        this.#isHeld = true
        return this.#requeue(this.#takeHanded(result.id))
      case 'accepted':
        this.#onAccepted(result.number)
        this.#forwards.accepted(result.number, result.firstIndex, result.term)
        return this.runtime.push(PROPOSALS_WAIT)
      case 'refused':
        this.#onRefused(result.number, result.refusal)
        return this.runtime.push(PROPOSALS_WAIT)
    }
  }

  /** What held the proposals up has ended: a leadership transfer, whatever its result, or the creation of the cluster. */
  release(): void {
    this.#isHeld = false
    this.runtime.push(PROPOSALS_WAIT)
  }

  close(): void {
    this.traces?.close()
    this.#heldBack.close()
    this.#forwards.close()
  }

  /** No proposal uses a store. */
  async idle(): Promise<void> {}

  #isUnheard(): boolean {
    return isCutOff(this.runtime.state) || this.#context.peers.isTakenForStranger
  }

  /** At the end of a turn: calls that waited for the leader's connection may go when the leader is heard from again. */
  endTurn(): void {
    this.meter?.noteStages()
    this.traces?.advance()
    if (this.#isLeaderLost && !this.#isUnheard()) this.runtime.push(PROPOSALS_WAIT)
  }

  /** The node entered a term. */
  onTerm(term: Term): void {
    this.#forwards.onTerm(term)
  }

  /** The entry at `index` was applied here. Called once for each index, in order. */
  onApplied(index: LogIndex, term: Term, result: unknown): void {
    this.#appended.onApplied(index, term, result)
    this.#forwards.onApplied(index, term, result)
  }

  /** The state jumped to `index` through a snapshot: this node can't tell what happened to the calls up to there. */
  onJumped(index: LogIndex): void {
    for (const call of this.#appended.takeUpTo(index)) {
      if (!call.isSettled) call.reject(jumpedError(call.firstIndex, index))
    }
  }

  placed(call: ProposalCall): void {
    this.#context.budget.removeWaiting(call.sizeBytes)
  }

  released(call: ProposalCall): void {
    this.#pendingCount -= 1
    if (call.stage !== 'appended') this.#context.budget.removeWaiting(call.sizeBytes)
    if (call.stage === 'waiting') this.#settledWaiting += 1
    if (call.forwardNumber !== 0) this.#forwards.released(call)
    if (this.#settledWaiting > COMPACT_AFTER) this.#compactWaiting()
    this.#onReleased()
  }

  /** There is more room than before: for calls that wait, and for a client that waits in `writable`. */
  #onReleased(): void {
    if (this.hasWaiting) this.runtime.push(PROPOSALS_WAIT)
    else if (this.#context.calls.awaitsCondition) this.runtime.wake()
  }

  /**
   * All calls that may go with the first one. Commands and steps of sessions go in separate batches, each in the order of its calls: a
   * session has an order of its own, and switching between the two at every call would cost the core an event each time.
   */
  #takeRun(): readonly ProposalCall[] {
    const calls: ProposalCall[] = []
    const others: ProposalCall[] = []
    for (const call of this.#takeWaiting()) {
      if (!this.#mayGo(call)) continue
      if (calls.length > 0 && call.entryType !== calls[0]?.entryType) others.push(call)
      else calls.push(call)
    }
    this.#requeue(others)
    return calls
  }

  /** Takes all calls that wait. Those that are rejected meanwhile no longer change the queue. */
  #takeWaiting(): readonly ProposalCall[] {
    const waiting = this.#waiting
    this.#waiting = new Queue()
    this.#settledWaiting = 0
    return waiting.toArray()
  }

  /** Whether the call is still wanted, in the term that it was made for. */
  #mayGo(call: ProposalCall): boolean {
    if (call.isSettled) return false
    const { ifTerm } = call.options
    if (ifTerm === undefined || ifTerm === this.runtime.state.currentTerm) return true
    call.reject(fencedError(ifTerm, this.runtime.state.currentTerm))
    return false
  }

  /** Takes as many whole calls as fit one message to the leader. */
  #takeForward(): readonly ProposalCall[] {
    const calls: ProposalCall[] = []
    const unfit: ProposalCall[] = []
    const others: ProposalCall[] = []
    const waiting = this.#waiting
    const { maxMessageBytes } = this.runtime.options.transport
    let [count, bytes] = [0, 0]
    // Calls that are rejected meanwhile must not change the queue being iterated.
    this.#waiting = new Queue()
    for (; waiting.first !== undefined; waiting.shift()) {
      const call = waiting.first
      if (!this.#mayGo(call)) continue
      if (calls.length > 0 && call.entryType !== calls[0]?.entryType) {
        others.push(call)
        continue
      }
      count += call.commands.length
      bytes += call.sizeBytes
      const fits = count <= MAX_COMMANDS_PER_MESSAGE && forwardBytes(count, bytes) <= maxMessageBytes
      if (!fits && calls.length > 0) break
      if (!fits) {
        unfit.push(call)
        ;[count, bytes] = [0, 0]
        continue
      }
      calls.push(call)
    }
    this.#waiting = waiting
    this.#requeue(others)
    // These were accepted while this node led, and are too large for one message to the leader.
    for (const call of unfit) {
      call.reject(
        tooLarge(`${call.commands.length} commands of ${call.sizeBytes} bytes don't fit one message to the leader`),
      )
    }
    return calls
  }

  #takeHanded(id: number): readonly ProposalCall[] {
    const calls = this.#handed.get(id) ?? []
    this.#handed.delete(id)
    return calls
  }

  #requeue(calls: readonly ProposalCall[]): void {
    if (calls.length === 0) return
    this.#waiting = new Queue([...calls, ...this.#waiting.toArray()])
  }

  #onRefused(number: number, refusal: ProposeRefusal): void {
    if (refusal === 'tooLarge') this.#forwards.refuseLargest(number)
    const isLast = number > this.#highestAccepted && !this.#forwards.isFollowedInLaterTerm(number)
    if (isLast && HOLDING_BACK.has(refusal)) this.#holdBack(number)
    else this.#forwards.refused(number, refusal)
  }

  #holdBack(number: number): void {
    const { term, calls } = this.#forwards.takeBack(number)
    if (calls.length > 0) this.#heldBack.add({ number, calls }, term)
  }

  /**
   * Puts the held-back calls first in the queue, and returns whether none remains held back. To keep the order of the calls this waits
   * until no forward is open. When that takes too long, they are rejected.
   */
  #hasBroughtBack(): boolean {
    if (this.#heldBack.isEmpty) return true
    if (this.#forwards.openCount > 0 || this.#handed.size > 0) {
      if (!this.#heldBack.isOverdue) return false
      this.#rejectOvertaken(Number.POSITIVE_INFINITY)
      return true
    }
    this.#requeue(this.#heldBack.take(this.runtime.state.currentTerm))
    return this.#heldBack.isEmpty
  }

  #onAccepted(number: number): void {
    this.#highestAccepted = Math.max(this.#highestAccepted, number)
    if (!this.#heldBack.isEmpty) this.#rejectOvertaken(number)
  }

  #rejectOvertaken(number: number): void {
    for (const call of this.#heldBack.takeOvertaken(number)) call.reject(overtakenError())
  }

  #onAppended(calls: readonly ProposalCall[], firstIndex: LogIndex, term: Term): void {
    let index = firstIndex
    for (const call of calls) {
      call.appendedAt(index, term)
      this.#appended.addOwn(call)
      index += call.commandCount
    }
  }

  #compactWaiting(): void {
    this.#waiting = new Queue(this.#waiting.toArray().filter((call) => !call.isSettled))
    this.#settledWaiting = 0
  }

  #rejectWaiting(): void {
    const unsettled = this.#takeWaiting().filter((call) => !call.isSettled)
    for (const call of unsettled) call.reject(this.#notLeader())
  }

  #notLeader(): NotLeaderError {
    return this.runtime.notLeader('forwardProposals is off and this node does not lead: propose on the leader')
  }
}
