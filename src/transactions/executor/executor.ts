// The leader's side of calls, for one term: queues requests, runs them in batches, and proposes each batch's effects.
// One batch is in flight at a time, because the next needs the state that it leaves. The first batch has no calls: it
// brings new top-level fields, and shows every member that the requests of earlier terms will never take effect.
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import { isRaftError, textOf } from '../../base/errors.js'
import { Queue } from '../../base/queue.js'
import type { Timer } from '../../interfaces/clock.js'
import type { RunningHost, TransactionHost } from '../../node/layer-access.js'
import { sliceClockOf } from '../../node/platform/system-clock.js'
import type { LocalRequest } from '../calls/call.js'
import type { LocalLeader } from '../calls/caller.js'
import { channelOf, type Refusal, type Request, type Requests } from '../calls/messages.js'
import { MAX_CALLS, MAX_INPUT_LENGTH, maxCallBytes } from '../limits.js'
import { type Batch, SAMPLE_BATCH } from '../state/batch-format.js'
import { EXPIRY_INTERVAL_MS, type TransactionState } from '../state/transaction-state.js'
import { BatchBuilder, type KeySettings } from './batch-builder.js'
import { type QueuedRequest, queuedRequestOf } from './queued-request.js'
import { EXPIRED, QUEUE_FULL } from './refusals.js'
import { RemoteCallers } from './remote-callers.js'
import type { TransactionTable } from './transaction-table.js'

export interface ExecutorContext {
  readonly node: TransactionHost
  readonly host: RunningHost
  readonly replicated: TransactionState
  readonly table: TransactionTable
  readonly keys: KeySettings
  readonly refuseLocal: (number: number, term: Term, refusal: Refusal) => void
}

/** How long the transactions of a batch may run, in ms. A long round trip gets larger batches. */
const MIN_BATCH_MS = 10
const MAX_BATCH_MS = 50
/** The time limit of a resent call: this many ms, or this share of the election timeout if that is more. */
const MIN_RESENT_LIMIT_MS = 400
const RESENT_LIMIT_SHARE = 0.4

export class Executor implements LocalLeader {
  readonly term: Term
  readonly #context: ExecutorContext
  readonly #remote: RemoteCallers
  #queue = new Queue<QueuedRequest>()
  #queuedLength = 0
  /** Whether to propose the first batch without being asked. An unused part doesn't, so that it can still be removed. */
  #isWanted: boolean
  #hasBegun = false
  #isInFlight = false
  #isClosed = false
  /** Set while the executor waits after a batch was refused. */
  #pause: Timer | null = null
  /** The refusal of the last batch for lack of disk space, by which the next one is built. */
  #noSpace: Refusal | null = null
  /** When a batch of this term, which may remove expired keys, was last applied. */
  #sweptAt = Number.NEGATIVE_INFINITY
  #commitMs = 0
  #refusedCount = 0

  constructor(term: Term, context: ExecutorContext) {
    const { node, host, replicated } = context
    const channel = channelOf(node.path)
    this.term = term
    this.#context = context
    this.#remote = new RemoteCallers(term, (to, bytes) => host.channels.send(channel, bytes, to))
    this.#isWanted = replicated.hasBegun || node.path.length === 0
  }

  begin(): void {
    this.#isWanted = true
  }

  addLocal(caller: string, request: Request): LocalRequest {
    return this.#enqueue(queuedRequestOf(request, caller, null))
  }

  addRemote(from: NodeId, message: Requests): void {
    this.begin()
    for (const request of this.#remote.take(from, message)) {
      this.#enqueue(queuedRequestOf(request, message.caller, from))
    }
  }

