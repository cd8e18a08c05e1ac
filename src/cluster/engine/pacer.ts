// Limits how many of a burst of calls are in flight. The rest wait in order, and a default timeout starts only when its
// call is sent. Otherwise 100,000 writes in one `Promise.all` would be refused or time out while queued. Calls that
// needn't keep their order with the burst, such as a login, use another lane and wait only for those in flight.
import { rejectWithCallerStack } from '../../base/caller-stack.js'
import { isRaftError, RaftError } from '../../base/errors.js'
import type { Clock, Timer } from '../../interfaces/clock.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { unwatchAbort, watchAbort } from '../../base/abort-watch.js'
import { Queue } from '../../base/queue.js'
import { rejectThrottled } from '../../node/platform/retry-throttle.js'
import { inCurrentContext } from './async-context.js'

/** A call's weight is 1, plus 1 for every `BYTES_PER_WEIGHT` bytes of its data. */
const BYTES_PER_WEIGHT = 512
/**
 * Maximum total weight of the calls in flight: about ten batched proposals, which even a slow cluster commits within a
 * call's timeout. The lanes in use share it equally.
 */
const MAX_IN_FLIGHT = 4_096
/** Limits of one lane, so that a full lane doesn't refuse the calls of another. */
const MAX_WAITING_CALLS = 250_000
const MAX_WAITING_WEIGHT = 1_000_000
/** How many levels of a command are weighed. The bound also ends the walk through a cyclic command. */
const WEIGHED_LEVELS = 5
/** How many checks in a row must find no success, for an outage. */
const OUTAGE_CHECKS = 10
const WAITED = 'it waited for the earlier calls of this process'

/** `timeoutMs` is the caller's own timeout, which includes the wait. Without it, only an outage ends the wait. */
export interface PaceOptions extends CallOptions {
  /** Calls start in order within a lane. @defaultValue '' */
  readonly lane?: string
}

export interface PacerTiming {
  readonly clock: Clock
  /** How long a lane may go without a successful call before that counts as an outage, in ms; may be Infinity. */
  readonly outageMs: number
}

/** @param vacate - frees the call's capacity early, before a long wait that mustn't hold back the lane */
type PacedCall<Result> = (vacate: () => void) => Promise<Result>

interface Plan<Result> extends CallOptions {
  readonly weight: number
  readonly call: PacedCall<Result>
}

interface Waiter {
  readonly hasTimeout: boolean
  readonly start: () => void
  readonly reject: (error: unknown) => void
}

interface Lane {
  readonly name: string
  /** In call order. A waiter that isn't in `waiting` any more is skipped. */
  order: Queue<Waiter>
  readonly waiting: Set<Waiter>
  waitingWeight: number
  inFlight: number
  successes: number
  outageTimer: Timer | null
}

export function weightOfCall(items: number, bytes: number): number {
  return items + Math.floor(bytes / BYTES_PER_WEIGHT)
}

/** Estimates the weight of any command, without encoding it. */
export function weightOfCommand(command: unknown): number {
  return weightOfCall(1, bytesIn(command, WEIGHED_LEVELS))
}

export class Pacer {
  /** The default lane is kept while idle, so that a lone call needn't create one. */
  readonly #main = newLane('')
  /** The other lanes that have calls in flight. */
  readonly #others = new Map<string, Lane>()
  readonly #timing: PacerTiming

  constructor(timing: PacerTiming) {
    this.#timing = timing
  }

  /** Whether calls wait in the default lane. */
  get hasWaiting(): boolean {
    return this.#main.waiting.size > 0
  }

  /**
   * Runs `call` once the calls in flight leave capacity for it; synchronously if they already do.
   * @throws RaftError RAFT_OVERLOADED, RAFT_TIMEOUT, RAFT_ABORTED, and the errors of `call`
   */
  run<Result>(weight: number, call: PacedCall<Result>, options: PaceOptions = {}): Promise<Result> {
    const lane = this.#laneOf(options.lane ?? '')
    const { timeoutMs, signal } = options
    const mustWait = lane.waiting.size > 0 || this.#isFull(lane)
    const plan = { weight, call, timeoutMs, signal }
    return mustWait && signal?.aborted !== true ? this.#enqueue(lane, plan) : this.#start(lane, plan)
  }

