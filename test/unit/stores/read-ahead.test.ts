import { setImmediate as settle } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { readAhead } from '../../../src/stores/files/read-ahead.js'

function counting({ failsAt = Number.NaN } = {}) {
  const seen = { made: 0, isEnded: false }
  async function* source(): AsyncGenerator<number, void> {
    try {
      while (seen.made < 10) {
        await Promise.resolve()
        if (++seen.made === failsAt) throw new Error('damaged')
        yield seen.made
      }
    } finally {
      seen.isEnded = true
    }
  }
  return { seen, items: readAhead(source(), 3) }
}

it('the prefetching iterator readAhead reads no more than its limit of items ahead of the consumer', async () => {
  const { seen, items } = counting()
  await items.next()
  await settle()
  expect(seen.made).toBe(4)
  const rest = []
  for await (const item of items) rest.push(item)
  expect(rest).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10])
})

it('when its source fails, the prefetching iterator readAhead yields the items already read before it throws the error', async () => {
  const { items } = counting({ failsAt: 3 })
  expect([(await items.next()).value, (await items.next()).value]).toEqual([1, 2])
  await expect(items.next()).rejects.toThrow('damaged')
})

it('the prefetching iterator readAhead closes its source when the consumer stops early, and discards an error that the consumer never reached', async () => {
  for (const { seen, items } of [counting(), counting({ failsAt: 3 })]) {
    await items.next()
    await items.return()
    expect(seen.isEnded).toBe(true)
  }
  await settle()
})
