// The state machine behind `cluster.queue`, command by command: job dispatch and job state transitions.
import { beforeEach, expect, it } from 'vitest'
import { idOf } from '../../../../src/cluster/state/queues/job.js'
import { QUEUE_LIMITS } from '../../../../src/cluster/state/queues/limits.js'
import { QueueReplica } from './queue-replica.js'
import { bytes, STARTED, withLimits } from './state-replica.js'

const YES = { type: 'yes' }
const NO = { type: 'no' }
const full = (limit: string) => ({ type: 'full', limit })

let q: QueueReplica
beforeEach(() => void (q = new QueueReplica()))

/** Finishes the running jobs one by one, and returns their ids in that order. */
function drain(): string {
  const order: string[] = []
  for (let id = q.running().split(',')[0]; id; id = q.running().split(',')[0]) order.push(q.end(id, 'done') && id)
  return order.join()
}

it('jobs are dispatched by priority, then in the order in which they became ready', () => {
  const told = q.listen('job')
  q.put('late', { inMs: 6 })
  q.put('due', { inMs: 5 })
  q.put('also', { inMs: 5 })
  q.put('low', { priority: 1 })
  q.put('plain')
  q.put('high', { priority: -1 })
  expect(told.map(([job]) => job.state).join()).toBe('delayed,delayed,delayed,waiting,waiting,waiting')
  q.advance(5)
  q.room(1)
  expect([drain(), q.state.nextDue()]).toEqual(['high,plain,due,also,low', STARTED + 6])
})

it('a job is dispatched to the worker that has waited longest', () => {
  q.room(2, {}, 2)
  q.room(2)
  for (const id of ['a', 'b', 'c', 'd', 'e']) q.put(id)
  expect([q.running(2), q.running(1), q.table.counts.waiting]).toEqual(['a,c', 'b,d', 1])
})

it("jobsOf lists a process's jobs in dispatch order, across all queues", () => {
  q.room(2)
  q.room(1, { queue: 'r', worker: 2 })
  for (const [id, queue] of [
    ['a', 'q'],
    ['b', 'r'],
    ['c', 'q'],
  ]) {
    q.put(id, { queue })
  }
  expect([q.running(), [...q.state.parts.queues.tables()].map(({ name }) => name)]).toEqual(['a,b,c', ['q', 'r']])
  expect(q.room(1, { worker: 2 })).toEqual(NO)
})

it('a queue dispatches jobs within the global and per-group concurrency limits that a worker set most recently', () => {
  for (const id of ['g1', 'g2', 'g3', 'h1', 'h2']) q.put(id, { group: id[0] })
  for (const id of ['x', 'y']) q.put(id)
  q.room(9, { atOnceInAll: 3, atOncePerGroup: 1 })
  expect(q.running()).toBe('g1,h1,x')
  q.room(0, { worker: 2 })
  q.end('g1', 'done')
  expect(q.running()).toBe('h1,x,g2')
  q.room(9, { atOnceInAll: 4, atOncePerGroup: 2 })
  expect(q.running()).toBe('h1,x,g2,g3')
  q.room(9, { atOncePerGroup: 1 })
  expect(q.running()).toBe('h1,x,g2,g3,y')
  q.room(9)
  expect(q.running()).toBe('h1,x,g2,g3,y,h2')
})

it('group concurrency counts a running job even when no other job of its group is waiting', () => {
  q.room(9, { atOncePerGroup: 1 })
  for (const id of ['a', 'b']) q.put(id, { group: 'g' })
  expect([q.running(), drain()]).toEqual(['a', 'a,b'])
})

it('a paused queue stays paused even while it is empty, and dispatches no jobs until it is resumed', () => {
  expect(q.do('pause', { isPaused: true })).toEqual(YES)
  q.room(1)
  q.put('a')
  expect(q.running()).toBe('')
  q.do('pause', { isPaused: false })
  expect(q.running()).toBe('a')
})

it('adding a job with an existing id is ignored unless the existing job has failed, and generated job ids skip ids already in use', () => {
  const first = q.put(idOf(STARTED * 1_000 + 1))
  expect([q.put(first.id), q.put(undefined).id]).toEqual([{ ...first, isNew: false }, idOf(STARTED * 1_000 + 2)])
  q.room(1)
  q.end(first.id, 'failed', { isFinal: true })
  expect(q.put(first.id).isNew).toBe(true)
})

it("a failing job's retry delay quadruples after each attempt, up to one hour, until the job has no attempts left", () => {
  q.room(1)
  q.put('a', { attempts: 5, retryMs: 100_000 })
  const pauses = [1, 2, 3, 4].map(() => {
    q.end('a', 'failed')
    const pause = q.get('a')!.at - q.now
    q.advance(pause)
    return pause
  })
  expect([pauses, q.get('a')?.error]).toEqual([[100_000, 400_000, 1_600_000, 3_600_000], { message: '', stack: '' }])
  q.end('a', 'failed', { error: 'why', stack: 'at' })
  expect(q.get('a')).toMatchObject({ state: 'failed', failures: 5, at: q.now, error: { message: 'why', stack: 'at' } })
})