  /** Proposes the next batch, if one is due. */
  endTurn(): void {
    if (!this.#isInFlight && this.#pause === null && this.#context.host.isServing) {
      if (!this.#hasBegun) this.#proposeFirst()
      else if (this.#queue.size > 0) this.#proposeNext()
    }
    if (!this.#isClosed) this.#remote.flush()
  }

  close(): void {
    this.#isClosed = true
    this.#pause?.cancel()
  }

  #enqueue(queued: QueuedRequest): QueuedRequest {
    const { length } = queued.request.input
    if (this.#queue.size >= MAX_CALLS || this.#queuedLength + length > MAX_INPUT_LENGTH) {
      this.#refuse(queued, QUEUE_FULL)
    } else {
      this.#queuedLength += length
      this.#queue.push(queued)
    }
    return queued
  }

  #proposeFirst(): void {
    const { node, host, replicated } = this.#context
    if (!this.#isWanted) return
    try {
      // Unlike a refused proposal, this isn't counted as a failure.
      host.check(SAMPLE_BATCH)
      const fields = replicated.fields.encodeNew(replicated.record.fields, maxCallBytes(node))
      this.#propose(this.#newBuilder().finish(fields), [])
    } catch (error) {
      this.#onRejected(error, [], false)
    }
  }

  #proposeNext(): void {
    const builder = this.#newBuilder()
    const isWaiting = this.#fill(builder)
    // A transaction may have stopped the node.
    if (this.#isClosed) return
    if (builder.isBroken) this.#putBack(builder.added)
    // An empty batch removes the expired keys for which a request waits.
    else if (builder.added.length > 0 || isWaiting) this.#propose(builder.finish(''), builder.added)
    if (!this.#isInFlight && this.#queue.size > 0) this.#context.host.wake()
  }

  #newBuilder(): BatchBuilder {
    const { node, host, replicated, table, keys } = this.#context
    const noSpace = this.#noSpace
    this.#noSpace = null
    const resentLimitMs = Math.max(MIN_RESENT_LIMIT_MS, Math.ceil(RESENT_LIMIT_SHARE * host.electionTimeoutMs))
    return new BatchBuilder(replicated, table, {
      term: this.term,
      keys,
      maxCallBytes: maxCallBytes(node),
      logTime: host.logTime(),
      resentLimitMs: host.isSimulated ? null : resentLimitMs,
      noSpace,
      areKeysSwept: node.clock.now() - this.#sweptAt < EXPIRY_INTERVAL_MS,
    })
  }

  /** Runs requests until the batch is full or its time is up. Returns whether a request waits for the next batch. */
  #fill(builder: BatchBuilder): boolean {
    const { clock } = this.#context.node
    const sliceClock = sliceClockOf(clock)
    const now = clock.now()
    const endsAt = sliceClock.now() + Math.min(Math.max(MIN_BATCH_MS, this.#commitMs / 2), MAX_BATCH_MS)
    for (let queued = this.#queue.first; queued !== undefined; queued = this.#queue.first) {
      if (!queued.isCancelled) {
        // First, because the transaction itself may abort its call.
        queued.mayTakeEffect = true
        const verdict = queued.request.deadline < now ? EXPIRED : builder.add(queued)
        queued.mayTakeEffect = verdict === 'added'
        if (verdict === 'later') return true
        if (verdict !== 'added') this.#refuse(queued, verdict)
      }
      this.#queue.shift()
      this.#queuedLength -= queued.request.input.length
      if (!builder.hasRoom || this.#isClosed || sliceClock.now() >= endsAt) break
    }
    return false
  }

  #propose(batch: Batch, requests: readonly QueuedRequest[]): void {
    const { node, host, replicated } = this.#context
    const proposedAt = node.clock.now()
    const onApplied = ({ index }: { readonly index: LogIndex }): void => {
      this.#sweptAt = node.clock.now()
      this.#commitMs = this.#sweptAt - proposedAt
      // The log has answered the callers, unless the batch was void. A wrapper of `apply` could change its result.
      if (replicated.appliedAt === index) this.#hasBegun = true
      else this.#putBack(requests)
    }
    const onEnded = (): void => {
      this.#isInFlight = false
      if (this.#queue.size > 0 || !this.#hasBegun) host.wake()
    }
    const onRejected = (error: unknown): void => this.#onRejected(error, requests, batch.addsData)
    try {
      void host.propose(batch, this.term).then(onApplied, onRejected).then(onEnded)
      this.#isInFlight = true
    } catch (error) {
      onRejected(error)
    }
  }

  #onRejected(error: unknown, requests: readonly QueuedRequest[], addsData: boolean): void {
    // The log answers the callers of such a batch, or the next leader's first batch does.
    if (isRaftError(error) && error.outcome === 'unknown') return this.#wait()
    for (const queued of requests) queued.mayTakeEffect = false
    if (this.#isClosed) return
    const code = isRaftError(error) ? error.code : 'RAFT_INVALID_OPTION'
    const refusal = { code, message: textOf(error), retryable: isRaftError(error) && error.retryable }
    if (code === 'RAFT_NO_SPACE' && addsData) {
      this.#noSpace = refusal
      this.#putBack(requests)
    } else if (code === 'RAFT_TOO_LARGE' && requests.length > 1) {
      for (const queued of requests) queued.runsAlone = true
      this.#putBack(requests)
    } else if (refusal.retryable || code === 'RAFT_LEADERSHIP_LOST') {
      this.#putBack(requests)
      this.#wait()
    } else if (requests.length > 0) {
      for (const queued of requests) this.#refuse(queued, refusal)
      this.#context.host.wake()
    } else {
      const fields = { code, reason: refusal.message }
      this.#context.host.warn("Transactions can't run, because a batch without calls is refused", fields, 'empty batch')
      this.#wait()
    }
  }

  /** Returns requests whose batch had no effect to the front of the queue. */
  #putBack(requests: readonly QueuedRequest[]): void {
    for (const queued of requests) {
      queued.mayTakeEffect = false
      this.#queuedLength += queued.request.input.length
    }
    this.#queue = new Queue([...requests, ...this.#queue.toArray()])
  }

  #wait(): void {
    const { node, host } = this.#context
    if (this.#isClosed) return
    this.#pause = node.clock.schedule(node.clock.now() + host.heartbeatIntervalMs, () => {
      this.#pause = null
      host.wake()
    })
  }

  #refuse({ request, caller, from }: QueuedRequest, refusal: Refusal): void {
    const { code, message: reason } = refusal
    const fields = { code, reason, refusedCalls: ++this.#refusedCount }
    this.#context.host.warn('Call of a transaction refused', fields, `transaction ${code}`)
    if (from === null) this.#context.refuseLocal(request.number, this.term, refusal)
    else this.#remote.refuse(caller, request.number, refusal)
  }
}
