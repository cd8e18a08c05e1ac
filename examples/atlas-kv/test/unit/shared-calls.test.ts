// Batches the requests of many clients into one call: each gets its own result, and they fail together.
import { describe, expect, it } from 'vitest'
import { SharedCalls } from '../../src/node/shared-calls.js'
import { SharedTurns } from '../../src/node/shared-turns.js'

function callsOf(call: (requests: readonly number[]) => Promise<readonly number[]>) {
  const made: (readonly number[])[] = []
  const shared = new SharedCalls<number, number>({
    turns: new SharedTurns({ now: () => 0, nextTurn: (look) => void setImmediate(look) }),
    call: (requests) => {
      made.push(requests)
      return call(requests)
    },
  })
  return { shared, made }
}

describe('SharedCalls', () => {
  it('the request batcher (SharedCalls) runs the first request immediately, and combines requests that arrive meanwhile into one call', async () => {
    const { shared, made } = callsOf(async (requests) => requests.map((request) => 10 * request))
    expect(await Promise.all([1, 2, 3].map((request) => shared.enqueue(request)))).toEqual([10, 20, 30])
    expect(made).toEqual([[1], [2, 3]])
  })

  it('when a batched call in the request batcher (SharedCalls) fails, every request in the batch is rejected, and the next batch still runs', async () => {
    const reason = new Error('no quorum')
    const { shared, made } = callsOf(async (requests) => {
      if (requests.includes(2)) throw reason
      return requests
    })
    const settled = await Promise.allSettled([1, 2, 3].map((request) => shared.enqueue(request)))
    expect(settled.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected'])
    expect(await shared.enqueue(4)).toBe(4)
    expect(made).toEqual([[1], [2, 3], [4]])
  })
})
