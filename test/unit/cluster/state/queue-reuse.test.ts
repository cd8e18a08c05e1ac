// Job ids, deduplication keys, queue names, schedules and worker slots of `cluster.queue` can be used again.
import { beforeEach, describe, expect, it } from 'vitest'
import { QUEUE_LIMITS } from '../../../../src/cluster/state/queues/limits.js'
import { RECLAIM_VERSION } from '../../../../src/cluster/state/versions.js'
import { QueueReplica } from './queue-replica.js'
import { bytes, withLimits } from './state-replica.js'

const YES = { type: 'yes' }
const NO = { type: 'no' }

let q: QueueReplica
beforeEach(() => void (q = new QueueReplica(RECLAIM_VERSION)))

describe('remove', () => {
  it.each(['done', 'failed'])('removing a %s job frees its id, and its queue if that is then empty', (how) => {
    q.room(1)
    q.put('a', { attempts: 1 })
    q.end('a', how)
    q.room(0)
    expect([q.do('remove', { id: 'a' }), q.table, q.do('remove', { id: 'a' })]).toEqual([YES, undefined, NO])
    expect(q.put('a').isNew).toBe(true)
  })

  it('removing a running job cancels it, and a new job with its id waits for that run to end', () => {
    q.room(2)
    q.put('a')
    expect([q.do('remove', { id: 'a' }), q.put('a').isNew, q.get('a')?.run?.recall]).toEqual([YES, true, 'replaced'])
  })

  it('the command remove is refused under state version 4', () => {
    expect(() => new QueueReplica(4).do('remove', { id: 'a' })).toThrow('is not a command')
  })
})

describe('deduplication keys', () => {
  const put = (more: object = {}) => q.put(undefined, { key: 'k', ...more })

  it.each([0, 500])('a job with the key of a job that is yet to run is not added (delay: %i ms)', (inMs) => {
    const first = put({ inMs })
    expect([put(), put({ key: 'other' }).isNew]).toEqual([{ ...first, isNew: false }, true])
  })

  it('a job added during a run with the same key starts after that run, also after a restart, and delays no other job', async () => {
    q.room(9)
    const first = put()
    const second = put()
    await q.restart()
    q.put('other')
    expect([second.isNew, put().id, q.running()]).toEqual([true, second.id, `${first.id},other`])
    q.end(first.id, 'done')
    expect(q.running()).toBe(`other,${second.id}`)
    q.end(second.id, 'done')
    expect(put().isNew).toBe(true)
  })

  it('a retried job and a later job with the same key both run, one at a time', () => {
    q.room(9)
    const first = put()
    const second = put()
    q.end(first.id, 'failed')
    q.advance(1_000)
    expect([q.running(), q.get(first.id)?.state]).toEqual([second.id, 'waiting'])
    q.end(second.id, 'done')
    expect(q.running()).toBe(first.id)
  })

  it('a full queue answers a duplicate key with the waiting job, instead of refusing it', () => {
    q.limits = { jobs: 1 }
    put()
    expect([put().isNew, put({ key: 'other' }).type]).toEqual([false, 'full'])
  })

  it('state version 4 ignores a deduplication key, as its releases do', () => {
    q = new QueueReplica(4)
    expect([put().isNew, put().isNew]).toEqual([true, true])
  })
})

