// Pending calls: each settles exactly once, by its result, its deadline, its AbortSignal or the node stopping, and leaks no listener or
// timer (H101, H108).
import { rejectWithCallerStack } from '../../base/caller-stack.js'
import { RaftError, type RaftErrorCode, textOf } from '../../base/errors.js'
import type { Clock, Timer } from '../../interfaces/clock.js'
import type { ResolvedCallOptions } from '../options/call-options.js'
import type { Span } from '../options/spans.js'
import type { EndReason } from '../rules/node-rules.js'
import { unwatchAbort, watchAbort } from '../../base/abort-watch.js'
import { ignore } from '../../base/promises.js'
import type { ReentrantCalls } from './reentrant-calls.js'

/**
 * The advice in the error message for a proposal with an unknown outcome. Sessions use different advice, because their
 * retries are safe.
 */
export const CHECK_ADVICE = 'check whether it took effect before you retry'

/** Deadline resolution, in ms. Calls that expire within the same interval share a timer. */
const RESOLUTION_MS = 10

/** The subset of a call needed to end it on timeout or shutdown. */
interface EndedCall
  extends Pick<PendingCall<unknown>, 'end' | 'endError' | 'isAwaited' | 'isSettled' | 'needsAgreement'> {
  /** Links to the neighboring calls in the bucket. */
  earlier: EndedCall | null
  later: EndedCall | null
}

/**
 * Calls whose deadlines fall in the interval ending at `endsAt` (Infinity for calls without a deadline). They are kept
 * in a linked list, in insertion order, because a Set would cost more than all the other per-call bookkeeping here.
 */
class Bucket {
  readonly endsAt: number
  #first: EndedCall | null = null
  #last: EndedCall | null = null

  constructor(endsAt: number) {
    this.endsAt = endsAt
  }

  get isEmpty(): boolean {
    return this.#first === null
  }

