import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { MAX_DELAY_MS, systemClock, turnScheduler } from '../../../../src/node/platform/system-clock.js'
import { TickTimer } from '../../../../src/node/platform/tick-timer.js'
import { TestClock } from '../../../support/test-cluster.js'

describe('systemClock', () => {
  beforeEach(
    () => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date', 'setImmediate'] }),
  )
  afterEach(() => void vi.useRealTimers())

  test('a systemClock timer fires once, at its deadline', () => {
    const fire = vi.fn()
    systemClock.schedule(systemClock.now() + 50, fire)
    vi.advanceTimersByTime(49)
    expect(fire).not.toHaveBeenCalled()
    vi.advanceTimersByTime(1_000)
    expect(fire).toHaveBeenCalledTimes(1)
  })

  test('systemClock supports delays beyond the maximum of setTimeout (H107)', () => {
    const fire = vi.fn()
    const timer = systemClock.schedule(systemClock.now() + MAX_DELAY_MS + 1_000, fire)
    vi.advanceTimersByTime(MAX_DELAY_MS + 999)
    expect(fire).not.toHaveBeenCalled()
    vi.advanceTimersByTime(1)
    expect(fire).toHaveBeenCalledTimes(1)
    timer.cancel()
  })

  test('a cancelled systemClock timer never fires, even after it was re-armed for a long delay', () => {
    const fire = vi.fn()
    const timer = systemClock.schedule(systemClock.now() + MAX_DELAY_MS + 1_000, fire)
    vi.advanceTimersByTime(MAX_DELAY_MS + 1)
    timer.cancel()
    vi.advanceTimersByTime(5_000)
    expect(fire).not.toHaveBeenCalled()
    expect(vi.getTimerCount()).toBe(0)
  })
})

describe('turnScheduler', () => {
  test('turnScheduler runs callbacks in order on the given clock', async () => {
    const clock = new TestClock()
    const order: number[] = []
    const schedule = turnScheduler(clock)
    schedule(() => order.push(1))
    clock.schedule(clock.now(), () => order.push(2))
    schedule(() => order.push(3))
    expect(order).toEqual([])
    await clock.run(0)
    expect(order).toEqual([1, 2, 3])
  })
})

describe('TickTimer', () => {
  const make = () => {
    const clock = new TestClock(0)
    const ticks: number[] = []
    const timer = new TickTimer({
      clock,
      settings: { heartbeatIntervalMs: 100 },
      onTick: () => ticks.push(clock.now()),
    })
    return { clock, ticks, timer }
  }

  test('TickTimer fires at its deadline, also after being re-armed earlier or later', async () => {
    const { clock, ticks, timer } = make()
    timer.arm(100)
    timer.arm(200)
    await clock.run(150)
    expect(ticks).toEqual([])
    await clock.run(100)
    expect(ticks).toEqual([200])
    timer.arm(1_000)
    timer.arm(300)
    await clock.run(100)
    expect(ticks).toEqual([200, 300])
  })

  test("TickTimer doesn't fire while heartbeats keep postponing a follower's deadline, and isn't rescheduled when the deadline moves only slightly", async () => {
    const { clock, timer } = make()
    let wakeUps = 0
    const schedule = clock.schedule.bind(clock)
    const spy = vi.spyOn(clock, 'schedule').mockImplementation((at, fire) =>
      schedule(at, () => {
        wakeUps += 1
        fire()
      }),
    )
    for (let beat = 0; beat < 10; beat++) {
      timer.arm(clock.now() + 250)
      timer.arm(clock.now() + 251)
      await clock.run(100)
    }
    expect([wakeUps, spy.mock.calls.length]).toEqual([0, 10])
  })

  test("TickTimer isn't rescheduled for each write while a leader's deadline moves back and forth", async () => {
    const { clock, ticks, timer } = make()
    const schedule = vi.spyOn(clock, 'schedule')
    for (let write = 0; write < 4; write++) {
      timer.arm(clock.now() + 5, clock.now())
      timer.arm(100, clock.now())
      await clock.run(1)
    }
    expect(schedule).toHaveBeenCalledOnce()
    await clock.run(200)
    expect(ticks).toEqual([100])
  })

  test('when the Raft tick timer fires very late, it yields to the event loop once so that pending input is processed before the tick (H105)', async () => {
    const { clock, ticks, timer } = make()
    const order: string[] = []
    timer.arm(100)
    clock.jump(1_000)
    clock.schedule(clock.now(), () => order.push(`input, ${ticks.length} ticks before`))
    await clock.run(0)
    expect(order).toEqual(['input, 0 ticks before'])
    expect(ticks).toEqual([1_000])
  })

  test('after a second process pause, TickTimer again lets pending input run before the tick, if its deadline moved between the pauses (H105)', async () => {
    const { clock, ticks, timer } = make()
    timer.arm(100)
    clock.jump(1_000)
    clock.schedule(clock.now(), () => timer.arm(1_250))
    await clock.run(0)
    clock.jump(1_000)
    clock.schedule(clock.now(), () => ticks.push(-1))
    await clock.run(0)
    expect(ticks).toEqual([-1, 2_000])
  })

  test('a late TickTimer whose immediate tick moves the deadline sets no timer before that deadline', async () => {
    const clock = new TestClock(0)
    const tryTickNow = () => {
      timer.arm(400)
      return true
    }
    const timer = new TickTimer({ clock, settings: { heartbeatIntervalMs: 100 }, onTick: () => {}, tryTickNow })
    timer.arm(100)
    const schedule = vi.spyOn(clock, 'schedule')
    clock.jump(300)
    await clock.run(0)
    expect(schedule.mock.calls.map(([atMs]) => atMs)).toEqual([400])
    expect(timer.isPostponed).toBe(false)
  })

  test('a TickTimer that is only slightly late does not yield', async () => {
    const { clock, ticks, timer } = make()
    timer.arm(100)
    clock.jump(150)
    clock.schedule(clock.now(), () => ticks.push(-1))
    await clock.run(0)
    expect(ticks).toEqual([150, -1])
  })
})
