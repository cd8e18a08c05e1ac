// How log time advances while there are no writes, and how remaining time is reported.
import { EventEmitter } from 'node:events'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { type Clock, DueTicker, LogClock } from '../../../src/index.js'
import { ManualClock } from '../../../src/testing/index.js'

const START = 1_000_000
/** How far the clock advances in one step. */
const STEP_MS = 5

/** A fake node that applies immediately, and holds items that expire by log time. */
class FakeNode extends EventEmitter {
  isLeader = true
  logTime = 0
  ticks = 0
  error: Error | null = null
  readonly ends = new Map<string, number>()
  readonly #wallTime: () => number

  constructor(wallTime: () => number) {
    super()
    this.#wallTime = wallTime
  }

  /** Applies an entry. With `name`, it also adds an item that expires after `inMs`. */
  write(name?: string, inMs = 0): void {
    this.logTime = Math.max(this.logTime, this.#wallTime())
    for (const [each, at] of this.ends) if (at <= this.logTime) this.ends.delete(each)
    if (name !== undefined) this.ends.set(name, this.logTime + inMs)
    this.emit('applied', 1)
  }

  async tick(): Promise<void> {
    this.ticks += 1
    if (this.error !== null) throw this.error
    this.write()
  }

  nextDue(): number | null {
    return this.ends.size === 0 ? null : Math.min(...this.ends.values())
  }
}

describe('DueTicker', () => {
  let manual: ManualClock
  let timers: number
  let wallOffset: number
  let fakeNode: FakeNode

  beforeEach(() => {
    manual = new ManualClock({ wallTime: START })
    timers = 0
    wallOffset = 0
    const clock: Clock = {
      now: () => manual.now(),
      wallTime: () => manual.wallTime() + wallOffset,
      schedule(atMs, fire) {
        timers += 1
        let isSet = true
        const end = (): void => {
          if (isSet) timers -= 1
          isSet = false
        }
        const timer = manual.schedule(atMs, () => {
          end()
          fire()
        })
        return { cancel: () => (end(), timer.cancel()) }
      },
    }
    fakeNode = new FakeNode(() => clock.wallTime())
    const ticker = new DueTicker({
      node: fakeNode as never,
      nextDue: () => fakeNode.nextDue(),
      logTime: () => fakeNode.logTime,
      tick: () => fakeNode.tick(),
      clock,
    })
    onTestFinished(() => {
      ticker.stop()
      expect(timers).toBe(0)
      expect(fakeNode.listenerCount('applied') + fakeNode.listenerCount('role')).toBe(0)
    })
  })

  async function pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= STEP_MS) {
      manual.advance(Math.min(STEP_MS, left))
      // Let the promise chain of a tick run.
      for (let turn = 0; turn < 4; turn++) await Promise.resolve()
    }
  }

  it('the expiry timer (DueTicker) proposes no log entries while no item has a deadline', async () => {
    fakeNode.write()
    await pass(5_000)
    expect([fakeNode.ticks, timers]).toEqual([0, 0])
  })

  it("the expiry timer (DueTicker) proposes one clock-advancing log entry when an item's deadline arrives, and none earlier", async () => {
    fakeNode.write('a', 500)
    await pass(495)
    expect(fakeNode.ticks).toBe(0)
    await pass(10)
    expect([fakeNode.ticks, fakeNode.ends.size]).toEqual([1, 0])
    await pass(1_000)
    expect(fakeNode.ticks).toBe(1)
  })

  it('the expiry timer (DueTicker) is rescheduled after each expiry, and when an item with an earlier deadline is added', async () => {
    fakeNode.write('late', 1_000)
    fakeNode.write('early', 200)
    await pass(300)
    expect([...fakeNode.ends.keys()]).toEqual(['late'])
    await pass(800)
    expect([fakeNode.ticks, fakeNode.ends.size]).toEqual([2, 0])
  })

  it('the expiry timer (DueTicker) expires an item on time even if another log entry was written while it was waiting', async () => {
    fakeNode.write('a', 60_500)
    await pass(100)
    fakeNode.write('b', 3_600_000)
    await pass(60_400)
    expect([...fakeNode.ends.keys()]).toEqual(['b'])
  })

  it('the expiry timer (DueTicker) proposes nothing on a follower, and expires overdue items once the node becomes leader', async () => {
    fakeNode.isLeader = false
    fakeNode.write('a', 100)
    await pass(1_000)
    expect(fakeNode.ticks).toBe(0)
    fakeNode.isLeader = true
    fakeNode.emit('role', {})
    await pass(1)
    expect([fakeNode.ticks, fakeNode.ends.size]).toEqual([1, 0])
  })

  it('the expiry timer (DueTicker) proposes a clock-advancing log entry when the node becomes leader, and is cancelled when the node steps down', async () => {
    fakeNode.write('a', 10_000)
    fakeNode.emit('role', {})
    await pass(1)
    expect(fakeNode.ticks).toBe(1)
    fakeNode.isLeader = false
    fakeNode.emit('role', {})
    expect(timers).toBe(0)
  })

  it('the expiry timer (DueTicker) expires an item on time, with only a few extra log entries, when the wall clock jumps an hour ahead', async () => {
    fakeNode.write('a', 100_000)
    const { logTime } = fakeNode
    wallOffset = 3_600_000
    // Log time ignores the jump.
    const write = fakeNode.write.bind(fakeNode)
    fakeNode.write = () => {
      wallOffset = 0
      write()
      wallOffset = 3_600_000
    }
    await pass(99_900)
    expect(fakeNode.ends.size).toBe(1)
    expect(fakeNode.ticks).toBeLessThanOrEqual(4)
    await pass(200)
    expect(fakeNode.ends.size).toBe(0)
    expect(fakeNode.logTime - logTime).toBeLessThan(100_200)
  })

  it("the expiry timer (DueTicker) rate-limits its proposals when they fail to expire an item because the leader's clock went backwards", async () => {
    fakeNode.write('a', 100)
    wallOffset = -3_600_000
    await pass(1_000)
    expect(fakeNode.ends.size).toBe(1)
    expect(fakeNode.ticks).toBeGreaterThan(1)
    expect(fakeNode.ticks).toBeLessThanOrEqual(1_000 / 50)
  })

  it('the expiry timer (DueTicker) retries failed proposals until the overdue item expires', async () => {
    fakeNode.write('a', 100)
    fakeNode.error = new Error('no leader')
    await pass(300)
    expect(fakeNode.ticks).toBeGreaterThan(1)
    fakeNode.error = null
    await pass(100)
    expect(fakeNode.ends.size).toBe(0)
  })
})

describe('LogClock', () => {
  it("LogClock estimates the current time as the last log entry's timestamp plus the time elapsed since, without using the wall clock", () => {
    let logTime = 5_000
    let now = 100.5
    const clock = new LogClock({ logTime: () => logTime, now: () => now })
    expect(clock.now()).toBe(5_000)
    now += 250
    expect(clock.now()).toBe(5_250)
    logTime = 6_000
    expect(clock.now()).toBe(6_000)
  })
})
