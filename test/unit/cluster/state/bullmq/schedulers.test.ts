// BullMQ job schedulers: the due time and id of each job, and what an upsert replaces.
import { beforeEach, expect, it } from 'vitest'
import { BULL_LIMITS } from '../../../../../src/cluster/state/bullmq/limits.js'
import { STARTED, withLimits } from '../state-replica.js'
import { BullReplica, refused } from './bull-replica.js'

const PLAIN = { id: 's', name: 'n', data: '{}', opts: '{}', shown: '{}', everyMs: 0, dueAt: 0, offsetMs: 0, startAt: 0 }

let q: BullReplica
beforeEach(() => void (q = new BullReplica()))

const idAt = (ms: number) => `repeat:s:${STARTED + ms}`
const every = (everyMs: number, more: object = {}) => q.do('schedule', { ...PLAIN, everyMs, ...more })
const at = (ms: number, more: object = {}) => every(0, { dueAt: STARTED + ms, ...more })
const scheduler = () => q.table.schedulers.get('s')!
const repeat = (more: object = {}) =>
  q.do('repeat', { id: 's', after: scheduler().jobId, dueAt: 0, opts: '{}', ...more })
const ids = () => [...q.table.jobs.keys()]

it.each([
  [{}, 30],
  [{ startAt: STARTED + 70 }, 70],
  [{ startAt: STARTED }, 30],
  [{ offsetMs: 40 }, 40],
  [{ offsetMs: 30 }, 130],
  [{ everyMs: 0, dueAt: STARTED + 55 }, 55],
])('a scheduler with %j makes its first job due at %i ms', (options, ms) => {
  q.advance(30)
  expect(every(100, options)).toEqual([idAt(ms), ms - 30])
  expect([q.job(idAt(ms)), q.put(undefined)]).toMatchObject([{ name: 'n', scheduler: ['s', ms - 30] }, '2'])
})

it('a fixed-interval BullMQ job scheduler stays aligned to its first due time and skips missed runs', () => {
  q.advance(30)
  every(100)
  expect(repeat()).toBe(idAt(130))
  q.advance(200)
  expect(repeat()).toBe(idAt(230))
  q.advance(250)
  expect([repeat(), scheduler().count]).toEqual([idAt(530), 4])
})

it('a cron-pattern BullMQ job scheduler adds its next job at the time that the worker computed, and ignores outdated or duplicate requests', () => {
  at(5)
  expect([repeat({ id: 'none' }), repeat({ after: 'earlier' }), repeat({ dueAt: STARTED + 9 })]).toEqual([
    null,
    null,
    idAt(9),
  ])
  expect(q.eventsOf(() => expect(repeat({ dueAt: STARTED + 5 })).toBeNull())).toEqual([`duplicated ${idAt(5)}`])
  expect([scheduler().offsetMs, at(-5)]).toEqual([0, [idAt(-5), 0]])
})

it("upserting a BullMQ job scheduler replaces its pending job without postponing the job's due time", () => {
  every(100, { startAt: STARTED + 70 })
  q.advance(20)
  expect([every(100, { data: 'new' }), ids(), q.job(idAt(70))?.data]).toEqual([[idAt(70), 50], [idAt(70)], 'new'])
  expect([every(50), ids(), scheduler().offsetMs]).toEqual([[idAt(20), 0], [idAt(20)], 70])
})

it('upserting a scheduler whose current job has already started schedules the next job for a later interval', () => {
  every(100)
  q.take()
  repeat()
  q.advance(100)
  q.take()
  expect([every(100), scheduler().count]).toEqual([[idAt(200), 100], 2])
  q.advance(100)
  q.take()
  q.advance(250)
  expect([every(100, { offsetMs: 10 }), scheduler().offsetMs]).toEqual([[idAt(510), 60], 10])
})

it.each([
  [{}, false, 1],
  [{}, true, 2],
  [{ priority: 1 }, true, 1],
])(
  'when a BullMQ scheduler has a waiting job with the options %j (queue paused: %j), upserting the scheduler leaves %i jobs in the queue',
  (options, isPaused, count) => {
    at(0, options)
    q.do('pause', { isPaused })
    at(9)
    expect(ids()).toHaveLength(count)
  },
)

it("if the id for a fixed-interval BullMQ scheduler's next job is already in use, the scheduler tries up to 32 later due times before giving up", () => {
  for (let step = 0; step <= 32; step++) q.put(idAt(10 * step))
  expect(every(10)).toEqual(refused('slotsTaken'))
  q.do('remove', { id: idAt(320), withChildren: false })
  expect(every(10)).toEqual([idAt(320), 320])
})

it('a cron-pattern BullMQ job scheduler never overwrites an existing job with the same id', () => {
  q.put(idAt(5), { data: 'other' })
  expect(at(5)).toEqual(refused('idTaken'))
  at(9)
  expect([at(5), q.job(idAt(5))?.data]).toEqual([[expect.stringMatching(`^${idAt(5)}-\\d+$`), 5], 'other'])
})

it('removing a BullMQ job scheduler also removes its delayed job, but leaves a job that is already due', () => {
  const unschedule = () => q.do('unschedule', { id: 's' })
  at(5)
  expect(q.eventsOf(() => expect([unschedule(), unschedule()]).toEqual([1, 0]))).toEqual([
    `removed ${idAt(5)} prev=delayed`,
  ])
  at(0)
  expect([unschedule(), ids(), q.do('remove', { id: idAt(0), withChildren: false })]).toEqual([1, [idAt(0)], 1])
  at(0)
  q.take()
  q.complete(idAt(0), { keepCount: 0 })
  expect([unschedule(), q.store.open]).toEqual([1, { jobs: 0, size: 0, schedulers: 0 }])
})

it("a BullMQ job scheduler's latest job cannot be removed directly, and the scheduler's jobs never fail for stalling too often", () => {
  const remove = (ms: number) => q.do('remove', { id: idAt(ms), withChildren: false })
  every(100)
  q.take()
  repeat()
  q.do('unlock', { id: idAt(0), run: q.runOf(idAt(0)) })
  q.do('recover', { maxStalls: 0 })
  expect(q.job(idAt(0))).toMatchObject({ stalls: 1, doom: '' })
  const dropped = q.do('drop', { ids: [idAt(100)], places: [q.job(idAt(100))?.place] })
  expect([remove(100), dropped, remove(0)]).toEqual([refused('ofScheduler'), [0], 1])
})

it('schedulers are listed by due time, then by id', () => {
  for (const [id, ms] of [
    ['b', 5],
    ['z', 1],
    ['a', 5],
    ['c', 5],
    ['y', 9],
  ] as const) {
    at(ms, { id })
  }
  at(7, { id: 'y' })
  expect(q.table.schedulersByDate.slice(0, 9).map(({ id }) => id)).toEqual(['z', 'a', 'b', 'c', 'y'])
})

it('BullMQ job schedulers are limited in number, and their names, data and options count towards the storage limit for queues', () => {
  const text = 2 * 'n{}'.length + '{}{}'.length
  withLimits(BULL_LIMITS, { openSize: text - 1 }, () => expect(at(5)).toEqual(refused('openSize')))
  withLimits(BULL_LIMITS, { openSize: text }, () => expect(at(5)).toEqual([idAt(5), 5]))
  expect(q.store.open.size).toBe(text + 2 * 's'.length + idAt(5).length)
  withLimits(BULL_LIMITS, { schedulers: 1 }, () =>
    expect([at(6), at(6, { id: 't' })]).toEqual([[idAt(6), 6], refused('schedulers')]),
  )
})
