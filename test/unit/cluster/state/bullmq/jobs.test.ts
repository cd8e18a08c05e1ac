// BullMQ job commands that need no worker: adding and changing jobs, and queue settings.
import { beforeEach, expect, it } from 'vitest'
import { BULL_LIMITS, RECORD_SIZE } from '../../../../../src/cluster/state/bullmq/limits.js'
import { jobOf } from '../../../bullmq/replica.js'
import { STARTED, withLimits } from '../state-replica.js'
import { BullReplica, childOf, refused } from './bull-replica.js'

const RULE = { id: 'key', ttlMs: 0, extends: false, replaces: false, reschedules: false, keepsLast: false }

let q: BullReplica
beforeEach(() => void (q = new BullReplica()))

const revive = (id: string, stage: string, more: object = {}) =>
  q.do('revive', { id, stage, resetsMade: false, resetsStarted: false, ...more })

it('BullMQ jobs added without an id get sequential ids, and a job with a duplicate id is ignored', () => {
  expect([q.put(undefined), q.put('own'), q.put('own', { data: '2' }), q.put(undefined)]).toEqual([
    '1',
    null,
    null,
    '4',
  ])
  expect(q.events().slice(2, 5)).toEqual(['added own name=n', 'waiting own', 'duplicated own'])
  expect(q.job('own')).toMatchObject({ data: '{}', isLifo: false, isOrphan: false, attemptsMade: 0, logs: [] })
})

it("a new BullMQ job's state and queue position depend on its lifo, priority and delay options and on whether it has children", () => {
  q.put('a')
  q.put('b')
  q.put('front', { isLifo: true })
  for (const [id, priority] of [
    ['low', 2],
    ['high', 1],
    ['next', 1],
  ] as const) {
    q.put(id, { priority, isLifo: true })
  }
  expect(q.eventsOf(() => q.put('late', { delay: 9, timestamp: 100 }))[1]).toBe('delayed late delay=109')
  expect(q.eventsOf(() => q.put('parent', { delay: 9, hasChildren: true }))[1]).toBe('waiting-children parent')
  expect([q.ids('wait'), q.ids('prioritized'), q.ids('delayed')]).toEqual(['front,a,b', 'high,next,low', 'late'])
})

it("a BullMQ job's id, name, data, options, parent and deduplication key all count towards the storage limit for queues", () => {
  q.put('pa')
  const before = q.store.open.size
  const job = { name: 'name', data: 'data!', opts: 'option', ...childOf('pa'), deduplication: RULE }
  const size =
    2 + 4 + 5 + 6 + 'key'.length + 'qpa'.length + (RECORD_SIZE + 2 * 'q:id'.length) + (RECORD_SIZE + 'keyid'.length)
  withLimits(BULL_LIMITS, { openSize: before + size - 1 }, () => expect(q.put('id', job)).toEqual(refused('openSize')))
  withLimits(BULL_LIMITS, { openSize: before + size }, () => expect(q.put('id', job)).toBeNull())
  expect(q.store.open.size).toBe(before + size)
})

it("a BullMQ job's worker name, progress, logs and error count towards the storage limit for queues", () => {
  q.open(2, { workerName: 'worker' })
  q.put('a')
  const before = q.store.open.size
  q.take({ client: 2 })
  q.do('progress', { id: 'a', value: '50' })
  q.do('log', { id: 'a', row: 'row', keep: 9 })
  q.do('retry', { id: 'a', isLifo: false, failedReason: 'why?', stacktrace: 'stack' })
  expect(q.store.open.size - before).toBe('worker50rowwhy?stack'.length + 8)
})

it('at the maximum number of BullMQ queues, commands that would create another queue are rejected, and other commands still work', () => {
  withLimits(BULL_LIMITS, { queues: 2 }, () => {
    expect(q.do('add', { jobs: [jobOf({ queue: 'r' }), jobOf({ queue: 's' })] })).toEqual(refused('queues'))
    expect([q.put('a', { queue: 'r' }), q.put('a'), q.open(2)]).toEqual([null, null, 1])
    expect([q.open(3, { queue: 's' }), q.do('trim', { queue: 's', keep: 0 })]).toEqual([refused('queues'), 0])
  })
})

it("updating a BullMQ job's progress stores the value and emits an event, while updating its data emits no event", () => {
  q.put('a')
  const change = (type: string) => expect(q.do(type, { id: 'a', value: type })).toBe(1)
  expect(q.eventsOf(() => ['data', 'progress'].map(change))).toEqual(['progress a data=progress'])
  expect([q.job('a'), q.do('data', { id: 'none', value: '' })]).toMatchObject([
    { data: 'data', progress: 'progress' },
    refused('noJob'),
  ])
})

it("a BullMQ job's log drops its oldest rows when full, but keeps the newest row even if that row alone exceeds the size limit", () => {
  q.put('a')
  const log = (row: string | undefined, keep = 9) => [q.do('log', { id: 'a', row, keep }), q.job('a')?.logs.join()]
  expect([log('x'), log('y'), log('z', 2), log(undefined, 1)]).toEqual([
    [1, 'x'],
    [2, 'x,y'],
    [2, 'y,z'],
    [1, 'z'],
  ])
  withLimits(BULL_LIMITS, { logSize: 18 }, () => {
    expect([log('1'), log('22'), log('longer than all')]).toEqual([
      [2, 'z,1'],
      [1, '22'],
      [1, 'longer than all'],
    ])
  })
  withLimits(BULL_LIMITS, { openSize: q.store.open.size }, () => expect(log('short', 1)).toEqual([1, 'short']))
})

