// BullMQ worker commands: job dispatch, finishing a run, rate limits and stalls.
import { beforeEach, expect, it } from 'vitest'
import { BULL_LIMITS } from '../../../../../src/cluster/state/bullmq/limits.js'
import { STARTED, withLimits } from '../state-replica.js'
import { BullReplica, refused } from './bull-replica.js'

const MINUTE = 60_000

let q: BullReplica
beforeEach(() => void (q = new BullReplica()))

const putAll = (...ids: string[]) => ids.map((id) => q.put(id))
const roomOf = (client: number, process = 1) => q.store.clients.get(process, client)?.room
const rest = (runs: number[] = [], closes = false) => q.do('rest', { client: 1, runs, closes })
const unlock = (id: string, run = q.runOf(id)) => q.do('unlock', { id, run })

it("a BullMQ worker's request for a job is rejected unless the worker is currently registered with that queue", () => {
  q.begin('a')
  const none = refused('noClient')
  expect([
    q.open(1),
    q.take({ client: 2 }),
    q.take({ queue: 'r' }),
    q.do('rest', { client: 2, runs: [], closes: true }),
  ]).toEqual([0, none, none, 0])
  expect([rest([], true), rest(), q.take(), q.store.clients.size]).toEqual([1, 1, none, 1])
  q.complete('a')
  expect([q.store.clients.size, q.table.clients.size]).toEqual([0, 0])
})

it('the number of registered BullMQ workers and the number of active jobs per worker are limited', () => {
  withLimits(BULL_LIMITS, { clients: 2, jobsOfWorker: 2 }, () => {
    expect([q.open(2), q.open(3)]).toEqual([1, refused('clients')])
    putAll('a', 'b', 'c')
    q.take({ room: 9 })
    q.take()
    expect(q.ids('active')).toBe('a,b')
  })
})

it("a BullMQ worker's request for work gets one job, and jobs added later go to the longest-waiting worker that has free capacity", () => {
  const told = q.listen('bullmq')
  q.open(2, { workerName: 'second' })
  putAll('a', 'b')
  q.take()
  expect([q.ids('active'), roomOf(1)]).toEqual(['a', 0])
  q.take({ room: 1 })
  q.take({ client: 2, room: 2 })
  q.take({ room: 2 })
  told.length = 0
  putAll('c', 'd', 'e')
  q.advance(1)
  expect(told.map(([names, given]) => [names, given.map(({ id, run }: any) => `${id}${run.client}`)])).toEqual([
    [['q'], ['c1']],
    [['q'], ['d2']],
    [['q'], []],
  ])
  expect(q.job('d')).toMatchObject({ processedBy: 'second', processedOn: STARTED, attemptsStarted: 1 })
})

it("no more BullMQ jobs are active at a time than the queue's global concurrency allows", () => {
  q.do('meta', { set: [['concurrency', '2']], unset: [] })
  putAll('a', 'b', 'c')
  q.take({ room: 9 })
  expect(q.ids('active')).toBe('a,b')
})

it("a BullMQ worker's request for a job promotes delayed jobs that are due by the worker's clock, in bounded batches", () => {
  for (const delay of [3, 4, 5, 6]) q.put(`${delay}`, { delay })
  withLimits(BULL_LIMITS, { atOnce: 2 }, () => q.take({ now: STARTED + 5 }))
  expect(q.ids('delayed')).toBe('5,6')
  expect(q.eventsOf(() => q.take({ now: STARTED + 5 }))).toEqual(['waiting 5 prev=delayed', 'active 4 prev=waiting'])
  expect(q.job('5')?.delay).toBe(0)
})

it('jobs that a BullMQ worker hands back without starting them are requeued in order, with their attempt counters restored', () => {
  q.begin('again')
  q.do('retry', { id: 'again', isLifo: false })
  putAll('a', 'b', 'c')
  q.take({ room: 3 })
  const events = q.eventsOf(() => rest([q.runOf('again'), q.runOf('b'), q.runOf('b'), 7]))
  expect([events, q.ids('wait'), q.ids('active')]).toEqual([
    ['waiting b prev=active', 'waiting again prev=active'],
    'again,b,c',
    'a',
  ])
  expect([q.job('again'), q.job('b')]).toMatchObject([
    { attemptsStarted: 1, processedOn: STARTED },
    { attemptsStarted: 0, processedOn: null },
  ])
})