it('a retryMs of more than one hour is not capped', () => {
  q.room(1)
  q.put('a', { retryMs: 4_000_000 })
  q.end('a', 'failed')
  q.advance(4_000_000)
  q.end('a', 'failed')
  expect(q.get('a')?.at).toBe(q.now + 4_000_000)
})

it('manually retrying a failed job gives it one more attempt, and retrying a running or unknown job is refused', () => {
  q.room(1)
  q.put('a')
  expect([
    q.do('retry', { id: 'a' }),
    q.do('retry', { id: 'none' }),
    q.do('retry', { queue: 'none', id: 'a' }),
  ]).toEqual([NO, NO, NO])
  q.end('a', 'failed', { isFinal: true })
  expect([q.do('retry', { id: 'a' }), q.get('a')]).toMatchObject([YES, { state: 'running', attempts: 2 }])
  q.end('a', 'done')
  expect(q.get('a')).toMatchObject({ state: 'done', result: '', error: null })
})

it("a job's `progress` and `finish` commands are accepted only with the token of its current run", () => {
  q.room(1)
  for (const id of ['a', 'waits']) q.put(id)
  const { token } = q.get('a')!.run!
  const progress = (id: string, given: number) => q.do('progress', { id, token: given, progress: bytes(2) })
  expect([
    progress('a', token + 1),
    progress('waits', token),
    progress('none', token),
    q.get('a')?.run?.progress,
  ]).toEqual([NO, NO, NO, ''])
  expect([progress('a', token), q.get('a')?.run?.progress]).toEqual([YES, 'aa'])
  expect([q.end('a', 'done', { result: bytes(3) }), q.get('a')?.result, progress('a', token)]).toEqual([YES, 'aaa', NO])
})

it('cancelling a waiting job removes it immediately, while a cancelled running job is removed when its run ends', () => {
  const cancelled = q.listen('cancelled')
  q.room(1)
  for (const id of ['done', 'runs', 'waits']) q.put(id)
  q.end('done', 'done')
  expect(['done', 'none', 'waits', 'runs', 'runs'].map((id) => q.do('cancel', { id }))).toEqual([NO, NO, YES, YES, NO])
  q.do('progress', { id: 'runs', token: q.get('runs')?.run?.token, progress: bytes(1) })
  expect([cancelled.map(([{ id }]) => id), q.get('waits'), q.running()]).toEqual([['waits', 'runs'], undefined, 'runs'])
  q.end('runs', 'done')
  expect([...q.table.jobs.keys()]).toEqual(['done'])
})

it.each([
  [0, 'running'],
  [5, 'running'],
  [6, 'delayed'],
])(
  'a job added with a delay of %i ms does not start while a cancelled job with the same id is still running',
  (inMs, state) => {
    q.room(2)
    q.put('a')
    const { token } = q.get('a')!.run!
    q.do('cancel', { id: 'a' })
    expect([q.put('a', { inMs }).isNew, q.get('a')]).toMatchObject([true, { state: 'running', run: { token } }])
    q.advance(5)
    q.end('a', 'done')
    expect([q.get('a')?.state, q.get('a')?.run?.token === token]).toEqual([state, false])
  },
)

it('a job fails when it stalls for the third time, and jobs that have stalled twice run one at a time', () => {
  q.room(9)
  for (const id of ['a', 'b']) q.put(id)
  for (const id of ['a', 'b', 'a', 'b']) q.end(id, 'stalled')
  q.put('plain')
  expect(q.running()).toBe('a,plain')
  q.end('a', 'stalled')
  const error = { message: 'its process ended 3 times while it ran', stack: '' }
  expect([q.running(), q.get('a')]).toMatchObject(['plain,b', { state: 'failed', stalls: 3, error }])
})

it("a job's stall count rises when its worker crashes, but not on a graceful shutdown or on a second crash before the job has restarted", () => {
  q.put('a')
  const stallsAfter = (end: (process: number) => unknown): number | undefined => {
    const { process } = q.hello('worker')
    q.room(1, {}, process)
    end(process)
    return q.get('a')?.stalls
  }
  const begin = () => q.do('progress', { id: 'a', token: q.get('a')?.run?.token, progress: bytes(0) })
  const ends = [(key: number) => q.close(key), (key: number) => q.kill(key), (key: number) => q.kill(key)]
  expect([...ends, (key: number) => begin() && q.kill(key)].map(stallsAfter)).toEqual([0, 1, 1, 2])
  expect([q.get('a')?.state, q.table.workers.size]).toEqual(['waiting', 0])
})

it('a stopped worker is deregistered once its last job ends, and a queue with no jobs or workers is deleted', () => {
  q.room(1)
  q.put('a')
  q.room(0)
  expect(q.table.workers.size).toBe(1)
  q.end('a', 'returned')
  expect([q.table.workers.size, q.get('a')]).toMatchObject([0, { state: 'waiting', stalls: 0 }])
  q.do('cancel', { id: 'a' })
  q.room(1, {}, 2)
  q.kill(2)
  expect(q.table).toBeUndefined()
})

