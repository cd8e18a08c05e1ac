// The names of BullMQ's queues, its schedulers and its clients can be used again.
import { beforeEach, expect, it } from 'vitest'
import { BULL_LIMITS } from '../../../../../src/cluster/state/bullmq/limits.js'
import { RECLAIM_VERSION } from '../../../../../src/cluster/state/versions.js'
import { withLimits } from '../state-replica.js'
import { BullReplica, refused } from './bull-replica.js'

const SCHEDULER = { name: 'n', data: '{}', opts: '{}', shown: '{}', everyMs: 9, dueAt: 0, offsetMs: 0, startAt: 0 }

let q: BullReplica
beforeEach(() => void (q = new BullReplica(RECLAIM_VERSION)))

const create = (queue: string, set = [['version', 'bullmq:6']]) => q.do('meta', { queue, set, unset: [] })
const names = () => [...q.store.tables.keys()].join()

/** Completes one job in the named queue, as a Queue and a Worker that are then closed would. Returns the job's id. */
function use(queue: string): string {
  create(queue)
  const id = q.put(undefined, { queue })
  q.open(2, { queue })
  q.take({ queue, client: 2 })
  q.complete(id, { queue })
  q.do('rest', { queue, client: 2, runs: [], closes: true })
  expect(q.job(id, queue)?.stage).toBe('completed')
  return id
}

it('ten times the limits of BullMQ queues and workers can be used one after another without obliterate', {
  tags: 'slow',
}, () => {
  withLimits(BULL_LIMITS, { queues: 20, clients: 20 }, () => {
    for (let at = 0; at < 200; at++) use(`q${at}`)
    expect([q.store.tables.size, q.store.clients.size]).toEqual([20, 1])
  })
})

it('an evicted BullMQ queue repeats no job id when it is created again, also after a restart', async () => {
  const ids = [use('a'), use('a')]
  withLimits(BULL_LIMITS, { queues: 2 }, () => create('b'))
  expect(names()).toBe('q,b')
  await q.restart()
  expect([...ids, use('a')]).toEqual(['1', '2', '3'])
})

it('a new BullMQ queue evicts no queue with a worker, an unfinished job, a setting or a rate limit', () => {
  withLimits(BULL_LIMITS, { queues: 6 }, () => {
    q.put('a', { queue: 'waiting' })
    q.do('pause', { queue: 'paused', isPaused: true })
    create('configured', [['concurrency', '1']])
    q.do('limit', { queue: 'limited', forMs: 1_000 })
    use('unused')
    const pressure = q.listen('pressure')
    q.put('a', { queue: 'new' })
    expect(names()).toBe('q,waiting,paused,configured,limited,new')
    expect(pressure).toEqual([[{ budget: 'bullmqQueues', action: 'evicted', count: 1, owner: 'unused' }]])
    expect(create('another')).toEqual(refused('queues'))
  })
})

it('state version 4 evicts no BullMQ queue, but obliterate frees its name', () => {
  withLimits(BULL_LIMITS, { queues: 2 }, () => {
    q = new BullReplica(4)
    use('a')
    expect(create('b')).toEqual(refused('queues'))
    q.do('pause', { queue: 'a', isPaused: true })
    q.do('obliterate', { queue: 'a', isForced: false })
    expect(create('b')).toBe(1)
  })
})

it('ten times the limit of BullMQ schedulers can be declared and removed', () => {
  withLimits(BULL_LIMITS, { schedulers: 20 }, () => {
    for (let at = 0; at < 200; at++) {
      q.do('schedule', { ...SCHEDULER, id: `s${at}`, startAt: q.now + 9 })
      expect(q.do('unschedule', { id: `s${at}` })).toBe(1)
    }
    expect(q.store.unevictable).toEqual({ jobs: 0, size: 0, heap: 0 })
  })
})