describe('queue names', () => {
  /** Runs one job to its end in the named queue, and stops the worker. Returns the job's id. */
  function use(queue: string, how = 'done'): string {
    const { id } = q.put(undefined, { queue, attempts: 1 })
    q.room(1, { queue })
    q.do('finish', { queue, id, how, token: q.state.parts.queues.table(queue)!.jobs.get(id)!.run!.token })
    q.room(0, { queue })
    return id
  }
  const names = () => [...q.state.parts.queues.tables()].map(({ name }) => name).join()

  it('ten times the limit of queues can be used one after another, and a re-created queue repeats no job id', {
    tags: 'slow',
  }, () => {
    withLimits(QUEUE_LIMITS, { queues: 20 }, () => {
      const ids = Array.from({ length: 400 }, (_, at) => use(`q${at % 200}`))
      expect(new Set(ids).size).toBe(400)
    })
  })

  it('a new queue evicts only the oldest queue that has nothing but done jobs, and the eviction is reported', () => {
    withLimits(QUEUE_LIMITS, { queues: 7 }, () => {
      use('failed', 'failed')
      q.put('a', { queue: 'waiting' })
      q.do('pause', { queue: 'paused', isPaused: true })
      q.do('schedule', { queue: 'scheduled', name: 's', data: bytes(1) })
      q.room(1, { queue: 'worked', worker: 2 })
      for (const queue of ['older', 'newer']) use(queue)
      const pressure = q.listen('pressure')
      q.put('a')
      expect(names()).toBe('failed,waiting,paused,scheduled,worked,newer,q')
      expect(pressure).toEqual([[{ budget: 'queues', action: 'evicted', count: 1, owner: 'older' }]])
    })
  })

  it('a write evicts no queue that it adds to, and none at all if it is refused for too many queues', () => {
    withLimits(QUEUE_LIMITS, { queues: 2 }, () => {
      const write = (...queues: string[]) =>
        q.send('writes', {
          type: 'write',
          changes: [],
          jobs: queues.map((queue) => ({ type: 'add', queue, data: bytes(1) })),
        })
      for (const queue of ['a', 'b']) use(queue)
      expect([write('a', 'c', 'd').type, names()]).toEqual(['queuesFull', 'a,b'])
      expect([write('a', 'c').type, names()]).toEqual(['written', 'a,c'])
    })
  })

  it('state version 4 evicts no queue, and version 5 lets a refused worker ask again', () => {
    withLimits(QUEUE_LIMITS, { queues: 1 }, () => {
      q = new QueueReplica(4)
      use('a')
      const mayAsk = [4, 5].map((version) => q.state.parts.queues.hasCapacityFor(1, 'q', version))
      expect([q.put('a').type, mayAsk]).toEqual(['full', [false, true]])
    })
  })
})

describe('schedules', () => {
  const declare = (name: string) => q.do('schedule', { name, data: bytes(1), everyMs: 100 })
  const runningOf = (name: string) =>
    q.state.parts.queues.jobsOf(1).filter(({ id }) => id.startsWith(`${name}@`)).length
  const pass = (intervals: number): void => {
    for (let left = intervals; left > 0; left--) q.advance(100)
  }

  it('ten times the limit of schedules can be declared and removed', () => {
    withLimits(QUEUE_LIMITS, { schedules: 20 }, () => {
      for (let at = 0; at < 200; at++) {
        expect([declare(`s${at}`), q.do('unschedule', { name: `s${at}` })]).toEqual([YES, YES])
      }
      expect(q.state.parts.queues.heapBytes).toBe(0)
    })
  })

  it('a schedule whose runs hang takes half of the slots that other schedules leave, and continues once a run ends', async () => {
    q.room(16)
    declare('a')
    pass(20)
    await q.restart()
    declare('b')
    pass(20)
    expect([runningOf('a'), runningOf('b'), q.table.counts.waiting]).toEqual([8, 4, 0])
    q.end(q.running().split(',').at(-1)!, 'done')
    pass(1)
    expect(runningOf('b')).toBe(4)
  })

  it.each([
    { version: 5, room: 9, atOnceInAll: 4, running: 2, waiting: 0 },
    { version: 5, room: 1, atOnceInAll: 0, running: 1, waiting: 1 },
    { version: 4, room: 6, atOnceInAll: 0, running: 6, waiting: 1 },
  ])('a run that is skipped because earlier runs hang is reported: %j', ({ version, room, atOnceInAll, ...counts }) => {
    q = new QueueReplica(version)
    const skipped = q.listen('skipped')
    q.room(room, { atOnceInAll })
    declare('a')
    pass(10)
    expect(q.table.counts).toMatchObject(counts)
    expect(skipped.at(-1)).toMatchObject([{ name: 'a' }, 'running', 1])
  })
})
