// A single `read` call: its query, the index that must be applied before it runs, and its errors. A read never modifies
// the state, so the outcome of a failed read is always `rejected`.
import { fromApplication } from '../../base/caller-stack.js'
import type { LogIndex } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import { copyResult } from '../application/copy-result.js'
import type { ReadResult, ResolvedReadOptions } from '../options/call-options.js'
import type { EndReason } from '../rules/node-rules.js'
import { earlyEnd, endText, PendingCall, type PendingCalls } from './pending-call.js'
import { isThenable } from '../../base/promises.js'

/** The operations that a `ReadCall` needs from its owner, `Reads`. */
export interface ReadOwner {
  readonly calls: PendingCalls
  hasLeader(): boolean
  /** Whether this node currently holds the leader lease. */
  holdsLease(): boolean
  /** Requests a new read index for the call. */
  askAgain(call: ReadCall): void
  /** Describes what reads are waiting for. */
  describeWait(): string
  released(call: ReadCall): void
}

export class ReadCall extends PendingCall<ReadResult<unknown>> {
  readonly options: ResolvedReadOptions
  readonly #owner: ReadOwner
  readonly #query: () => unknown
  /** Index that must be applied locally before the query runs. */
  needsIndex: LogIndex
  /**
   * Freshness timestamp, in ms: once `needsIndex` is applied, the state includes everything committed at this time.
   * -Infinity if unknown.
   */
  freshAt: number = Number.NEGATIVE_INFINITY
  /** Whether the read may be served from a lease. Cleared if a lease expires during the query. */
  takesLease: boolean
  /** Whether the read index came from this node's own lease, without a heartbeat round. */
  isByOwnLease: boolean = false
  /** False for the node's own reads, such as that of a backup, whose results aren't copied. */
  isOfClient: boolean = false
  #isRunning = false
  #onEnd: (() => void) | undefined

  constructor(owner: ReadOwner, options: ResolvedReadOptions, query: () => unknown) {
    super(owner.calls, options)
    this.options = options
    this.#owner = owner
    this.#query = query
    this.needsIndex = options.minIndex
    this.takesLease = options.consistency === 'lease'
  }

  override get isAwaited(): boolean {
    return this.options.isOfNode !== true
  }

  override get needsAgreement(): boolean {
    return this.isOfClient && this.options.consistency !== 'local'
  }

  /** Runs the query now. If the query needs the state to stay unchanged for longer, returns a promise that never rejects. */
  run(index: LogIndex): Promise<void> | undefined {
    this.#isRunning = true
    let value: unknown
    let pending: Promise<unknown> | undefined
    try {
      value = this.#query()
      // Wrap it in a native promise: the application's `then` may throw, never call back, or call back twice.
      if (isThenable(value)) pending = Promise.resolve(value)
    } catch (error) {
      this.reject(fromApplication(error))
      return undefined
    }
    if (pending !== undefined) return this.#answerLater(pending, index)
    this.#answer(value, index)
    return undefined
  }

  /** A separate method, because its closures would make V8 allocate a context for every read. */
  #answerLater(pending: Promise<unknown>, index: LogIndex): Promise<void> {
    pending.then(
      (settled) => this.#answer(settled, index),
      (error) => this.reject(fromApplication(error)),
    )
    // An async query blocks the next apply, but only until the read call settles. Even if the query hangs, the call
    // settles at its deadline.
    return new Promise((resolve) => {
      this.#onEnd = resolve
    })
  }

  /**
   * Resolves the call. If the lease expired during the query, reruns the query instead, confirmed by a heartbeat round
   * (H68).
   */
  #answer(value: unknown, index: LogIndex): void {
    if (this.isSettled) return
    if (!this.isByOwnLease || this.#owner.holdsLease()) {
      // Commands wait until the call settles, so the copy shows the state at `index`, also after an async query.
      this.resolve({ value: this.isOfClient ? copyResult(value) : value, index })
      return
    }
    this.#isRunning = false
    this.takesLease = false
    this.#onEnd?.()
    this.#owner.askAgain(this)
  }

  override endError(reason: EndReason, cause: unknown): RaftError {
    const needsLeader = !this.#isRunning && this.options.consistency !== 'local'
    const isLeaderless = needsLeader && !this.#owner.hasLeader()
    const { code, how } = earlyEnd(reason, isLeaderless)
    const text = `${how} ${this.#isRunning ? 'while the query ran' : this.#describeWait(isLeaderless)}`
    const why = needsLeader ? this.#owner.calls.whyUnanswered(isLeaderless) : ''
    return new RaftError(code, endText(text + why, reason, cause), { cause })
  }

  protected override onSettled(): void {
    this.#onEnd?.()
    this.#owner.released(this)
  }

  #describeWait(isLeaderless: boolean): string {
    const index = this.needsIndex > 0 ? `, and index ${this.needsIndex} must be applied here first` : ''
    return `before the read could run${isLeaderless ? '' : `: ${this.#owner.describeWait()}`}${index}`
  }
}
