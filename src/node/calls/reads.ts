// Serves client reads on this node. All linearizable reads in a turn share one read index, which is requested with a
// fresh id after each refusal or change of term (H65). Each read then waits until that index is applied, and runs
// between two applies, never during one (H67, H130).
import { hasJumped } from '../../core/clocks.js'
import { leaseEnd } from '../../core/lease.js'
import { freshness } from '../../core/read-index.js'
import type { ReadOutcome } from '../../core/output.js'
import type { LogIndex, Term } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { Timer } from '../../interfaces/clock.js'
import type { ReadConsistency, ResolvedReadOptions } from '../options/call-options.js'
import type { Meter } from '../options/meter.js'
import type { PendingCalls } from './pending-call.js'
import { BLOCK_MS, SLOW_CALL_MS } from '../platform/delays.js'
import { ReadCall, type ReadOwner } from './read-call.js'
import type { CallsRuntime } from '../runtime/runtime.js'

/** Maximum number of pending reads. */
const MAX_PENDING_READS = 65_536

interface Attempt {
  readonly term: Term
  readonly calls: ReadCall[]
}

export class Reads implements ReadOwner {
  readonly calls: PendingCalls
  readonly #runtime: CallsRuntime
  /** Clients' reads that wait until the state has been compared. */
  #held: ReadCall[] = []
  /** Reads that need a read index. */
  #needingIndex: ReadCall[] = []
  /** Reads whose read index request is in flight, by attempt id. */
  readonly #attempts = new Map<number, Attempt>()
  #lastId = 0
  /** Reads waiting for their index to be applied, in no particular order. */
  #waiting: ReadCall[] = []
  /** The lowest log index that any read in `#waiting` is waiting to have applied. */
  #dueAt: LogIndex = Number.POSITIVE_INFINITY
  #retryTimer: Timer | undefined
  #pendingCount = 0
  /**
   * When the previous query of this `runDue` returned, if it was timed. The next one is timed from then, because reading
   * the clock costs more than a small query.
   */
  #returnedAt: number | null = null
  /** The commit index recovered from the stores at startup. No read sees an older state. */
  readonly #knownAtStart: LogIndex

  constructor(runtime: CallsRuntime, calls: PendingCalls) {
    this.calls = calls
    this.#runtime = runtime
    this.#knownAtStart = runtime.state.commitIndex
  }

  /** Whether a read may run now that `appliedIndex` is applied. */
  isDue(appliedIndex: LogIndex): boolean {
    return appliedIndex >= this.#dueAt
  }

  /** Queues one of the node's own reads. @throws RaftError RAFT_OVERLOADED */
  read<T>(query: () => T, options: ResolvedReadOptions): ReadCall {
    const call = this.#admit(query, options)
    this.#begin(call)
    return call
  }

