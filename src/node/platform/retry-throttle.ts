// Keeps a caller's retry loop from starving the event loop. An error that is raised without I/O rejects in a microtask,
// so the loop would block the timers and messages that end the condition, and its own deadline too.
import { isRaftError } from '../../errors.js'
import type { Clock, Timer } from '../../interfaces/clock.js'

/** Errors per window that aren't delayed, so that a test can provoke a few without advancing its clock. */
const IMMEDIATE_ERRORS = 16
/** Above 0, so that a virtual clock advances during a retry loop. */
const WINDOW_MS = 10
/** Callers retry these even if they aren't `retryable`, as when a session's call names its `sequence`. */
const TEMPORARY = ['RAFT_NO_SPACE', 'RAFT_NOT_LEADER', 'RAFT_OVERLOADED', 'RAFT_VERSION'] as const

const windows = new WeakMap<Clock, { readonly timer: Timer; readonly delayed: (() => void)[]; count: number }>()

/** Rejects with `error`: immediately, or at the end of the window if temporary errors keep repeating. */
export function rejectThrottled(clock: Clock, error: unknown): Promise<never> {
  const isRetryable = (error as { readonly retryable?: unknown } | null | undefined)?.retryable === true
  if (!isRetryable && !isRaftError(error, ...TEMPORARY)) return Promise.reject(error)
  const startTimer = (): Timer => clock.schedule(clock.now() + WINDOW_MS, () => endThrottleWindow(clock))
  const current = windows.get(clock) ?? { timer: startTimer(), delayed: [], count: 0 }
  windows.set(clock, current)
  current.count += 1
  if (current.count <= IMMEDIATE_ERRORS) return Promise.reject(error)
  return new Promise((_, reject) => current.delayed.push(() => reject(error)))
}

/** Delivers the delayed errors, and cancels the timer. */
export function endThrottleWindow(clock: Clock): void {
  const current = windows.get(clock)
  windows.delete(clock)
  current?.timer.cancel()
  for (const reject of current?.delayed ?? []) reject()
}
