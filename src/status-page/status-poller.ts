// Asks the other members for their statuses. All share one deadline, so a member that hangs can't block the page.
import type { Member } from '../core/types.js'
import type { RaftStatus } from '../node/reporting/status.js'
import { hasCode, isError, isPromise } from '../base/values.js'
import { isStatus } from './remote-status.js'

/** The argument passed to the `others` callback, which fetches the statuses of the other members. */
export interface MembersToAsk {
  /** All cluster members that this node knows of, excluding this node. */
  readonly members: readonly Member[]
  /** Aborted when the page stops waiting. */
  readonly signal: AbortSignal
}

/** Returns the statuses of the other members, in any order. Rejected and late ones are left out. */
export type Others = (asked: MembersToAsk) => readonly unknown[] | Promise<readonly unknown[]>

export interface PollResult {
  readonly statuses: readonly RaftStatus[]
  /**
   * Number of refused connections, which mean that no process is listening. A frozen process still accepts connections.
   */
  readonly refusals: number
  /** Why the other members couldn't be polled; null if they were. */
  readonly problem: string | null
}

/** Maximum number of pending requests, so that requests that never settle can't exhaust memory. */
const MAX_PENDING = 256

export class StatusPoller {
  readonly #others: Others
  readonly #timeoutMs: number
  /** Number of unsettled requests. */
  #open = 0

  constructor(others: Others, timeoutMs: number) {
    this.#others = others
    this.#timeoutMs = timeoutMs
  }

  /** Polls the members for their statuses. Never rejects. */
  async ask(members: readonly Member[]): Promise<PollResult> {
    if (this.#open >= MAX_PENDING) {
      return failed(`${this.#open} earlier requests are still pending. Cancel them when their signal aborts.`)
    }
    const stop = new AbortController()
    const late = Symbol('late')
    let timer: ReturnType<typeof setTimeout> | undefined
    const deadline = new Promise<typeof late>((resolve) => {
      timer = setTimeout(() => resolve(late), this.#timeoutMs)
    })
    try {
      const given = this.#others({ members, signal: stop.signal })
      // oxlint-disable-next-line no-restricted-properties -- the deadline belongs to this call
      const list = isPromise(given) ? await Promise.race([this.#count(given), deadline]) : given
      if (list === late) return failed(`they did not answer within ${this.#timeoutMs} ms.`)
      if (!Array.isArray(list)) return failed('others did not return an array.')
      let refusals = 0
      const onError = (error: unknown): void => void (refusals += Number(isRefusal(error)))
      const answers = await Promise.all(
        list.map(async (each: unknown) => {
          const answer = isPromise(each) ? this.#count(each).catch(onError) : each
          // oxlint-disable-next-line no-restricted-properties -- the deadline belongs to this call
          return Promise.race([answer, deadline])
        }),
      )
      return { statuses: answers.filter(isStatus), refusals, problem: null }
    } catch (error) {
      return failed(isError(error) ? error.message : String(error))
    } finally {
      clearTimeout(timer)
      stop.abort(new Error('the page stopped waiting'))
    }
  }

  #count<T>(promise: Promise<T>): Promise<T> {
    this.#open += 1
    const end = (): void => void (this.#open -= 1)
    promise.then(end, end)
    return promise
  }
}

function failed(problem: string): PollResult {
  return { statuses: [], refusals: 0, problem }
}

/** `fetch` and most other clients wrap the system's error in `cause`. The depth is limited because causes can form a cycle. */
function isRefusal(error: unknown, depth: number = 4): boolean {
  if (!isError(error) || depth === 0) return false
  return hasCode(error, 'ECONNREFUSED') || isRefusal(error.cause, depth - 1)
}