it('the `postpone` command applies only to a delayed job, and counts the new delay from now', () => {
  q.put('a', { delay: 5 })
  q.put('waits')
  q.advance(2)
  expect(['a', 'waits'].map((id) => q.do('postpone', { id, delay: 9 }))).toEqual([1, refused('otherStage')])
  expect(q.job('a')).toMatchObject({ delay: 9, rank: STARTED + 11 })
})

it('the `prioritize` command repositions a waiting job, and only stores the new priority of a job in another state', () => {
  for (const id of ['a', 'b', 'c']) q.put(id)
  q.put('late', { delay: 5 })
  const prioritize = (id: string, priority: number, isLifo = false) => q.do('prioritize', { id, priority, isLifo })
  expect([prioritize('a', 2), prioritize('b', 2, true), prioritize('late', 3)]).toEqual([1, 1, 1])
  expect([q.ids('prioritized'), q.job('late')]).toMatchObject(['b,a', { stage: 'delayed', priority: 3 }])
  prioritize('a', 0)
  expect(q.ids('wait')).toBe('c,a')
})

it('a promoted delayed job goes to the back of the wait list', () => {
  q.put('a', { delay: 5, isLifo: true })
  q.put('b')
  expect(revive('a', 'failed')).toEqual(refused('otherStage'))
  expect(q.eventsOf(() => expect(revive('a', 'delayed')).toBe(1))).toEqual(['waiting a prev=delayed'])
  expect([q.ids('wait'), q.job('a')?.delay]).toEqual(['b,a', 0])
})

it('the `revive` command requeues a finished job, clears its result or error, and optionally resets its attempt counters', () => {
  for (const id of ['good', 'bad']) q.begin(id)
  q.complete('good', { failedReason: 'earlier' })
  q.fail('bad')
  q.put('waits')
  revive('good', 'completed', { resetsMade: true })
  revive('bad', 'failed', { resetsStarted: true })
  expect(q.job('good')).toMatchObject({
    result: '',
    failedReason: 'earlier',
    processedOn: null,
    attemptsMade: 0,
    attemptsStarted: 1,
  })
  expect([q.job('bad'), q.ids('wait')]).toMatchObject([
    { failedReason: '', attemptsMade: 1, attemptsStarted: 0 },
    'bad,good,waits',
  ])
})

it('manually retrying a failed BullMQ job queues it behind jobs of equal priority, and is rejected at the maximum number of unfinished jobs', () => {
  q.begin('a', { priority: 1 })
  q.fail('a')
  q.put('b', { priority: 1 })
  withLimits(BULL_LIMITS, { openJobs: 1 }, () => expect(revive('a', 'failed')).toEqual(refused('openJobs')))
  expect([revive('a', 'failed'), q.ids('prioritized')]).toEqual([1, 'b,a'])
})

it('the `reviveAll` command requeues all delayed jobs that are due by a given time, in bounded batches', () => {
  for (const delay of [1, 2, 3, 4]) q.put(`${delay}`, { delay })
  withLimits(BULL_LIMITS, { atOnce: 2 }, () => {
    const step = (until: number) => [q.do('reviveAll', { stage: 'delayed', until: STARTED + until }), q.ids('wait')]
    expect([step(3), step(3), step(9)]).toEqual([
      [1, '1,2'],
      [0, '1,2,3'],
      [0, '1,2,3,4'],
    ])
  })
})

it('updating BullMQ queue metadata returns the number of fields added or removed, and only the pause flag may exceed the metadata size limit', () => {
  const meta = (set: string[][], unset: string[] = []) => q.do('meta', { set, unset })
  expect([
    meta([
      ['a', '1'],
      ['b', '1'],
    ]),
    meta(
      [
        ['a', '2'],
        ['cc', '1'],
      ],
      ['b', 'none'],
    ),
  ]).toEqual([2, 2])
  withLimits(BULL_LIMITS, { metaSize: 21 }, () => {
    expect([meta([['paused', '2']]), meta([['d', '1']]), meta([['paused', '1']])]).toEqual([
      refused('metaSize'),
      refused('metaSize'),
      1,
    ])
  })
  expect([...q.table.head.meta.keys()]).toEqual(['a', 'cc', 'paused'])
})

it('no job is dispatched while the queue is paused', () => {
  q.do('pause', { isPaused: true })
  q.put('a')
  q.take({ room: 1 })
  q.do('pause', { isPaused: false })
  expect(q.events()).toEqual(['paused', 'added a name=n', 'waiting a', 'resumed', 'active a prev=waiting'])
})

it('a BullMQ queue without jobs is stored only if it has other state to keep, such as a rate limit window or a job id counter', () => {
  q.do('pause', { queue: 'resumed', isPaused: false })
  q.do('limit', { queue: 'limited', forMs: 5 })
  q.put('a', { queue: 'counted' })
  q.do('remove', { queue: 'counted', id: 'a', withChildren: false })
  expect([...q.store.tables.keys()]).toEqual(['q', 'limited', 'counted'])
})

it("a BullMQ job's data can be replaced by a smaller value even when the queues are over their storage limit", () => {
  q.put('a')
  withLimits(BULL_LIMITS, { openSize: 1 }, () => expect(q.do('data', { id: 'a', value: '1' })).toBe(1))
})