  /** Queues a client's read. A held one begins only at `release`. @throws RaftError RAFT_OVERLOADED */
  readForClient<T>(query: () => T, options: ResolvedReadOptions, isHeld: boolean): ReadCall {
    const call = this.#admit(query, options)
    call.isOfClient = true
    if (isHeld) this.#held.push(call)
    else this.#begin(call)
    if (this.#held.length > MAX_PENDING_READS) this.#held = this.#held.filter((held) => !held.isSettled)
    return call
  }

  /** Begins the held reads, except those that are still held. */
  release(isHeld: (options: ResolvedReadOptions) => boolean): void {
    for (const call of this.#held.splice(0)) {
      if (call.isSettled) continue
      if (isHeld(call.options)) this.#held.push(call)
      else this.#begin(call)
    }
  }

  /**
   * Returns the read index requests to make: one for all reads that need a heartbeat round, and one for all lease
   * reads. Empty while no leader is known.
   */
  next(): readonly { readonly id: number; readonly byLease: boolean }[] {
    const { state } = this.#runtime
    if (state.leaderId === null) return []
    const calls = this.#needingIndex.filter((call) => !call.isSettled)
    this.#needingIndex = []
    return [false, true].flatMap((byLease) => {
      const alike = calls.filter((call) => call.takesLease === byLease)
      if (alike.length === 0) return []
      this.#lastId += 1
      this.#attempts.set(this.#lastId, { term: state.currentTerm, calls: alike })
      return [{ id: this.#lastId, byLease }]
    })
  }

  /** Handles the core's response to a read index request. */
  onOutcome(outcome: ReadOutcome): void {
    const attempt = this.#attempts.get(outcome.id)
    if (attempt === undefined) return
    this.#attempts.delete(outcome.id)
    if (outcome.type === 'ready') {
      for (const call of attempt.calls) {
        call.isByOwnLease = outcome.isByOwnLease ?? false
        this.#await(call, outcome.readIndex)
      }
      return
    }
    for (const call of attempt.calls) if (!call.isSettled) this.#needingIndex.push(call)
    // If the term has changed, retry the read index request immediately, because it may now succeed. In the same term,
    // retry after a delay to avoid a busy loop.
    if (attempt.term < this.#runtime.state.currentTerm) this.#runtime.push({ type: 'reads' })
    else this.#retryLater()
  }

  /** Resumes queued reads once a leader is known. */
  onLeader(): void {
    if (this.#needingIndex.length > 0) this.#runtime.push({ type: 'reads' })
  }

  /**
   * Runs every read whose index is applied. Only called between two applies. Returns a promise for each query that is still running: the
   * next apply waits for them.
   */
  runDue(appliedIndex: LogIndex): readonly Promise<unknown>[] {
    if (appliedIndex < this.#dueAt) return []
    const due = this.#waiting
    this.#waiting = []
    this.#dueAt = Number.POSITIVE_INFINITY
    const running: Promise<unknown>[] = []
    this.#returnedAt = null
    for (const call of due) {
      if (call.isSettled) continue
      if (call.needsIndex > appliedIndex) {
        this.#returnedAt = null
        this.#await(call, call.needsIndex)
        continue
      }
      const promise = this.#isStale(call, appliedIndex) ? undefined : this.#run(call, appliedIndex)
      if (promise !== undefined) running.push(promise)
    }
    return running
  }

  close(): void {
    this.#retryTimer?.cancel()
    this.#held = []
    this.#needingIndex = []
    this.#waiting = []
    this.#attempts.clear()
  }

  describeWait(): string {
    const { state, applyDelay } = this.#runtime
    if (applyDelay !== null) return applyDelay
    return state.leaderId === null ? 'no leader is known' : `the leader is '${state.leaderId}'`
  }

  /** Whether this node still holds its lease. A lease read is valid only if the lease outlasted the query (H68). */
  holdsLease(): boolean {
    const { clock, state } = this.#runtime
    return clock.now() < leaseEnd(state)
  }

  askAgain(call: ReadCall): void {
    this.#requestIndex(call)
  }

  hasLeader(): boolean {
    return this.#runtime.state.leaderId !== null
  }

  released(): void {
    this.#pendingCount -= 1
  }

  /** Runs a query, and times it unless it is the node's own, which a user couldn't make faster. */
  #run(call: ReadCall, appliedIndex: LogIndex): Promise<void> | undefined {
    if (!call.isOfClient) {
      this.#returnedAt = null
      return call.run(appliedIndex)
    }
    const { delays } = this.#runtime
    const { clock, blockedMs } = delays
    const beganAt = this.#returnedAt ?? clock.now()
    const running = call.run(appliedIndex)
    const returnedAt = clock.now()
    this.#returnedAt = returnedAt
    if (returnedAt - beganAt >= SLOW_CALL_MS) delays.recordCall('query', returnedAt - beganAt)
    if (running !== undefined) void this.#timeWait(running, { returnedAt, blockedMs })
    return running
  }

  /** A separate method, because a closure in `#run` would make V8 allocate a context for every read. */
  async #timeWait(
    running: Promise<void>,
    { returnedAt, blockedMs }: Record<'returnedAt' | 'blockedMs', number>,
  ): Promise<void> {
    const { delays } = this.#runtime
    await running
    const tookMs = delays.clock.now() - returnedAt - delays.blockedSince(blockedMs)
    if (tookMs >= BLOCK_MS) delays.recordWait('query', tookMs)
  }

  #admit(query: () => unknown, options: ResolvedReadOptions): ReadCall {
    if (this.#pendingCount >= MAX_PENDING_READS) {
      throw new RaftError('RAFT_OVERLOADED', `${MAX_PENDING_READS} reads are waiting on this node: read again later`)
    }
    this.#pendingCount += 1
    return new ReadCall(this, options, query)
  }

  #begin(call: ReadCall): void {
    if (call.options.consistency === 'local') this.#await(call, this.#localIndex(call))
    else this.#requestIndex(call)
  }

  #requestIndex(call: ReadCall): void {
    this.#needingIndex.push(call)
    if (this.#needingIndex.length > MAX_PENDING_READS) {
      this.#needingIndex = this.#needingIndex.filter((held) => !held.isSettled)
    }
    this.#runtime.push({ type: 'reads' })
  }

  #await(call: ReadCall, readIndex: LogIndex): void {
    if (call.isSettled) return
    call.needsIndex = this.#runtime.rules.readIndexOf(call.needsIndex, readIndex)
    this.#waiting.push(call)
    this.#dueAt = Math.min(this.#dueAt, call.needsIndex)
    if (this.#waiting.length > MAX_PENDING_READS) this.#waiting = this.#waiting.filter((held) => !held.isSettled)
    if (call.needsIndex <= this.#runtime.appliedIndex) this.#runtime.onReadDue()
  }

  /**
   * Returns the index that must be applied before a local read runs: normally the commit index known at startup. On a
   * leader, whose applied index always lags slightly, a read with `maxStalenessMs` waits for the commit index as of
   * now. It doesn't need the entries that are committed while it waits.
   */
  #localIndex(call: ReadCall): LogIndex {
    const { state } = this.#runtime
    if (state.role !== 'leader' || call.options.maxStalenessMs === Number.POSITIVE_INFINITY) return this.#knownAtStart
    const { commitIndex } = state
    const { now, ageMs } = this.#ageOf(commitIndex)
    call.freshAt = now - ageMs
    return commitIndex
  }

  #isStale(call: ReadCall, appliedIndex: LogIndex): boolean {
    const { maxStalenessMs } = call.options
    if (maxStalenessMs === Number.POSITIVE_INFINITY) return false
    const ageMs = this.#ageOf(appliedIndex, call.freshAt).ageMs
    if (ageMs <= maxStalenessMs) return false
    const age = ageMs === Number.POSITIVE_INFINITY ? 'of unknown age' : `up to ${Math.ceil(ageMs)} ms old`
    call.reject(
      new RaftError(
        'RAFT_STALE',
        `this node's state is ${age}, and maxStalenessMs is ${maxStalenessMs}: read on another node, or use a linearizable read`,
      ),
    )
    return true
  }