  #laneOf(name: string): Lane {
    let lane = name === '' ? this.#main : this.#others.get(name)
    if (lane === undefined) this.#others.set(name, (lane = newLane(name)))
    return lane
  }

  #isFull({ inFlight }: Lane): boolean {
    return inFlight * (this.#others.size + Math.sign(this.#main.inFlight)) >= MAX_IN_FLIGHT
  }

  async #start<Result>(lane: Lane, { weight, call, timeoutMs }: Plan<Result>): Promise<Result> {
    let isCounted = true
    const vacate = (): void => {
      if (!isCounted) return
      isCounted = false
      lane.inFlight -= weight
      this.#startNext(lane)
    }
    lane.inFlight += weight
    try {
      const result = await call(vacate)
      lane.successes += 1
      return result
    } catch (error) {
      // A caller's own timeout may be too short to show an outage.
      if (
        isCounted &&
        timeoutMs === undefined &&
        isRaftError(error, 'RAFT_TIMEOUT', 'RAFT_NO_LEADER', 'RAFT_VERSION')
      ) {
        rejectWaiting(lane, error.code, `an earlier call failed: ${error.message}`)
      }
      throw error
    } finally {
      vacate()
    }
  }

  #enqueue<Result>(lane: Lane, plan: Plan<Result>): Promise<Result> {
    const { weight, timeoutMs, signal } = plan
    if (lane.waiting.size >= MAX_WAITING_CALLS || lane.waitingWeight + weight > MAX_WAITING_WEIGHT) {
      const text = `${lane.waiting.size} calls of this process wait for their turn already`
      const advice = 'await some first, or add jobs with addMany or addBulk'
      return rejectThrottled(this.#timing.clock, new RaftError('RAFT_OVERLOADED', `${text}: ${advice}`))
    }
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        lane.waiting.delete(waiter)
        lane.waitingWeight -= weight
        timer?.cancel()
        if (signal !== undefined) unwatchAbort(signal, onAbort)
      }
      const waiter: Waiter = {
        hasTimeout: timeoutMs !== undefined,
        // Another call's end starts this one, whose `beforePropose` must still see its own request.
        start: inCurrentContext(() => {
          leave()
          resolve(this.#start(lane, plan))
        }),
        reject: (error) => {
          leave()
          rejectWithCallerStack({ resolve, reject }, error)
        },
      }
      const onAbort = (cause: unknown): void =>
        waiter.reject(new RaftError('RAFT_ABORTED', `the call was aborted while ${WAITED}`, { cause }))
      const timer = this.#after(timeoutMs, () =>
        waiter.reject(new RaftError('RAFT_TIMEOUT', `the call timed out while ${WAITED}`)),
      )
      if (signal !== undefined) watchAbort(signal, onAbort)
      // Drop the waiters that have left, which would pile up while the calls in flight wait out an outage.
      if (lane.order.size > 2 * lane.waiting.size) lane.order = new Queue([...lane.waiting])
      lane.order.push(waiter)
      lane.waiting.add(waiter)
      lane.waitingWeight += weight
      this.#watchForOutage(lane)
    })
  }

  /**
   * Detects an outage while the calls in flight have timeouts so long that none of them fails. It counts checks instead
   * of elapsed time, because making a large burst blocks this process.
   */
  #watchForOutage(lane: Lane, idleChecks = 0): void {
    if (lane.outageTimer !== null || lane.waiting.size === 0) return
    const { successes } = lane
    const { outageMs } = this.#timing
    lane.outageTimer = this.#after(outageMs / OUTAGE_CHECKS, () => {
      lane.outageTimer = null
      const idle = lane.successes > successes ? 0 : idleChecks + 1
      if (idle < OUTAGE_CHECKS) this.#watchForOutage(lane, idle)
      else rejectWaiting(lane, 'RAFT_TIMEOUT', `the cluster has answered no earlier call for ${outageMs} ms`)
    })
  }

  #after(ms: number | undefined, fire: () => void): Timer | null {
    const { clock } = this.#timing
    return ms === undefined || !Number.isFinite(ms) ? null : clock.schedule(clock.now() + ms, fire)
  }

  #startNext(lane: Lane): void {
    while (lane.waiting.size > 0 && !this.#isFull(lane)) {
      const next = lane.order.shift()
      if (next !== undefined && lane.waiting.has(next)) next.start()
    }
    if (lane.waiting.size > 0) return
    lane.outageTimer?.cancel()
    lane.outageTimer = null
    if (lane.inFlight === 0) this.#others.delete(lane.name)
  }
}

function newLane(name: string): Lane {
  return {
    name,
    order: new Queue(),
    waiting: new Set(),
    waitingWeight: 0,
    inFlight: 0,
    successes: 0,
    outageTimer: null,
  }
}

/**
 * Rejects the waiting calls that have no timeout of their own. Otherwise, in an outage, each group of them would be
 * sent and time out in turn.
 */
function rejectWaiting({ waiting }: Lane, code: RaftError['code'], reason: string): void {
  let error: RaftError | undefined
  for (const { hasTimeout, reject } of waiting) {
    if (!hasTimeout) reject((error ??= new RaftError(code, `it was not sent, because ${reason}`)))
  }
}

function bytesIn(value: unknown, levels: number): number {
  if (typeof value === 'string') return value.length
  if (ArrayBuffer.isView(value)) return value.byteLength
  if (typeof value !== 'object' || value === null || levels === 0) return 1
  let bytes = 1
  // Avoid `Object.values`, which allocates an array for each object of each call.
  if (Array.isArray(value)) for (const item of value) bytes += bytesIn(item, levels - 1)
  else for (const name in value) bytes += bytesIn((value as Record<string, unknown>)[name], levels - 1)
  return bytes
}
