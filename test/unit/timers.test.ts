import { afterEach, expect, it, vi } from 'vitest'
import { systemClock } from '../../src/node/platform/system-clock.js'
import type * as Timers from '../../src/timers.js'

afterEach(() => void vi.useRealTimers())

it('finds the real timers also if it is loaded while they are fake', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'queueMicrotask', 'performance'] })
  // The query makes it another module than the one that other tests have loaded.
  const path = '../../src/timers.js?again'
  const { after, immediately, microtask, monotonicNow } = (await import(path)) as typeof Timers
  const beganMs = monotonicNow()
  await new Promise<void>((resolve) => microtask(resolve))
  await new Promise<void>((resolve) => immediately?.(resolve))
  await new Promise<void>((resolve) => after(5, resolve))
  expect(monotonicNow() - beganMs).toBeCloseTo(5)
})

it('lets no fake timer wake the system clock while that is real, so that a test can skip a month', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] })
  const fired = new Promise<void>((resolve) => systemClock.schedule(systemClock.now() + 5, resolve))
  expect(vi.getTimerCount()).toBe(0)
  await fired
})