it("an active BullMQ job cannot be completed with a lock token other than the job's current token", () => {
  q.begin('a')
  q.put('waits')
  const run = q.runOf('a')
  const answers = [q.complete('none'), q.complete('a', { run: 0 }), q.complete('waits', { run }), q.complete('waits')]
  expect(answers).toEqual(['noJob', 'otherLock', 'noLock', 'otherStage'].map(refused))
  expect([unlock('a', 1), unlock('waits', run), unlock('none', run), unlock('a')]).toEqual([0, 0, 0, 1])
  expect([q.complete('a', { run }), q.do('return', { id: 'waits' }), q.complete('a')]).toEqual([
    refused('noLock'),
    0,
    0,
  ])
})

it("finishing BullMQ jobs emits the 'completed', 'failed', 'retries-exhausted' and 'drained' events as appropriate", () => {
  for (const id of ['a', 'b', 'c']) q.begin(id)
  expect(q.eventsOf(() => q.complete('a', { run: q.runOf('a') }))).toEqual([
    'completed a returnvalue=result prev=active',
  ])
  expect(q.eventsOf(() => q.fail('b', { stacktrace: 'at' }))).toEqual(['failed b failedReason=why prev=active'])
  expect(q.eventsOf(() => q.fail('c', { attempts: 1 })).slice(1)).toEqual([
    'retries-exhausted c attemptsMade=1',
    'drained',
  ])
  expect([q.job('a'), q.job('b')]).toMatchObject([
    { result: 'result', attemptsMade: 1, rank: STARTED },
    { failedReason: 'why', stacktrace: 'at' },
  ])
})

it.each<[string, () => unknown, boolean, boolean]>([
  ['nothing is left', () => {}, true, true],
  ['a job is delayed', () => q.put('b', { delay: 9 }), true, false],
  ['the queue is paused', () => q.do('pause', { isPaused: true }), true, false],
  [
    'a rate limit holds',
    () => q.do('meta', { set: [['max', '1']], unset: [] }) && q.do('limit', { forMs: 9 }),
    true,
    false,
  ],
  ['a job is prioritized', () => q.put('b', { priority: 1 }), false, false],
  ['two jobs wait', () => [q.put('b'), q.put('c', { priority: 1 })], false, false],
])("finishing a job emits 'drained' only if no other job is ready (case: %s)", (_, prepare, without, withNext) => {
  const isDrained = (next: number | undefined): boolean => {
    q = new BullReplica()
    q.begin('a')
    prepare()
    return q.eventsOf(() => q.complete('a', { next })).includes('drained')
  }
  expect([isDrained(undefined), isDrained(1)]).toEqual([without, withNext])
})

it('the Raft log entry that finishes a BullMQ job also gives the worker its next job, unless the worker has paused', () => {
  putAll('a', 'b', 'c', 'd')
  q.take()
  q.complete('a', { next: 1 })
  expect(q.ids('active')).toBe('b')
  q.take({ room: 1 })
  q.complete('b')
  q.complete('c', { rests: true })
  expect([q.ids('completed'), q.ids('wait')]).toEqual(['a,b,c', 'd'])
})

it('an active BullMQ job can be moved to the delayed state, with or without using up an attempt', () => {
  for (const id of ['a', 'b']) q.begin(id)
  q.do('delay', { id: 'a', delay: 7, isAttempt: true, failedReason: 'why' })
  expect(q.eventsOf(() => q.do('delay', { id: 'b', delay: 5, isAttempt: false }))).toEqual([
    `delayed b delay=${STARTED + 5}`,
  ])
  expect([q.job('a'), q.job('b')]).toMatchObject([
    { attemptsMade: 1, delay: 7, failedReason: 'why' },
    { attemptsMade: 0 },
  ])
})

