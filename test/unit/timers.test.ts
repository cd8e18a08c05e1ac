import { afterEach, expect, it, vi } from 'vitest'
import { systemClock } from '../../src/node/platform/system-clock.js'
import * as Timers from '../../src/base/timers.js'

afterEach(() => void vi.useRealTimers())

it('the timers module finds the real timers even if it is loaded under fake timers', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'queueMicrotask', 'performance'] })
  // The query string makes this a fresh module instance, separate from the one that other tests loaded.
  const path = '../../src/base/timers.js?again'
  const { after, immediately, microtask, monotonicNow } = (await import(path)) as typeof Timers
  const beganMs = monotonicNow()
  await new Promise<void>((resolve) => microtask(resolve))
  await new Promise<void>((resolve) => immediately?.(resolve))
  await new Promise<void>((resolve) => after(5, resolve))
  expect(monotonicNow() - beganMs).toBeCloseTo(5)
})

it('systemClock uses real timers if performance.now() is not faked, even when setTimeout and Date are', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] })
  const fired = new Promise<void>((resolve) => systemClock.schedule(systemClock.now() + 5, resolve))
  expect(vi.getTimerCount()).toBe(0)
  await fired
})

// With fractional times, `now + delay - now` can be slightly more than `delay`, so a wait could outlast a test that
// advances by exactly `delay`.
it('systemClock.now() returns whole milliseconds under fake timers, even if the last real reading was fractional', async () => {
  const real = vi.spyOn(performance, 'now').mockReturnValue(Math.ceil(performance.now()) + 0.1)
  const beforeMs = systemClock.now()
  real.mockRestore()
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  const fakeMs = systemClock.now()
  expect(fakeMs).toBe(Math.ceil(beforeMs))
  // A real timer ends this wait and advances the frozen clock.
  await new Promise<void>((resolve) => Timers.after(1.5, resolve))
  expect(systemClock.now()).toBe(fakeMs + 2)
})
