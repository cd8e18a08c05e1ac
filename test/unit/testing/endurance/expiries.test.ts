import { describe, expect, it } from 'vitest'
import { Expiries } from '../../../tools/src/endurance/expiries.js'

/** Returns a function that checks a read, for a key that is written between 0 and 100 ms. */
function oneKey(ttlMs = 1_000) {
  const expiries = new Expiries()
  expiries.add(['k'], { startMs: 0, endMs: 100 }, ttlMs)
  return (keys: string[], atMs: number) => expiries.check('a read', keys, { startMs: atMs, endMs: atMs })
}

describe('Expiries', () => {
  it.each([
    [1_000, 909],
    [60_000, 58_000],
  ])('a key with a TTL of %i ms must last %i ms, even while log time catches up', (ttlMs, leastMs) => {
    expect(() => oneKey(ttlMs)([], leastMs - 1)).toThrow("a read lacks 'k' 1 ms before its time")
    expect(() => oneKey(ttlMs)([], leastMs)).not.toThrow()
  })

  it('a key that is served over two seconds after its time is a violation', () => {
    expect(() => oneKey()(['k'], 3_100)).not.toThrow()
    expect(() => oneKey()(['k'], 3_101)).toThrow("a read has 'k' 2001 ms after its time")
  })

  it('a key that returns after it has expired is a violation', () => {
    const read = oneKey()
    read([], 1_000)
    expect(() => read(['k'], 1_001)).toThrow("a read has 'k', which was gone")
  })
})