it('a retried BullMQ job goes to the back of the queue (the front with lifo), and a job that its worker hands back goes to the front', () => {
  q.begin('ranked', { priority: 1 })
  for (const id of ['back', 'front', 'returned']) q.begin(id)
  q.put('due', { delay: 1 })
  q.put('equal', { priority: 1 })
  q.advance(1)
  expect(q.eventsOf(() => q.do('retry', { id: 'back', isLifo: false }))[1]).toBe('waiting back prev=active')
  for (const id of ['front', 'ranked']) q.do('retry', { id, isLifo: true })
  expect(q.eventsOf(() => q.do('return', { id: 'returned' }))).toEqual(['waiting returned prev=active'])
  expect([q.ids('wait'), q.ids('prioritized')]).toEqual(['returned,front,due,back', 'equal,ranked'])
})

it("at the BullMQ storage limit, a retry cannot replace a job's stored error with a longer error, but the final failure's error is always stored", () => {
  q.begin('a')
  const retry = (failedReason: string, stacktrace: string) => {
    q.do('retry', { id: 'a', isLifo: false, failedReason, stacktrace, next: 1 })
    return q.job('a')?.stacktrace
  }
  retry('why', 'one')
  withLimits(BULL_LIMITS, { openSize: q.store.open.size }, () => {
    expect([retry('why', 'two'), retry('why?', 'six'), retry('why', 'four')]).toEqual(['two', 'two', 'two'])
    q.fail('a', { stacktrace: 'the last' })
  })
  expect(q.job('a')?.stacktrace).toBe('the last')
})

it("a BullMQ worker's rate limit caps job starts per time window, and a rate-limited request for a job returns the time left to wait", () => {
  q.open(2, { max: 2, durationMs: 100 })
  putAll('a', 'b', 'c', 'd', 'e')
  expect([q.take({ client: 2, room: 9 }), q.ids('active'), roomOf(2)]).toEqual([0, 'a,b', 0])
  q.advance(40)
  expect([q.take({ client: 2, room: 9 }), q.complete('a', { next: 2 }), q.do('return', { id: 'b' })]).toEqual([
    60, 60, 60,
  ])
  expect([q.ids('active'), roomOf(2)]).toEqual(['', 0])
  q.advance(60)
  expect([q.take({ client: 2, room: 9 }), q.ids('active')]).toEqual([0, 'b,c'])
})

it("a BullMQ queue's own rate limit applies to its workers, and the rate limit window can be set or cleared manually", () => {
  q.do('meta', {
    set: [
      ['max', '1'],
      ['duration', '50'],
    ],
    unset: [],
  })
  putAll('a', 'b', 'c')
  expect([q.take(), q.take(), q.do('limit', { forMs: 0 }), q.table.head.windowEnd, q.take()]).toEqual([0, 50, 1, 0, 0])
  q.advance(50)
  expect([q.do('limit', { forMs: 7 }), q.take(), q.ids('active')]).toEqual([0, 7, 'a,b'])
})

it('manually rate limiting a queue has no effect if no rate limit is configured', () => {
  q.begin('a')
  expect(q.table.head.begun).toBe(0)
  q.do('limit', { forMs: 7 })
  q.begin('b')
  expect(q.ids('active')).toBe('a,b')
})

it('the BullMQ stalled job check requeues active jobs that lost their lock, and marks a job for failure if it has stalled too often', () => {
  for (const id of ['a', 'locked', 'b']) q.begin(id)
  q.put('waits')
  for (const id of ['b', 'a']) unlock(id)
  const recover = () => q.do('recover', { maxStalls: 1 })
  expect(q.eventsOf(() => expect(recover()).toEqual(['a', 'b'])).slice(2)).toEqual([
    'waiting a prev=active',
    'stalled a',
  ])
  expect([q.ids('wait'), q.job('a')]).toMatchObject(['a,b,waits', { stalls: 1, doom: '', isOrphan: false }])
  q.take()
  unlock('a')
  expect([recover(), q.job('a')?.doom]).toEqual([['a'], 'job stalled more than allowable limit'])
  q.open(2, { max: 1, durationMs: 9 })
  q.take({ client: 2 })
  q.fail('a')
  expect([q.table.head.begun, q.job('a')?.doom]).toEqual([0, ''])
})

