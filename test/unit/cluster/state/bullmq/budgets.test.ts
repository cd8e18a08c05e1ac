// Tests the budgets of the BullMQ queues from state version 4: what is refused, what is evicted, and that both are
// reported.
import { beforeEach, describe, expect, it } from 'vitest'
import { RESULT_NOT_STORED } from '../../../../../src/cluster/state/bullmq/commands.js'
import { BULL_LIMITS } from '../../../../../src/cluster/state/bullmq/limits.js'
import { withLimits } from '../state-replica.js'
import { BullReplica, childOf, refused } from './bull-replica.js'

const KB = 'x'.repeat(1_000)
const SCHEDULE = {
  id: 's',
  name: 'n',
  data: '{}',
  opts: '{}',
  shown: '{}',
  everyMs: 100,
  dueAt: 0,
  offsetMs: 0,
  startAt: 0,
}

let q: BullReplica
let heard: any[][]
beforeEach(() => {
  q = new BullReplica(4)
  heard = q.listen('pressure')
})

/** Returns the evictions and refusals that were reported since the last call. */
const pressure = () =>
  heard.splice(0).map(([{ owner, action, count, budget }]) => `${owner}: ${action} ${count} ${budget}`)
const details = () => heard.splice(0).map(([{ detail }]) => detail)
const heap = () => q.state.parts.bullmq.heapBytes

/** Adds jobs until one is refused, and returns how many were accepted and the refusal. */
function fill(queue: string, data = '{}'): [number, string] {
  for (let count = 0; ; count++) {
    const answer = q.put(undefined, { queue, data })
    if (answer.refused) return [count, answer.refused]
  }
}

function finishNext(more: object): void {
  q.take()
  q.complete(q.ids('active'), more)
}

describe('failed jobs', () => {
  it('failed BullMQ jobs count toward the limits, and can be retried or removed while new jobs are refused', () => {
    q.limits = { jobs: 3, doneJobBytes: 1 }
    for (const id of 'abc') {
      q.begin(id)
      q.fail(id)
    }
    expect([q.put('d'), q.ids('failed'), pressure()]).toEqual([refused('jobs'), 'a,b,c', ['q: refused 1 bullmqJobs']])
    expect(q.state.usage()).toContainEqual(expect.objectContaining({ name: 'bullmqJobs', items: 3, maxItems: 3 }))
    expect([q.do('reviveAll', { stage: 'failed', until: q.now }), q.ids('wait')]).toEqual([0, 'a,b,c'])
    expect([q.do('remove', { id: 'a', withChildren: false }), q.put('d')]).toEqual([1, null])
  })

  it('a BullMQ job that fails while the queues are full stores a truncated reason, but its failed event has the full reason', () => {
    q.limits = { jobBytes: 1_000 }
    q.begin('a')
    const reason = `${'x'.repeat(99)}😀${KB}`
    expect(q.eventsOf(() => q.fail('a', { value: reason, stacktrace: '["at"]' }))[0]).toContain(reason)
    expect(q.job('a')).toMatchObject({ stage: 'failed', failedReason: 'x'.repeat(99), stacktrace: '' })
    expect(details()).toEqual([expect.stringContaining('error was not stored in full')])
  })

  it('evictions of failed BullMQ jobs are reported under state version 3, and after an upgrade to version 4 the remaining failed jobs are kept even above the job limit', async () => {
    q.version = 3
    withLimits(BULL_LIMITS, { endedSize: 1_000 }, () => {
      for (const id of 'abc') {
        q.begin(id)
        q.fail(id)
      }
      q.advance(1)
    })
    expect(pressure()).toEqual(['q: evicted 1 bullmqJobs'])
    const before = heap()
    await q.restart()
    q.version = 4
    q.limits = { jobs: 1 }
    expect([heap(), q.put('d'), q.ids('failed')]).toEqual([before, refused('jobs'), 'b,c'])
  })
})

describe('completed jobs', () => {
  it("when completed BullMQ jobs exceed their budget, the largest queue's oldest job is evicted, and its parent keeps the result", () => {
    q.limits = { doneJobBytes: 4_000 }
    q.open(2, { queue: 'small' })
    q.put('old', { queue: 'small' })
    q.take({ queue: 'small', client: 2 })
    q.complete('old', { queue: 'small' })
    q.put('p', { hasChildren: true })
    q.put('open', childOf('p'))
    for (const id of 'abc') {
      q.begin(id, id === 'a' ? childOf('p') : {})
      q.complete(id, { value: KB })
    }
    expect([q.ids('completed'), q.job('old', 'small')?.stage]).toEqual(['b,c', 'completed'])
    expect([q.job('p')?.stage, q.family('p')]).toEqual(['waiting-children', ['unprocessed open=', `processed a=${KB}`]])
    expect(pressure()).toEqual(['q: evicted 1 bullmqDoneJobs'])
  })

  it('completed BullMQ jobs are evicted before a new job is refused for lack of memory', () => {
    q.limits = { memoryBytes: 100_000 }
    for (let at = 0; at < 20; at++) {
      q.begin(`c${at}`)
      q.complete(`c${at}`, { value: KB })
    }
    expect(pressure()).toEqual([])
    expect([fill('q', KB)[1], q.ids('completed')]).toEqual(['memory', ''])
    expect(new Set(pressure())).toEqual(new Set(['q: evicted 1 memory', 'q: refused 1 memory']))
  })

  it('a BullMQ child job completes even if its parent has no space to store the result', () => {
    q.limits = { jobBytes: 400 }
    q.put('p', { hasChildren: true })
    q.begin('c', childOf('p'))
    expect([q.complete('c', { value: KB }), q.job('c')?.result, q.job('p')?.stage]).toEqual([0, KB, 'wait'])
    expect([q.family('p'), details()]).toEqual([
      [`processed c=${RESULT_NOT_STORED}`],
      [expect.stringContaining('result')],
    ])
  })
})

