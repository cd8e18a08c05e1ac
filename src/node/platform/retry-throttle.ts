// Keeps a caller's retry loop from starving the event loop. An error that is raised without I/O rejects in a microtask,
// so the loop would block the timers and messages that end the condition, and its own deadline too.
import { isRaftError } from '../../base/errors.js'
import type { Clock, Timer } from '../../interfaces/clock.js'
import { buildWide } from '../../base/process-wide.js'
import { SOON } from '../../base/timers.js'
import { systemClocks } from './system-clock.js'

/** Errors per window that are never delayed. */
const IMMEDIATE_ERRORS = 16
/** Errors of a burst that aren't delayed, so that a test can provoke them without advancing its clock. */
const BURST_ERRORS = 1_000
/** No burst is allowed for this long after a delayed error, so that a retry loop stays cheap, also in a simulation. */
const COOLDOWN_MS = 1_000
/** Above 0, so that a virtual clock advances during a retry loop. */
const WINDOW_MS = 10
/** How long the retries of delayed errors may block the event loop at the end of a window, in ms. */
const RETRY_SLICE_MS = 2
/** The share of the delayed errors that each window delivers regardless, so that new calls can't pile them up. */
const MIN_DELIVERED_SHARE = 1 / 16
/** Callers retry these even if they aren't `retryable`, as when a session's call names its `sequence`. */
const TEMPORARY = ['RAFT_DIVERGED', 'RAFT_NO_SPACE', 'RAFT_NOT_LEADER', 'RAFT_OVERLOADED', 'RAFT_VERSION'] as const

interface ThrottleWindow {
  readonly endsAt: number
  readonly timer: Timer
  delayed: (() => void)[]
  count: number
}

const windows = buildWide('throttle-windows', () => new WeakMap<Clock, ThrottleWindow>())
const cooldownEnds = buildWide('cooldown-ends', () => new WeakMap<Clock, number>())

/** Rejects with `error`: immediately, or at the end of the window if temporary errors keep repeating. */
export function rejectThrottled(clock: Clock, error: unknown): Promise<never> {
  const isRetryable = (error as { readonly retryable?: unknown } | null | undefined)?.retryable === true
  if (!isRetryable && !isRaftError(error, ...TEMPORARY)) return Promise.reject(error)
  const now = clock.now()
  const endsAt = now + WINDOW_MS
  const startTimer = (): Timer => clock.schedule(endsAt, () => void deliverDelayed(clock))
  const current = windows.get(clock) ?? { endsAt, timer: startTimer(), delayed: [], count: 0 }
  windows.set(clock, current)
  current.count += 1
  // Only a test's clock needs a burst. On the system's, it would use up a caller's attempts before any I/O happens. A
  // custom clock may run too, and pass the end of the window during slow calls, which must then yield to the timers.
  const allowsBurst = !systemClocks.has(clock) && now < current.endsAt && now >= (cooldownEnds.get(clock) ?? now)
  if (current.count <= (allowsBurst ? BURST_ERRORS : IMMEDIATE_ERRORS)) return Promise.reject(error)
  cooldownEnds.set(clock, now + COOLDOWN_MS)
  return new Promise((_, reject) => current.delayed.push(() => reject(error)))
}

/** Delivers the delayed errors, and cancels the timer. */
export function endThrottleWindow(clock: Clock): void {
  for (const reject of takeDelayed(clock)) reject()
}

/**
 * Ends the window, and delivers its errors in order. If their callers retry and fail again, those not reached within a
 * slice move to the next window. Otherwise every turn of the event loop would encode the commands of all the callers.
 */
async function deliverDelayed(clock: Clock): Promise<void> {
  const delayed = takeDelayed(clock)
  let sliceEndsAt: number | undefined
  for (const [at, reject] of delayed.entries()) {
    const next = windows.get(clock)
    if (next !== undefined) {
      sliceEndsAt ??= clock.now() + RETRY_SLICE_MS
      if (clock.now() >= sliceEndsAt && at >= delayed.length * MIN_DELIVERED_SHARE) {
        next.delayed = delayed.slice(at).concat(next.delayed)
        return
      }
    }
    reject()
    // Let the caller run, so that its retry counts towards the slice.
    await SOON
  }
}

function takeDelayed(clock: Clock): readonly (() => void)[] {
  const current = windows.get(clock)
  windows.delete(clock)
  current?.timer.cancel()
  return current?.delayed ?? []
}