  add(call: EndedCall): void {
    call.earlier = this.#last
    if (this.#last === null) this.#first = call
    else this.#last.later = call
    this.#last = call
  }

  remove(call: EndedCall): void {
    const { earlier, later } = call
    if (earlier === null) this.#first = later
    else earlier.later = later
    if (later === null) this.#last = earlier
    else later.earlier = earlier
    call.earlier = null
    call.later = null
  }

  /** Returns the calls in this deadline bucket as a new array. */
  toArray(): readonly EndedCall[] {
    const calls: EndedCall[] = []
    for (let call = this.#first; call !== null; call = call.later) calls.push(call)
    return calls
  }

  firstAwaited(): EndedCall | null {
    for (let call = this.#first; call !== null; call = call.later) if (call.isAwaited) return call
    return null
  }
}

/** A promise returned by the node. Subclasses determine which outcome to report if the call ends early. */
export abstract class PendingCall<T> {
  readonly promise: Promise<T>
  /** Span covering the whole call; null if tracing is off. */
  readonly span: Span | null
  readonly #calls: PendingCalls
  readonly #signal: AbortSignal | undefined
  readonly #onAbort: ((reason: unknown) => void) | undefined
  readonly #bucket: Bucket
  earlier: EndedCall | null = null
  later: EndedCall | null = null
  #resolve: (value: T) => void = ignore
  #reject: (error: unknown) => void = ignore
  #isSettled = false

  constructor(calls: PendingCalls, options: ResolvedCallOptions, span: Span | null = null) {
    this.span = span
    this.promise = new Promise<T>((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    this.#calls = calls
    this.#bucket = calls.add(this, options.timeoutMs)
    this.#signal = options.signal
    if (this.#signal === undefined) return
    this.#onAbort = (reason) => this.end('aborted', reason)
    watchAbort(this.#signal, this.#onAbort)
  }

  get isSettled(): boolean {
    return this.#isSettled
  }

  /** Whether a graceful stop waits for this call, time permitting. False for calls that may never settle. */
  get isAwaited(): boolean {
    return true
  }

  /** Whether the call ends when this node's state is contradicted, because its answer would come from that state. */
  get needsAgreement(): boolean {
    return false
  }

  /** Builds the error for a call that ends early. Its code and outcome depend on how far the call got. */
  abstract endError(reason: EndReason, cause: unknown): RaftError

  /** Releases the call's resources. Called once, when the call settles. */
  protected onSettled(): void {}

  /** Ends the call early, before it has a result. */
  end(reason: EndReason, cause: unknown): void {
    this.reject(this.endError(reason, cause))
  }

  resolve(value: T): void {
    if (!this.#settle()) return
    this.span?.end()
    this.#resolve(value)
  }

  reject(error: unknown): void {
    if (!this.#settle()) return
    this.span?.end(error)
    rejectWithCallerStack({ resolve: this.#resolve, reject: this.#reject }, error)
  }

  #settle(): boolean {
    if (this.#isSettled) return false
    this.#isSettled = true
    this.#calls.remove(this, this.#bucket)
    if (this.#signal !== undefined && this.#onAbort !== undefined) unwatchAbort(this.#signal, this.#onAbort)
    this.onSettled()
    return true
  }
}

/**
 * Returns the error code and message prefix for a call that ended early. `isLeaderless` means that the call needed a
 * leader and none was known.
 */
export function earlyEnd(
  reason: EndReason,
  isLeaderless = false,
): { readonly code: RaftErrorCode; readonly how: string } {
  switch (reason) {
    case 'aborted':
      return { code: 'RAFT_ABORTED', how: 'the call was aborted' }
    case 'stopped':
      return { code: 'RAFT_STOPPED', how: 'the node stopped' }
    case 'diverged':
      return { code: 'RAFT_DIVERGED', how: "this node's state was contradicted" }
    case 'timeout':
      return { code: isLeaderless ? 'RAFT_NO_LEADER' : 'RAFT_TIMEOUT', how: 'the deadline passed' }
    case 'innerCall': {
      const how =
        'the call was made from an apply on this node that is still running: awaiting it there deadlocks, so never ' +
        'await a call to a node inside its own apply; the call was abandoned'
      return { code: 'RAFT_TIMEOUT', how }
    }
  }
}

/**
 * Builds the message for a call that ended early. If a node failure ended it, `cause` is that failure and the message
 * includes it.
 */
export function endText(text: string, reason: EndReason, cause: unknown): string {
  if (reason !== 'stopped' || cause === undefined) return text
  const failure = textOf(cause)
  // Strip any trailing period first, because `text` may end with a full sentence from the node's status explanation.
  return text.includes(failure) ? text : `${text.replace(/\.$/, '')}. Why the node stopped: ${failure}`
}

/** The longest timeout of the calls' callers. It is finite, because a transport may encode messages as JSON. */
export function longestTimeoutOf(calls: readonly { readonly callerTimeoutMs: number }[]): number {
  let longestMs = 0
  for (const { callerTimeoutMs } of calls) longestMs = Math.max(longestMs, callerTimeoutMs)
  return Math.min(longestMs, Number.MAX_SAFE_INTEGER)
}

/** Tracks all unsettled calls of a node by deadline, using a single timer. */
export class PendingCalls {
  readonly #clock: Clock
  readonly #reentrant: ReentrantCalls | null
  readonly #explain: () => string | null
  readonly #isHeldUp: () => boolean
  /**
   * Buckets keyed by `endsAt`. Empty ones are dropped, except `#latest`: most calls have the same timeout and go into
   * the previous call's bucket.
   */
  readonly #buckets = new Map<number, Bucket>()
  #latest = new Bucket(Number.NaN)
  #armedFor = Number.POSITIVE_INFINITY
  #timer: Timer | undefined
  #isClosed = false
  /** Set while a stopping node drains its pending calls. */
  #onRemoved: (() => void) | null = null

  /**
   * @param explain - returns what the node is waiting for, as worded in its status
   * @param isHeldUp - whether the node knows a leader, but hasn't heard from it for an election timeout, or waits for a
   * comparison to agree
   */
  constructor(
    clock: Clock,
    reentrant: ReentrantCalls | null = null,
    explain: () => string | null = () => null,
    isHeldUp: () => boolean = () => false,
  ) {
    this.#clock = clock
    this.#reentrant = reentrant
    this.#explain = explain
    this.#isHeldUp = isHeldUp
  }

  /**
   * Returns the explanation to append to the error of a call that no leader answered; empty while the node is
   * serving and a leader is responding.
   */
  whyUnanswered(isLeaderless: boolean): string {
    return isLeaderless || this.#isHeldUp() ? `. ${this.#explain() ?? 'No leader is known.'}` : ''
  }

  /** Whether the node has stopped and ended all calls. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Whether new calls are rejected because the node is stopping or has stopped. */
  get refusesNew(): boolean {
    return this.#isClosed || this.#onRemoved !== null
  }

  /** Starts draining for shutdown. From now on, `onRemoved` is called for each awaited call that settles. */
  refuseNew(onRemoved: () => void): void {
    this.#onRemoved = onRemoved
  }

  /** Whether a graceful stop still has a call to wait for. */
  get hasAwaited(): boolean {
    return this.#firstAwaited() !== null
  }

  /**
   * Describes one of the pending calls that a graceful stop waits for, by returning the error message that it would get
   * if the node stopped now; null if there is no such call.
   */
  describeAwaited(): string | null {
    return this.#firstAwaited()?.endError('stopped', undefined).message ?? null
  }

  #firstAwaited(): EndedCall | null {
    for (const bucket of this.#buckets.values()) {
      const call = bucket.firstAwaited()
      if (call !== null) return call
    }
    return null
  }

  /** Registers a call and returns its bucket. */
  add(call: EndedCall, timeoutMs: number): Bucket {
    const endsAt = Math.ceil((this.#clock.now() + timeoutMs) / RESOLUTION_MS) * RESOLUTION_MS
    const bucket = endsAt === this.#latest.endsAt ? this.#latest : this.#bucketOf(endsAt)
    bucket.add(call)
    this.#reentrant?.record(call)
    if (endsAt < this.#armedFor) this.#arm(endsAt)
    return bucket
  }

  remove(call: EndedCall, bucket: Bucket): void {
    bucket.remove(call)
    if (bucket !== this.#latest) this.#dropEmpty(bucket)
    if (call.isAwaited) this.#onRemoved?.()
  }

  /** Ends all calls when the node stops or fails. */
  endAll(cause: unknown): void {
    this.#isClosed = true
    this.#onRemoved = null
    this.#timer?.cancel()
    this.#timer = undefined
    this.#armedFor = Number.POSITIVE_INFINITY
    for (const bucket of [...this.#buckets.values()]) {
      for (const call of bucket.toArray()) call.end('stopped', cause)
    }
  }

  /** Ends the calls that would be answered from a state that another member contradicts. */
  endForDivergence(): void {
    const calls = [...this.#buckets.values()].flatMap((bucket) => bucket.toArray())
    for (const call of calls) if (call.needsAgreement) call.end('diverged', undefined)
  }

  #bucketOf(endsAt: number): Bucket {
    this.#dropEmpty(this.#latest)
    this.#latest = this.#buckets.get(endsAt) ?? new Bucket(endsAt)
    this.#buckets.set(endsAt, this.#latest)
    return this.#latest
  }

  #dropEmpty(bucket: Bucket): void {
    if (bucket.isEmpty) this.#buckets.delete(bucket.endsAt)
  }

  #arm(endsAt: number): void {
    this.#timer?.cancel()
    this.#armedFor = endsAt
    this.#timer = this.#clock.schedule(endsAt, () => this.#expire())
  }

  #expire(): void {
    const now = this.#clock.now()
    this.#timer = undefined
    this.#armedFor = Number.POSITIVE_INFINITY
    let next = Number.POSITIVE_INFINITY
    const due: EndedCall[] = []
    for (const bucket of this.#buckets.values()) {
      // Push one at a time: all calls may expire together, which would exceed the argument limit of a single `push`.
      if (bucket.endsAt <= now) for (const call of bucket.toArray()) due.push(call)
      else if (!bucket.isEmpty) next = Math.min(next, bucket.endsAt)
    }
    for (const call of due) call.end(this.#reentrant?.has(call) === true ? 'innerCall' : 'timeout', undefined)
    if (next < this.#armedFor) this.#arm(next)
  }
}

/** @throws RaftError RAFT_ABORTED when the signal was aborted before the call began. */
export function throwIfAborted({ signal }: ResolvedCallOptions): void {
  if (signal?.aborted !== true) return
  throw new RaftError('RAFT_ABORTED', 'the call was aborted before it began: nothing was done', {
    cause: signal.reason,
  })
}
