// Calls that wait for a condition: `ready`, `writable` and `waitFor`. The conditions are checked after every state
// change, in call order. There is no overhead while no call is waiting.
import { fromApplication } from '../../base/caller-stack.js'
import { RaftError } from '../../base/errors.js'
import type { ResolvedCallOptions } from '../options/call-options.js'
import type { EndReason } from '../rules/node-rules.js'
import { earlyEnd, endText, PendingCall, type PendingCalls } from './pending-call.js'

/** Maximum number of pending conditions. */
const MAX_CONDITIONS = 16_384

/** The condition that a call waits for. */
export interface Condition<T> {
  /** Returns a value once the condition holds, and undefined until then. If it throws, the call is rejected. */
  readonly check: () => T | undefined
  /** Describes the condition and why it isn't met, for error messages. */
  readonly describe: () => string
}

class ConditionCall<T> extends PendingCall<T> {
  readonly condition: Condition<T>

  constructor(calls: PendingCalls, options: ResolvedCallOptions, condition: Condition<T>) {
    super(calls, options)
    this.condition = condition
  }

  settleIfMet(): void {
    try {
      const value = this.condition.check()
      if (value !== undefined) this.resolve(value)
    } catch (error) {
      this.reject(fromApplication(error))
    }
  }

  override get isAwaited(): boolean {
    return false
  }

  override endError(reason: EndReason, cause: unknown): RaftError {
    const { code, how } = earlyEnd(reason)
    const text = `${how} while waiting for ${this.condition.describe()}`
    return new RaftError(code, endText(text, reason, cause), { cause })
  }
}

export class Conditions {
  readonly #calls: PendingCalls
  #waiting: ConditionCall<never>[] = []

  constructor(calls: PendingCalls) {
    this.#calls = calls
  }

  /** Whether no call is waiting, so that state changes need no check. */
  get isEmpty(): boolean {
    return this.#waiting.length === 0
  }

  /** Waits until `check` returns a value. Calls it now and after each change. @throws RaftError RAFT_OVERLOADED */
  watch<T>(options: ResolvedCallOptions, condition: Condition<T>): Promise<T> {
    if (this.#waiting.length >= MAX_CONDITIONS) {
      throw new RaftError(
        'RAFT_OVERLOADED',
        `${MAX_CONDITIONS} calls are waiting for conditions on this node: wait for fewer`,
      )
    }
    const call = new ConditionCall(this.#calls, options, condition)
    call.settleIfMet()
    if (!call.isSettled) this.#waiting.push(call as unknown as ConditionCall<never>)
    return call.promise
  }

  /** Re-evaluates all conditions after a state change, and settles the calls whose condition holds. */
  settleMet(): void {
    const calls = this.#waiting
    if (calls.length === 0) return
    // A condition is user code and may start another wait.
    this.#waiting = []
    for (const call of calls) if (!call.isSettled) call.settleIfMet()
    const waiting = calls.filter((call) => !call.isSettled)
    this.#waiting = [...waiting, ...this.#waiting]
  }
}
