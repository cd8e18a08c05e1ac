// Timers that keep working while an application's test uses fake timers. The fake timers of Jest, Vitest and Sinon
// don't fire until the test advances them, so a test that awaits a cluster would hang. Each wait therefore sets both a
// fake and a real timer, and the first to fire wins. A test may advance its timers, leave them alone, or switch between
// fake and real ones while a node runs.

type Globals = typeof globalThis
type Name = 'setTimeout' | 'clearTimeout' | 'setImmediate' | 'queueMicrotask'

/**
 * A faked global. Jest, Vitest and Sinon all use @sinonjs/fake-timers, which attaches a `clock` that keeps the
 * originals as `_setTimeout` and so on.
 */
interface Fake {
  readonly clock?: { readonly [N in Name as `_${N}`]?: Globals[N] }
}

const realSetTimeout = original('setTimeout')
const realClearTimeout = original('clearTimeout')
const realSetImmediate = original('setImmediate')
const realQueueMicrotask = original('queueMicrotask')

/**
 * Offset in ms added to `performance.now()`, so that time stays monotonic when a test switches between fake and real
 * clocks; 0 without fake timers. It is an integer to avoid rounding errors, which would leave a timer pending after a
 * test advances the clock by exactly its delay.
 */
let offsetMs = 0
let lastSource = performance
let lastReadMs = performance.now()

/** Returns `performance.now()`, adjusted to stay monotonic when a test replaces the clock. */
export function monotonicNow(): number {
  const source = performance
  const readMs = source.now()
  if (source !== lastSource || readMs < lastReadMs) offsetMs += Math.ceil(lastReadMs - readMs)
  lastSource = source
  lastReadMs = readMs
  return readMs + offsetMs
}

/**
 * Like `setTimeout`, but returns a function that cancels the timer.
 * @param isByClock - true if `fire` checks `monotonicNow` and sets a new timer when it is called too early. If the
 * timers are fake but the clock is real, only a real timer is then used. Otherwise a test that advances its timers by a
 * month would call `fire` millions of times
 */
export function after(delayMs: number, fire: () => void, isByClock = false): () => void {
  if (!isFake(setTimeout) || (isByClock && !isFake(performance))) {
    const timer = realSetTimeout(fire, delayMs)
    return () => realClearTimeout(timer)
  }
  const dueMs = monotonicNow() + delayMs
  const clearFake = clearTimeout
  const cancel = (): void => {
    clearFake(fake)
    realClearTimeout(real)
  }
  const end = (): void => {
    cancel()
    fire()
  }
  const fake = setTimeout(end, delayMs)
  const real = realSetTimeout(() => {
    // The real timer has fired. If the test's fake clock hasn't advanced as far, add the difference to the offset, so
    // that `monotonicNow` shows the delay as elapsed.
    const lackingMs = dueMs - monotonicNow()
    if (lackingMs > 0 && isFake(performance)) offsetMs += Math.ceil(lackingMs)
    end()
  }, delayMs)
  return cancel
}

/** Like `setTimeout`, for housekeeping. The timer doesn't keep the process alive and is invisible to fake timers. */
export function inBackground(delayMs: number, fire: () => void): () => void {
  const timer = realSetTimeout(fire, delayMs)
  // Timers are plain numbers in browsers and in jsdom.
  if (typeof timer === 'object') timer.unref()
  return () => realClearTimeout(timer)
}

/** A `setImmediate` that also works under fake timers; null in a browser, which has none. */
export const immediately: ((run: () => void) => void) | null =
  typeof realSetImmediate === 'function' ? (run) => onBoth(realSetImmediate, globalThis.setImmediate, run) : null

/** Calls the real `queueMicrotask`, which Jest also fakes. */
export function microtask(run: () => void): void {
  realQueueMicrotask(run)
}

/** Schedules microtasks more cheaply than queueMicrotask, which creates an async resource for each callback. */
export const SOON: Promise<void> = Promise.resolve()

function onBoth(real: (run: () => void) => unknown, present: typeof real, run: () => void): void {
  if (!isFake(present)) return void real(run)
  let hasRun = false
  const runOnce = (): void => {
    if (hasRun) return
    hasRun = true
    run()
  }
  present(runOnce)
  real(runOnce)
}

/** Returns the real implementation of a global, even if the library is loaded while timers are faked. */
function original<N extends Name>(name: N): Globals[N] {
  const present = globalThis[name]
  return ((present as Fake | undefined)?.clock?.[`_${name}`] as Globals[N] | undefined) ?? present
}

function isFake(value: object | undefined): boolean {
  return (value as Fake | undefined)?.clock !== undefined
}