it('at the maximum number of cluster.queue queues, commands that would create another queue are rejected, and other commands still work', () => {
  withLimits(QUEUE_LIMITS, { queues: 1, jobsOfProcess: 2 }, () => {
    const hasRoom = (queue: string) => q.state.parts.queues.hasCapacityFor(1, queue, q.version)
    expect([hasRoom('r'), q.room(1).room, hasRoom('r'), hasRoom('q')]).toEqual([true, 1, false, true])
    const other = { queue: 'r', name: 's', data: bytes(1) }
    const makers = [
      q.put('a', other),
      q.room(1, other, 2),
      q.do('pause', { ...other, isPaused: true }),
      q.do('schedule', other),
    ]
    expect(makers).toEqual(makers.map(() => full('queues')))
    expect([q.room(0, other, 2).room, q.do('pause', { ...other, isPaused: false }), q.do('unschedule', other)]).toEqual(
      [0, YES, NO],
    )
    expect([q.put('a').isNew, q.room(3).room, hasRoom('q')]).toEqual([true, 2, false])
  })
})

it('jobs still running on a stopped worker count towards the per-process job limit', () => {
  withLimits(QUEUE_LIMITS, { jobsOfProcess: 3 }, () => {
    q.room(2)
    for (const id of ['a', 'b']) q.put(id)
    q.room(0)
    expect([q.room(3, { worker: 2 }).room, q.room(3).room]).toEqual([1, 2])
  })
})

it('at the maximum number of unfinished jobs, both adding a job and retrying a failed job are rejected', () => {
  withLimits(QUEUE_LIMITS, { openJobs: 1 }, () => {
    q.room(1)
    expect([q.put('a').isNew, q.put('a').isNew, q.put('b')]).toEqual([true, false, full('openJobs')])
    q.end('a', 'failed', { isFinal: true })
    expect([q.put('b').isNew, q.do('retry', { id: 'a' }), q.do('retry', { id: 'b' })]).toEqual([
      true,
      full('openJobs'),
      NO,
    ])
  })
})

it('job ids, job data, group names and schedules all count towards one shared byte limit for queues', () => {
  withLimits(QUEUE_LIMITS, { openBytes: 20, schedules: 1 }, () => {
    const schedule = (size: number, name = 's') => q.do('schedule', { name, data: bytes(size) })
    expect([schedule(21), schedule(20), schedule(20), schedule(3)]).toEqual([full('openBytes'), YES, YES, YES])
    expect([schedule(0, 'other'), q.put('ab', { group: 'gg' }).isNew]).toEqual([full('schedules'), true])
    expect([q.put(undefined, { group: 'g' }), q.put(undefined).isNew]).toEqual([full('openBytes'), true])
  })
})

it("at the queues' byte limit, a job's error is not stored if the job will be retried, but is stored on its final failure", () => {
  withLimits(QUEUE_LIMITS, { openBytes: 10 }, () => {
    q.room(3)
    for (const id of ['a', 'b', 'c']) q.put(id)
    q.end('a', 'failed', { error: 'no', stack: 'at' })
    q.end('b', 'failed', { error: 'x' })
    q.end('c', 'failed', { error: 'final', isFinal: true })
    expect(['a', 'b', 'c'].map((id) => q.get(id)?.error?.message)).toEqual(['no', undefined, 'final'])
  })
})

it('applying one log entry promotes only a bounded number of delayed jobs, and evicts a bounded number of expired ones', () => {
  withLimits(QUEUE_LIMITS, { dueAtOnce: 2 }, () => {
    for (const id of ['a', 'b', 'c']) q.put(id, { inMs: 1 })
    q.advance(1)
    expect(q.table.counts).toMatchObject({ waiting: 2, delayed: 1 })
    q.room(3)
    drain()
    q.advance(86_400_000)
    expect([...q.table.jobs.keys()]).toEqual(['c'])
  })
})

it.each([
  [3, 'd1,d2,f1'],
  [2, 'd2,f1'],
  [1, 'f1'],
])(
  'when only %i finished jobs fit in the size limit, jobs are evicted from the successful or the failed set, whichever is larger',
  (count, left) => {
    q.room(3)
    for (const id of ['d1', 'd2', 'f1']) q.put(id)
    for (const id of ['d1', 'd2']) q.end(id, 'done', { result: bytes(2) })
    q.end('f1', 'failed', { error: 'no', isFinal: true })
    withLimits(QUEUE_LIMITS, { endedBytes: count * 405 }, () => q.advance(1))
    expect([...q.table.jobs.keys()].join()).toBe(left)
  },
)

it('a worker gets no more jobs after its capacity is reduced to the number that it is running', () => {
  q.room(2)
  q.put('a')
  q.room(1)
  q.put('b')
  expect(q.running()).toBe('a')
})
