import { describe, expect, it } from 'vitest'
import { Expiries } from '../../../tools/src/endurance/expiries.js'

/** Returns a function that checks a read, for a key that expires between 1,000 and 1,100 ms. */
function oneKey() {
  const expiries = new Expiries()
  expiries.add(['k'], { startMs: 0, endMs: 100 }, 1_000)
  return (keys: string[], atMs: number) => expiries.check('a read', keys, { startMs: atMs, endMs: atMs })
}

describe('Expiries', () => {
  it('a key that is missing before its time is a violation', () => {
    expect(() => oneKey()([], 999)).toThrow("a read lacks 'k' 1 ms before its time")
    expect(() => oneKey()([], 1_000)).not.toThrow()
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