  /**
   * Returns the staleness of a state that includes everything up to `lastApplied` and everything committed at
   * `freshAt`.
   */
  #ageOf(lastApplied: LogIndex, freshAt = Number.NEGATIVE_INFINITY): { readonly now: number; readonly ageMs: number } {
    const { state, clock } = this.#runtime
    const clocks = { now: clock.now(), wallTime: clock.wallTime() }
    const { now } = clocks
    if (hasJumped(state, clocks)) return { now, ageMs: Number.POSITIVE_INFINITY }
    // The core's own `lastApplied` lags slightly behind the actual applies.
    const ageMs = freshness({ ...state, lastApplied }, now)
    return { now, ageMs: freshAt > state.clockJumpedAt ? Math.min(ageMs, now - freshAt) : ageMs }
  }

  #retryLater(): void {
    const { clock, settings } = this.#runtime
    this.#retryTimer ??= clock.schedule(clock.now() + settings.heartbeatIntervalMs / 4, () => {
      this.#retryTimer = undefined
      this.#runtime.push({ type: 'reads' })
    })
  }
}

const KINDS: readonly ReadConsistency[] = ['linearizable', 'lease', 'local']

/**
 * Counts client reads by consistency level, and reports to the instruments once per turn: a call per read would add noticeably to the cost
 * of a read.
 */
export class ReadTally {
  readonly #meter: Meter
  readonly #counts: Record<ReadConsistency, number> = { linearizable: 0, lease: 0, local: 0 }

  constructor(meter: Meter) {
    this.#meter = meter
  }

  add(consistency: ReadConsistency): void {
    this.#counts[consistency] += 1
  }

  /** Reports and resets the counts. Called at the end of each turn. */
  flush(): void {
    for (const consistency of KINDS) {
      const count = this.#counts[consistency]
      if (count === 0) continue
      this.#counts[consistency] = 0
      this.#meter.count('raft_reads_total', count, { consistency })
    }
  }
}