it.each([
  ['close', 0, false],
  ['kill', 1, true],
] as const)(
  'when a process ends (%s), its active BullMQ jobs are requeued in their original order',
  (end, stalls, isOrphan) => {
    q.open(1, {}, 2)
    putAll('a', 'b', 'c', 'waits')
    q.take({ room: 3 }, 2)
    unlock('c')
    expect(q.eventsOf(() => q[end](2))).toContain('waiting a prev=active')
    expect([q.ids('wait'), q.job('a'), q.job('c')]).toMatchObject(['a,b,c,waits', { stalls, isOrphan }, { stalls: 1 }])
    q.take()
    q.complete('a')
    expect([q.job('a')?.isOrphan, q.store.clients.size]).toEqual([false, 1])
  },
)

it('when a process closes, its BullMQ workers are deregistered in order of their ids, and their jobs go to other workers', () => {
  putAll('a', 'b')
  for (const client of [9, 8]) q.open(client, {}, 2)
  for (const client of [9, 8]) q.take({ client }, 2)
  q.take({ room: 1 })
  q.close(2)
  expect([q.ids('active'), q.ids('wait')]).toEqual(['a', 'b'])
})

it('a BullMQ job that would fail if it stalled again is not pushed to a worker in another process until that worker asks for a job', () => {
  q.open(1, { maxStalls: 0 }, 2)
  q.take({ room: 1 }, 2)
  q.put('a')
  expect([q.ids('wait'), roomOf(1, 2)]).toEqual(['a', 0])
  q.put('b')
  q.take({ room: 2 }, 2)
  q.take({ room: 2 })
  expect(q.ids('active')).toBe('a,b')
  q.kill(2)
  expect([q.ids('wait'), roomOf(1)]).toEqual(['a,b', 0])
})

it('completed BullMQ jobs beyond the configured count or age are removed, in bounded batches', () => {
  const finish = (id: string, keep: object = {}): string => {
    q.begin(id)
    q.complete(id, keep)
    q.advance(10)
    return q.ids('completed')
  }
  for (const id of ['a', 'b', 'c', 'd']) finish(id)
  expect([finish('x', { keepCount: 0 }), finish('e', { keepCount: 4 })]).toEqual(['a,b,c,d', 'b,c,d,e'])
  expect([finish('f', { keepMs: 40, keepLimit: 1 }), finish('g', { keepMs: 40 })]).toEqual(['c,d,e,f', 'e,f,g'])
  withLimits(BULL_LIMITS, { atOnce: 2 }, () => expect(finish('h', { keepCount: 1 })).toBe('g,h'))
  expect(finish('i', { keepMs: 0 })).toBe('')
})

it('BullMQ queue metrics count finished jobs per minute and keep the configured number of data points', () => {
  const finish = (afterMs: number, points = 4) => {
    q.advance(afterMs)
    q.begin('a')
    q.complete('a', { points, keepCount: 0 })
    return q.table.head.completed?.points
  }
  expect([finish(0, 0), finish(0), finish(0), finish(MINUTE), finish(2 * MINUTE)]).toEqual([
    undefined,
    [],
    [],
    [2],
    [0, 1, 2],
  ])
  expect([q.table.head.completed?.count, q.store.open.size]).toEqual([4, 3 * 8])
  withLimits(BULL_LIMITS, { openSize: 3 * 8 + 15 }, () => expect(finish(2 * MINUTE)).toEqual([0, 1, 0]))
  expect([finish(2 * MINUTE), finish(9 * MINUTE)]).toEqual([
    [0, 1, 0, 1],
    [0, 0, 0, 1],
  ])
})

it('finished BullMQ jobs over the size limit are evicted oldest first, in bounded batches, from the larger of the completed and failed sets', () => {
  for (const id of ['a', 'b', 'c', 'd']) q.begin(id)
  for (const id of ['c', 'b', 'd']) q.fail(id)
  q.complete('a', { value: 'yes' })
  const leftWith = (jobs: number, atOnce = 9): string => {
    withLimits(BULL_LIMITS, { endedSize: jobs * 409, atOnce }, () => q.advance(1))
    return [...q.table.jobs.keys()].join()
  }
  expect([leftWith(4), leftWith(0, 1), leftWith(1)]).toEqual(['a,b,c,d', 'a,b,d', 'd'])
})
