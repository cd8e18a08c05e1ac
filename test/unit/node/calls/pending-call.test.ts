import { getEventListeners } from 'node:events'
import { RaftError } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import type { EndReason } from '../../../../src/node/rules/node-rules.js'
import { endText, PendingCall, PendingCalls } from '../../../../src/node/calls/pending-call.js'
import { errorOf, TestClock } from '../../../support/test-cluster.js'

class Call extends PendingCall<string> {
  endings = 0

  override endError(reason: EndReason): RaftError {
    return new RaftError('RAFT_TIMEOUT', reason)
  }

  protected override onSettled(): void {
    this.endings += 1
  }
}

const forever = Number.POSITIVE_INFINITY

describe('PendingCall', () => {
  test('a PendingCall settles once, with the first outcome', async () => {
    const calls = new PendingCalls(new TestClock())
    const call = new Call(calls, { signal: undefined, timeoutMs: 100 })
    call.resolve('value')
    call.resolve('another')
    call.reject(new Error('too late'))
    calls.endAll(undefined)
    expect(await call.promise).toBe('value')
    expect(call.endings).toBe(1)
  })

  test('a PendingCall times out at its deadline and not earlier, and never if the timeout is infinite', async () => {
    const clock = new TestClock(0)
    const calls = new PendingCalls(clock)
    const short = new Call(calls, { signal: undefined, timeoutMs: 100 })
    const long = new Call(calls, { signal: undefined, timeoutMs: 300 })
    const endless = new Call(calls, { signal: undefined, timeoutMs: forever })
    short.promise.catch(() => undefined)
    await clock.run(99)
    expect([short.isSettled, long.isSettled]).toEqual([false, false])
    await clock.run(11)
    expect([short.isSettled, long.isSettled]).toEqual([true, false])
    const ended = errorOf(long.promise)
    await clock.run(1e9)
    expect((await ended).message).toBe('timeout')
    expect(endless.isSettled).toBe(false)
    const stopped = errorOf(endless.promise)
    calls.endAll(undefined)
    expect((await stopped).message).toBe('stopped')
  })

  test('100,000 settled calls on one AbortSignal leak no listener or timer (H108)', { tags: 'slow' }, async () => {
    const clock = new TestClock()
    const calls = new PendingCalls(clock)
    const controller = new AbortController()
    let listeners = 0
    const { addEventListener, removeEventListener } = controller.signal
    controller.signal.addEventListener = (...args: Parameters<typeof addEventListener>) => {
      listeners += 1
      addEventListener.apply(controller.signal, args)
    }
    controller.signal.removeEventListener = (...args: Parameters<typeof removeEventListener>) => {
      listeners -= 1
      removeEventListener.apply(controller.signal, args)
    }
    for (let count = 0; count < 100_000; count++) {
      const call = new Call(calls, { signal: controller.signal, timeoutMs: 5_000 })
      if (count % 2 === 0) call.resolve('done')
      else {
        call.promise.catch(() => undefined)
        call.reject(new Error('done'))
      }
    }
    expect(listeners).toBe(0)
    expect(clock.timerCount).toBeLessThanOrEqual(1)
    await clock.run(6_000)
    expect(clock.timerCount).toBe(0)
  })

  test('calls on one AbortSignal share a single listener, even across nodes, and all reject on abort', async () => {
    const controller = new AbortController()
    const { signal } = controller
    const made = [1, 2].flatMap(() => {
      const calls = new PendingCalls(new TestClock())
      return Array.from({ length: 50 }, () => new Call(calls, { signal, timeoutMs: forever }))
    })
    expect(getEventListeners(signal, 'abort')).toHaveLength(1)
    made[0]?.resolve('done')
    const ended = Promise.allSettled(made.map(({ promise }) => promise))
    controller.abort(new Error('enough'))
    const statuses = (await ended).map(({ status }) => status)
    expect(statuses).toEqual(['fulfilled', ...Array.from({ length: 99 }, () => 'rejected')])
    expect(getEventListeners(signal, 'abort')).toHaveLength(0)
  })

  test.each([
    [[], '0123'],
    [[0], '123'],
    [[3], '012'],
    [[1, 2], '03'],
    [[2, 1], '03'],
    [[0, 3, 1], '2'],
    [[3, 2, 1, 0], ''],
  ])(
    'after the pending calls numbered %j have resolved, the remaining calls time out in the order in which they were created',
    async (settled, left) => {
      const clock = new TestClock(0)
      const calls = new PendingCalls(clock)
      const made = Array.from({ length: 4 }, () => new Call(calls, { signal: undefined, timeoutMs: 100 }))
      let ended = ''
      for (const [number, { promise }] of made.entries()) promise.catch(() => (ended += number))
      for (const number of settled) made[number]?.resolve('done')
      expect(calls.hasAwaited).toBe(left !== '')
      await clock.run(110)
      expect(ended).toBe(left)
      expect(calls.hasAwaited).toBe(false)
    },
  )

  test('PendingCalls uses a single timer for all deadlines', () => {
    const clock = new TestClock()
    const calls = new PendingCalls(clock)
    for (let count = 0; count < 100; count++) {
      new Call(calls, { signal: undefined, timeoutMs: 1_000 - count }).promise.catch(() => undefined)
    }
    expect(clock.timerCount).toBe(1)
    calls.endAll(undefined)
    expect(clock.timerCount).toBe(0)
  })
})

test.each(['no leader was known', 'no leader was known.'])(
  "when a node stops, the reason is appended to a pending call's error message %j with exactly one period in between",
  (text) => {
    const told = endText(text, 'stopped', new Error('the disk is gone'))
    expect(told).toBe('no leader was known. Why the node stopped: the disk is gone')
  },
)
