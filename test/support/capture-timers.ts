// Lets a test of the Level database fire the system clock's timers itself. The clock is frozen, so the test file must
// replace it with a copy, through `vi.mock`.
import { onTestFinished, vi } from 'vitest'
import { systemClock } from '../../src/node/platform/system-clock.js'
import { turn } from './level-driver.js'

/** Returns a function that fires the timers of the feeds' probes. */
export function captureTimers(): () => Promise<void> {
  const timers: (() => void)[] = []
  const spy = vi.spyOn(systemClock, 'schedule').mockImplementation((_, fire) => (timers.push(fire), { cancel() {} }))
  onTestFinished(() => spy.mockRestore())
  return async () => {
    await turn()
    for (const fire of timers.splice(0)) fire()
  }
}
