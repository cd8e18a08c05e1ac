// BullMQ's keys of deduplication: which job stands for a new one, and when a key ends.
import { beforeEach, expect, it } from 'vitest'
import type { Deduplication } from '../../../../../src/cluster/state/bullmq/commands.js'
import { BULL_LIMITS, RECORD_SIZE } from '../../../../../src/cluster/state/bullmq/limits.js'
import { STARTED, withLimits } from '../subject.js'
import { BullSubject } from './subject.js'

const RULE = { id: 'k', ttlMs: 0, extends: false, replaces: false, reschedules: false, keepsLast: false }

let q: BullSubject
beforeEach(() => void (q = new BullSubject()))

/** Null if the job is added, else the id of the one that stands for it. */
const put = (id: string, rule: Partial<Deduplication> = {}, delay = 0) =>
  q.put(id, { delay, deduplication: { ...RULE, ...rule } })
const untilOf = () => q.table.keys.get('k')!.until - STARTED

it('adds no job with the key of an unfinished one', () => {
  put('a', {}, 5)
  q.pass(5)
  expect(q.eventsOf(() => expect(put('b')).toBe('a'))).toEqual(['deduplicated a deduplicationId=k deduplicatedJobId=b'])
  q.take()
  expect(put('c')).toBe('a')
  q.complete('a')
  expect([put('d'), q.ids('wait')]).toEqual([null, 'd'])
})

it('keeps a key with a time until then, whatever becomes of its job', () => {
  put('a', { ttlMs: 10 })
  q.take()
  q.complete('a', { keepMs: 0 })
  q.pass(9)
  const others = [{}, { replaces: true }, { keepsLast: true }, { reschedules: true }, { extends: true }]
  expect(others.map((rule) => put('b', rule))).toEqual(others.map(() => 'a'))
  expect([put('b', { ttlMs: 10 }), untilOf()]).toEqual(['a', 10])
  q.pass(1)
  expect([q.table.keys.size, put('c')]).toEqual([0, null])
})

it('ends keys by their time, a bounded number at one entry, and ignores one that is over', () => {
  for (const [id, ttlMs] of [
    ['d', 3],
    ['c', 2],
    ['a', 1],
    ['b', 1],
  ] as const)
    put(id, { id, ttlMs })
  withLimits(BULL_LIMITS, { atOnce: 1 }, () => {
    q.pass(3)
    expect([[...q.table.keys.keys()], put('new', { id: 'd' })]).toEqual([['d', 'c', 'b'], null])
  })
})

it('extends the time of a key on request', () => {
  put('a', { ttlMs: 10 })
  q.pass(4)
  expect([put('b', { ttlMs: 10, extends: true }), untilOf(), put('c')]).toEqual(['a', 14, 'a'])
})

it('replaces a delayed job, with the time of its key unless that is extended', () => {
  const rule = { ttlMs: 10, replaces: true }
  put('a', rule, 50)
  q.pass(4)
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

it('gives a delayed job the delay of the new one on request', () => {
  put('a', {}, 50)
  q.pass(4)
  expect([put('b', {}, 20), q.job('a')?.rank]).toEqual(['a', STARTED + 50])
  expect([put('b', { reschedules: true }, 20), q.job('a')?.rank]).toEqual(['a', STARTED + 24])
  put('waits', { id: 'other' })
  expect([put('c', { id: 'other', reschedules: true }, 20), q.ids('wait')]).toEqual(['waits', 'waits'])
})

it('keeps the last job that came while the holder ran, and adds it afterwards', () => {
  const rule = { keepsLast: true, ttlMs: 1 }
  put('a', rule)
  put('early', rule)
  expect(q.table.keys.get('k')?.next).toBeNull()
  q.take()
  q.pass(4)
  const before = q.store.open.size
  expect([put('b', rule), put('c', rule), q.store.open.size - before]).toEqual(['a', 'a', 'cn{}{}k'.length])
  q.pass(1)
  q.complete('a')
  expect([q.ids('wait'), q.job('c')?.timestamp, put('d', rule)]).toEqual(['c', STARTED + 5, 'c'])
  expect(q.store.open.size).toBe('cn{}{}k'.length + RECORD_SIZE + 'kc'.length)
})

it('does not write the kept job over one that took its id meanwhile', () => {
  put('a')
  q.take()
  put('b', { keepsLast: true })
  q.put('b', { data: 'other' })
  q.complete('a')
  expect([q.job('b')?.data, q.table.keys.size]).toEqual(['other', 0])
})

it('frees a key on request, if the job that is named has it', () => {
  const free = (id?: string) => q.do('free', { key: 'k', id })
  put('a')
  expect([free('b'), free('a'), free(), put('b'), free(), put('c')]).toEqual([0, 1, 0, null, 1, null])
})

it('frees the key of a job that is removed, but not once another job has it', () => {
  put('a', { ttlMs: 10 })
  q.do('remove', { id: 'a', withChildren: false })
  expect(put('b', { ttlMs: 10 })).toBeNull()
  q.do('drop', { ids: ['b'], places: [q.job('b')?.place] })
  expect(put('c', { ttlMs: 10 })).toBeNull()
  q.pass(10)
  put('d')
  q.do('remove', { id: 'c', withChildren: false })
  expect(put('e')).toBe('d')
})
