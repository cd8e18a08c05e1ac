// Limits how many of a burst of calls are in flight. The rest wait in order, and each call's timeout starts when it is
// sent. Otherwise 100,000 adds in one `Promise.all` would time out while queued, and delay the process's other calls.
import { isRaftError, RaftError } from '../../errors.js'
import { Queue } from '../../node/platform/queue.js'

/** A call's weight is 1, plus 1 for every `BYTES_PER_WEIGHT` bytes of its data. */
const BYTES_PER_WEIGHT = 512
/**
 * Maximum total weight of the calls in flight: about ten batched proposals, which even a slow cluster commits within a
 * call's timeout.
 */
const MAX_IN_FLIGHT = 4_096
const MAX_WAITING_CALLS = 250_000
const MAX_WAITING_WEIGHT = 1_000_000

interface Waiter {
  readonly weight: number
  readonly start: () => void
  readonly reject: (error: unknown) => void
}

export function weightOfCall(items: number, bytes: number): number {
  return items + Math.floor(bytes / BYTES_PER_WEIGHT)
}

export class Pacer {
  readonly #waiting = new Queue<Waiter>()
  #waitingWeight = 0
  #inFlight = 0

  /**
   * Runs `call` once the calls in flight leave capacity for it.
   * @throws RaftError RAFT_OVERLOADED, and the errors of `call`
   */
  run<Result>(weight: number, call: () => Promise<Result>): Promise<Result> {
    const mustWait = this.#waiting.size > 0 || this.#inFlight >= MAX_IN_FLIGHT
    return mustWait ? this.#enqueue(weight, call) : this.#start(weight, call)
  }

  async #start<Result>(weight: number, call: () => Promise<Result>): Promise<Result> {
    this.#inFlight += weight
    try {
      return await call()
    } catch (error) {
      if (isRaftError(error, 'RAFT_TIMEOUT', 'RAFT_NO_LEADER', 'RAFT_VERSION')) this.#rejectWaiting(error)
      throw error
    } finally {
      this.#inFlight -= weight
      if (this.#waiting.size > 0) this.#startNext()
    }
  }

  #enqueue<Result>(weight: number, call: () => Promise<Result>): Promise<Result> {
    if (this.#waiting.size >= MAX_WAITING_CALLS || this.#waitingWeight + weight > MAX_WAITING_WEIGHT) {
      const text = `${this.#waiting.size} calls of this process wait for their turn already`
      const advice = 'await some first, or add jobs with addMany or addBulk'
      return Promise.reject(new RaftError('RAFT_OVERLOADED', `${text}: ${advice}`))
    }
    this.#waitingWeight += weight
    return new Promise((resolve, reject) => {
      this.#waiting.push({ weight, start: () => resolve(this.#start(weight, call)), reject })
    })
  }

  #startNext(): void {
    while (this.#inFlight < MAX_IN_FLIGHT) {
      const next = this.#waiting.shift()
      if (next === undefined) return
      this.#waitingWeight -= next.weight
      next.start()
    }
  }

  /**
   * Rejects all waiting calls after a call in flight has failed. Otherwise, in an outage, each group of waiting calls
   * would be sent and time out in turn.
   */
  #rejectWaiting({ code, message }: RaftError): void {
    if (this.#waiting.size === 0) return
    const error = new RaftError(code, `it was not sent, because an earlier call failed: ${message}`)
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) next.reject(error)
    this.#waitingWeight = 0
  }
}
