// BullMQ deduplication keys: which existing job makes a new one a duplicate, and when a key expires.
import { beforeEach, expect, it } from 'vitest'
import type { Deduplication } from '../../../../../src/cluster/state/bullmq/commands.js'
import { BULL_LIMITS, RECORD_SIZE } from '../../../../../src/cluster/state/bullmq/limits.js'
import { STARTED, withLimits } from '../state-replica.js'
import { BullReplica } from './bull-replica.js'

const RULE = { id: 'k', ttlMs: 0, extends: false, replaces: false, reschedules: false, keepsLast: false }

let q: BullReplica
beforeEach(() => void (q = new BullReplica()))

/** Returns null if the job was added, otherwise the id of the existing job that it duplicates. */
const put = (id: string, rule: Partial<Deduplication> = {}, delay = 0) =>
  q.put(id, { delay, deduplication: { ...RULE, ...rule } })
const untilOf = () => q.table.keys.get('k')!.until - STARTED

it('a job is not added while an unfinished job holds its deduplication key', () => {
  put('a', {}, 5)
  q.advance(5)
  expect(q.eventsOf(() => expect(put('b')).toBe('a'))).toEqual(['deduplicated a deduplicationId=k deduplicatedJobId=b'])
  q.take()
  expect(put('c')).toBe('a')
  q.complete('a')
  expect([put('d'), q.ids('wait')]).toEqual([null, 'd'])
})

it('a BullMQ deduplication key with a TTL blocks duplicates until it expires, even after its job was removed', () => {
  put('a', { ttlMs: 10 })
  q.take()
  q.complete('a', { keepMs: 0 })
  q.advance(9)
  const others = [{}, { replaces: true }, { keepsLast: true }, { reschedules: true }, { extends: true }]
  expect(others.map((rule) => put('b', rule))).toEqual(others.map(() => 'a'))
  expect([put('b', { ttlMs: 10 }), untilOf()]).toEqual(['a', 10])
  q.advance(1)
  expect([q.table.keys.size, put('c')]).toEqual([0, null])
})

it('one log entry evicts a bounded number of expired deduplication keys, and an expired key no longer blocks new jobs', () => {
  for (const [id, ttlMs] of [
    ['d', 3],
    ['c', 2],
    ['a', 1],
    ['b', 1],
  ] as const) {
    put(id, { id, ttlMs })
  }
  withLimits(BULL_LIMITS, { atOnce: 1 }, () => {
    q.advance(3)
    expect([[...q.table.keys.keys()], put('new', { id: 'd' })]).toEqual([['d', 'c', 'b'], null])
  })
})

it('adding a duplicate BullMQ job with the `extend` option extends the TTL of the deduplication key', () => {
  put('a', { ttlMs: 10 })
  q.advance(4)
  expect([put('b', { ttlMs: 10, extends: true }), untilOf(), put('c')]).toEqual(['a', 14, 'a'])
})

it('a duplicate BullMQ job with the `replace` option replaces the delayed original, and extends the deduplication TTL only with `extend`', () => {
  const rule = { ttlMs: 10, replaces: true }
  put('a', rule, 50)
  q.advance(4)
  const events = q.eventsOf(() => expect(put('b', rule, 50)).toBeNull())
  expect(events.slice(0, 2)).toEqual(['removed a prev=delayed', 'deduplicated b deduplicationId=k deduplicatedJobId=a'])
  expect([q.ids('delayed'), untilOf(), put('c', { ...rule, extends: true }, 50), untilOf()]).toEqual([
    'b',
    10,
    null,
    14,
  ])
  expect([put('waits', { replaces: true }), q.table.keys.get('k')?.until]).toEqual([null, 0])
  expect(q.eventsOf(() => expect(put('e', rule)).toBe('waits'))).toEqual([])
})

it('adding a duplicate job with the `reschedules` option applies the new delay to the existing delayed job', () => {
  put('a', {}, 50)
  q.advance(4)
  expect([put('b', {}, 20), q.job('a')?.rank]).toEqual(['a', STARTED + 50])
  expect([put('b', { reschedules: true }, 20), q.job('a')?.rank]).toEqual(['a', STARTED + 24])
  put('waits', { id: 'other' })
  expect([put('c', { id: 'other', reschedules: true }, 20), q.ids('wait')]).toEqual(['waits', 'waits'])
})

it('with the `keepsLast` deduplication option, the last duplicate added while a BullMQ job is active is queued when that job finishes', () => {
  const rule = { keepsLast: true, ttlMs: 1 }
  put('a', rule)
  put('early', rule)
  expect(q.table.keys.get('k')?.next).toBeNull()
  q.take()
  q.advance(4)
  const before = q.store.open.size
  expect([put('b', rule), put('c', rule), q.store.open.size - before]).toEqual(['a', 'a', 'cn{}{}k'.length])
  q.advance(1)
  q.complete('a')
  expect([q.ids('wait'), q.job('c')?.timestamp, put('d', rule)]).toEqual(['c', STARTED + 5, 'c'])
  expect(q.store.open.size).toBe('cn{}{}k'.length + RECORD_SIZE + 'kc'.length)
})

it('a duplicate BullMQ job that was held back until the original finished does not overwrite a job added with the same id in the meantime', () => {
  put('a')
  q.take()
  put('b', { keepsLast: true })
  q.put('b', { data: 'other' })
  q.complete('a')
  expect([q.job('b')?.data, q.table.keys.size]).toEqual(['other', 0])
})

it('the `free` command releases a deduplication key, unless it is given the id of a job that does not hold the key', () => {
  const free = (id?: string) => q.do('free', { key: 'k', id })
  put('a')
  expect([free('b'), free('a'), free(), put('b'), free(), put('c')]).toEqual([0, 1, 0, null, 1, null])
})

it('removing a BullMQ job frees its deduplication key, unless another job has taken over the key', () => {
  put('a', { ttlMs: 10 })
  q.do('remove', { id: 'a', withChildren: false })
  expect(put('b', { ttlMs: 10 })).toBeNull()
  q.do('drop', { ids: ['b'], places: [q.job('b')?.place] })
  expect(put('c', { ttlMs: 10 })).toBeNull()
  q.advance(10)
  put('d')
  q.do('remove', { id: 'c', withChildren: false })
  expect(put('e')).toBe('d')
})