describe('sharing', () => {
  it.each([
    [{ jobs: 40 }, 'jobs', 40],
    [{ jobBytes: 41_000 }, 'jobBytes', 40],
    [{ memoryBytes: 200_000 }, 'memory', 93],
  ])(
    'with the limits %j, one BullMQ queue can use the whole budget, and two other queues can still add jobs',
    (limits, limit, count) => {
      q.limits = limits
      expect(fill('q', KB)).toEqual([count, limit])
      for (const queue of ['second', 'third']) expect(fill(queue, KB)[0]).toBeGreaterThan(0)
      expect(heap()).toBeLessThanOrEqual(200_000)
    },
  )

  it("a BullMQ queue that is far above a lowered limit doesn't prevent other queues from adding jobs", () => {
    for (let at = 0; at < 30; at++) q.put(undefined)
    q.limits = { jobs: 8 }
    expect([q.put(undefined), q.put(undefined, { queue: 'other' })]).toEqual([refused('jobs'), '1'])
  })

  it.each(['completed', 'failed'])(
    'a full BullMQ queue stays within the memory limit while its jobs become %s',
    (stage) => {
      q.limits = { memoryBytes: 100_000 }
      const [count] = fill('q')
      for (let at = 0; at < count; at++) {
        finishNext({ stage, value: KB, stacktrace: KB })
        expect(heap()).toBeLessThanOrEqual(90_000)
      }
      expect([q.ids('wait'), q.table.stages.failed.size]).toEqual(['', stage === 'failed' ? count : 0])
    },
  )
})

describe('running jobs', () => {
  it("while the BullMQ queues are full, a running job's small progress and log updates are stored, and large updates are dropped and reported without failing the job", () => {
    q.limits = { jobBytes: 4_000 }
    q.begin('a')
    fill('q', 'x'.repeat(20))
    pressure()
    const write = (text: string) => [
      q.do('progress', { id: 'a', value: text }),
      q.do('log', { id: 'a', row: text, keep: 9 }),
    ]
    const small = '1'.repeat(100)
    expect([write(small), write(KB)]).toEqual([
      [1, 1],
      [1, 1],
    ])
    expect(q.job('a')).toMatchObject({ progress: small, logs: [small] })
    expect(details()).toEqual([expect.stringContaining('progress'), expect.stringContaining('log')])
    expect(q.do('data', { id: 'a', value: KB })).toEqual(refused('jobBytes'))
  })

  it("rows dropped from a BullMQ job's log are reported if they exceeded the built-in row limit, but not if they exceeded the job's keepLogs option", () => {
    q.put('a')
    withLimits(BULL_LIMITS, { logRows: 2 }, () => {
      for (const keep of [2, 2, 2, 9]) q.do('log', { id: 'a', row: 'r', keep })
    })
    expect(pressure()).toEqual(['q: evicted 1 bullmqJobs'])
  })
})

describe('schedulers', () => {
  const repeat = (more = {}) =>
    q.do('repeat', { id: 's', after: q.table.schedulers.get('s')!.jobId, dueAt: 0, opts: '{}', ...more })

  it('while the BullMQ queues are full, an existing scheduler can be redeclared, but a new scheduler is refused', () => {
    q.limits = { jobs: 2 }
    q.do('schedule', SCHEDULE)
    fill('q')
    expect([q.do('schedule', SCHEDULE).length, q.do('schedule', { ...SCHEDULE, id: 't' })]).toEqual([
      2,
      refused('jobs'),
    ])
  })

  it('a BullMQ scheduler whose jobs fail is postponed once its queue is full, and continues when the failed jobs are removed', () => {
    q.limits = { jobs: 3 }
    q.do('schedule', SCHEDULE)
    for (let at = 0; at < 9; at++) {
      q.take()
      if (q.ids('active') !== '') {
        repeat()
        q.fail(q.ids('active'))
      }
      q.advance(BULL_LIMITS.postponedMs)
    }
    expect([q.table.jobs.size, details().at(-1)]).toEqual([3, expect.stringContaining('postponed')])
    for (const id of q.ids('failed').split(',')) q.do('remove', { id, withChildren: false })
    q.take()
    expect(q.ids('active')).toBe(q.table.schedulers.get('s')!.jobId)
  })

  it('a BullMQ scheduler stops, and reports that it has stopped, if the id of its next job is already in use', () => {
    q.do('schedule', SCHEDULE)
    q.put(`repeat:s:${q.now + 100}`)
    expect([repeat(), details()]).toEqual([null, [expect.stringContaining('scheduler has stopped')]])
  })
})
