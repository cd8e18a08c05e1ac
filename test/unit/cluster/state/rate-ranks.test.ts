// Tests which counter a full rate limiter evicts.
import { expect, it } from 'vitest'
import { RateRanks } from '../../../../src/cluster/state/rate-ranks.js'

const LIMIT = 5
const SIZE = 100

interface Counter {
  readonly key: string
  readonly began: number
  readonly limit: number
  drawn: number
}

/**
 * Creates a rate limiter that holds `SIZE` keys. The returned function counts a request and returns whether it is
 * allowed.
 */
function limiter(): (key: string) => boolean {
  const ranks = new RateRanks<Counter>((one, other) => one.began - other.began)
  const counters = new Map<string, Counter>()
  let time = 0
  return (key) => {
    const known = counters.get(key)
    const replaced = known ?? (counters.size === SIZE ? ranks.victim(SIZE) : undefined)
    if (replaced !== undefined) {
      ranks.delete(replaced)
      counters.delete(replaced.key)
    }
    const counter = known ?? { key, began: time++, limit: LIMIT, drawn: 0 }
    counter.drawn += 1
    counters.set(key, counter)
    ranks.add(counter)
    return counter.drawn <= LIMIT
  }
}

it.each([1, 2, 3, 4])(
  "after a flood with %i requests per key fills a rate limiter, a client can't reset its counter by alternating its own key with new keys",
  (count) => {
    const take = limiter()
    for (let at = 0; at < SIZE * count; at++) take(`flood ${Math.floor(at / count)}`)
    for (let at = 0; at < SIZE; at++) take(`single ${at}`)
    let allowed = 0
    for (let at = 0; at < 40; at++) {
      if (take('ada')) allowed += 1
      take(`between ${at}`)
    }
    expect(allowed).toBe(LIMIT)
  },
)
