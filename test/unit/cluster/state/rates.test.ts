// Rate limit counters: refunds, expiry order, and which limiter loses a counter at the limit.
import { beforeEach, expect, it } from 'vitest'
import { RATE_LIMITS } from '../../../../src/cluster/state/rates.js'
import { StateReplica, withLimits } from './state-replica.js'

let replica: StateReplica
beforeEach(() => void (replica = new StateReplica()))

const draw = (name: string, key: string, windowMs = 100) =>
  replica.send('rates', { type: 'draw', name, key, want: 1, windowMs })
const drawn = (name: string, key: string) => replica.state.parts.rates.get(name, key)?.drawn

it("refunding a rate-limited request lowers the counter only within the request's time window, and never below zero", () => {
  const { window } = draw('api', 'ada')
  const after = [window + 1, window, window].map((of) => {
    expect(replica.send('rates', { type: 'refund', name: 'api', key: 'ada', window: of })).toEqual({ type: 'noted' })
    return drawn('api', 'ada')
  })
  expect(after).toEqual([1, 0, 0])
  expect(replica.send('rates', { type: 'reset', name: 'none', key: 'ada' })).toEqual({ type: 'noted' })
})

it('each rate limit counter is evicted at the end of its own time window', () => {
  for (const windowMs of [30, 10, 20]) draw('api', `${windowMs}`, windowMs)
  const left = [9, 1, 10, 10].map((ms) => {
    replica.advance(ms)
    return ['10', '20', '30'].filter((key) => drawn('api', key)).join()
  })
  expect(left).toEqual(['10,20,30', '20,30', '30', ''])
})

it.each([
  [['a', 'b', 'c'], 'a'],
  [['c', 'a', 'b'], 'a'],
  [['b', 'b', 'a'], 'b'],
  [['a', 'b', 'b'], 'b'],
])(
  'when the rate limiters %j fill all counter slots, a counter is evicted from the limiter with the most counters, with ties broken by name',
  (names, crowded) => {
    withLimits(RATE_LIMITS, { counters: 3 }, () => {
      for (const [at, name] of names.entries()) expect(draw(name, `${at}`, 100 + at).crowded).toBeUndefined()
      expect(draw('new', 'ada').crowded).toBe(crowded)
      expect(names.findIndex((name, at) => !drawn(name, `${at}`))).toBe(names.indexOf(crowded))
    })
  },
)
