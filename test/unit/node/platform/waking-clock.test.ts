import { uptime } from 'node:os'
import { describe, expect, test } from 'vitest'
import { linuxUptime, wakingClock } from '../../../../src/node/platform/waking-clock.js'
import { has } from '../../../support/facilities.js'

const HOUR = 3_600_000

/** A fake machine whose monotonic clock stops while it is suspended. */
class Machine {
  awakeMs = 100.5
  wallMs = 1_700_000_000_000
  upMs: number | null = 5_000
  uptimesRead = 0
  readonly now = wakingClock({
    now: () => this.awakeMs,
    wallTime: () => Math.floor(this.wallMs),
    uptime: () => {
      this.uptimesRead += 1
      return this.upMs
    },
  })

  pass(ms: number): void {
    this.awakeMs += ms
    this.sleep(ms)
  }

  sleep(ms: number): void {
    this.wallMs += ms
    if (this.upMs !== null) this.upMs += ms
  }
}

describe('wakingClock', () => {
  test('the suspend-aware clock equals the monotonic clock while the machine is awake, and reads the system uptime only once', () => {
    const machine = new Machine()
    for (let at = 0; at < 1_000; at++) {
      machine.pass(10.25)
      expect(machine.now()).toBe(machine.awakeMs)
    }
    expect(machine.uptimesRead).toBe(1)
  })

  test('the suspend-aware clock adds the duration of each system suspend to the monotonic time exactly once', () => {
    const machine = new Machine()
    machine.sleep(8 * HOUR)
    expect(machine.now() - machine.awakeMs).toBe(8 * HOUR)
    machine.pass(HOUR)
    machine.sleep(HOUR)
    expect(machine.now() - machine.awakeMs).toBe(9 * HOUR)
    machine.pass(10)
    expect(machine.now() - machine.awakeMs).toBe(9 * HOUR)
  })

  test('the suspend-aware clock rounds the duration of a system suspend down to whole milliseconds', () => {
    const machine = new Machine()
    machine.pass(0.25)
    machine.sleep(HOUR)
    expect(machine.now() - machine.awakeMs).toBe(HOUR - 1)
  })

  test('the suspend-aware clock does not mistake a wall clock adjustment for a system suspend', () => {
    const machine = new Machine()
    for (const jumpMs of [HOUR, -HOUR, 5_000]) {
      machine.wallMs += jumpMs
      machine.pass(10)
      expect(machine.now()).toBe(machine.awakeMs)
    }
  })

  test('when the system uptime and the wall clock disagree on how long the machine was suspended, the suspend-aware clock adds the shorter duration', () => {
    const ahead = new Machine()
    ahead.sleep(HOUR)
    ahead.wallMs += HOUR
    expect(ahead.now() - ahead.awakeMs).toBe(HOUR)
    const behind = new Machine()
    behind.sleep(HOUR)
    behind.wallMs -= HOUR / 2
    expect(behind.now() - behind.awakeMs).toBe(HOUR / 2)
  })

  test.each(['wallTime', 'uptime'] as const)(
    'the suspend-aware clock does not mistake a process pause just before it reads %s for a system suspend',
    (late) => {
      const machine = new Machine()
      let haltMs = 0
      const read = (source: typeof late, valueOf: () => number): number => {
        if (source === late) machine.pass(haltMs)
        if (source === late) haltMs = 0
        return valueOf()
      }
      const now = wakingClock({
        now: () => machine.awakeMs,
        wallTime: () => read('wallTime', () => machine.wallMs),
        uptime: () => read('uptime', () => machine.upMs as number),
      })
      // A wall clock jump makes wakingClock read the uptime.
      if (late === 'uptime') machine.wallMs += HOUR
      haltMs = 30_000
      now()
      expect(now()).toBe(machine.awakeMs)
      machine.sleep(HOUR)
      expect(now()).toBe(machine.awakeMs + HOUR)
    },
  )

  test('the suspend-aware clock falls back to the monotonic clock when the system uptime is unavailable', () => {
    const machine = new Machine()
    machine.upMs = null
    machine.sleep(HOUR)
    expect(machine.now()).toBe(machine.awakeMs)
  })
})

test.runIf(has('linux'))('linuxUptime returns the time since boot in milliseconds', () => {
  expect(Math.abs((linuxUptime() as number) - uptime() * 1_000)).toBeLessThan(60_000)
})
