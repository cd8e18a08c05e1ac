// The platform's timers, which keep working while an application's test uses fake timers. The fake timers of Jest, Vitest and Sinon don't
// fire until the test advances them, so a test that awaits a cluster would hang. Waits therefore use both kinds, and the first to fire wins:
// a test may advance its timers, leave them alone, or switch between fake and real ones while a node runs.

type Globals = typeof globalThis
type Name = 'setTimeout' | 'clearTimeout' | 'setImmediate' | 'queueMicrotask'

/** All three use @sinonjs/fake-timers, which gives each fake its clock. That keeps the originals, as `_setTimeout` and so on. */
interface Fake {
  readonly clock?: { readonly [N in Name as `_${N}`]?: Globals[N] }
}

const realSetTimeout = original('setTimeout')
const realClearTimeout = original('clearTimeout')
const realSetImmediate = original('setImmediate')
const realQueueMicrotask = original('queueMicrotask')

/**
 * Offset that joins the readings of fake and real clocks into one monotonic time, ms. It stays 0 without fake timers. It is a whole number,
 * so that sums of fake times are exact: a rounding error would make a wait outlast a test that advances by just that long.
 */
let offsetMs = 0
let lastSource = performance
let lastReadMs = performance.now()

/** `performance.now`, which continues from its last value when a test replaces it. */
export function monotonicNow(): number {
  const source = performance
  const readMs = source.now()
  if (source !== lastSource || readMs < lastReadMs) offsetMs += Math.ceil(lastReadMs - readMs)
  lastSource = source
  lastReadMs = readMs
  return readMs + offsetMs
}

/**
 * `setTimeout`. Returns a function that cancels it.
 * @param isByClock - the caller waits again unless `monotonicNow` has moved. A fake timer combined with a real clock is of no use to it,
 *   and a test that advances its timers by a month would fire it millions of times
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
    // The time has passed, even if a frozen clock says otherwise.
    const lackingMs = dueMs - monotonicNow()
    if (lackingMs > 0 && isFake(performance)) offsetMs += Math.ceil(lackingMs)
    end()
  }, delayMs)
  return cancel
}

/** `setTimeout` for housekeeping: it doesn't keep the process alive, and a test that replaces the global timers never sees it. */
export function inBackground(delayMs: number, fire: () => void): () => void {
  const timer = realSetTimeout(fire, delayMs)
  // A browser's timers are numbers, and so are jsdom's.
  if (typeof timer === 'object') timer.unref()
  return () => realClearTimeout(timer)
}

/** `setImmediate`; null in a browser, which has none. */
export const immediately: ((run: () => void) => void) | null =
  typeof realSetImmediate === 'function' ? (run) => onBoth(realSetImmediate, globalThis.setImmediate, run) : null

/** `queueMicrotask`, which Jest fakes too. */
export function microtask(run: () => void): void {
  realQueueMicrotask(run)
}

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

/** The library may be loaded while the timers are fake. */
function original<N extends Name>(name: N): Globals[N] {
  const present = globalThis[name]
  return ((present as Fake | undefined)?.clock?.[`_${name}`] as Globals[N] | undefined) ?? present
}

function isFake(value: object | undefined): boolean {
  return (value as Fake | undefined)?.clock !== undefined
}
