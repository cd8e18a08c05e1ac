// From state version 7, eviction spares the ids that callers chose for the jobs of `cluster.queue`.
import { beforeEach, expect, it } from 'vitest'
import { QUEUE_LIMITS, RETENTION_MS } from '../../../../src/cluster/state/queues/limits.js'
import { QueueReplica } from './queue-replica.js'
import { bytes, withLimits } from './state-replica.js'

let q: QueueReplica
beforeEach(() => {
  q = new QueueReplica(7)
  q.room(1)
})

/** Adds a job and finishes it. Returns the answer to `add`. */
function run(id: string | undefined, size = 1, replica = q) {
  const added = replica.put(id, { data: bytes(size) })
  if (added.isNew) replica.end(added.id, 'done')
  replica.advance(1)
  return added
}

const evictions = () => [...q.table.jobs.values()].map(({ id, eviction }) => `${id} ${eviction}`)

it('a full budget evicts the jobs with generated ids first, and then all but the ids of the oldest other jobs', () => {
  q.limits = { doneJobBytes: 3_000 }
  const pressure = q.listen('pressure')
  run('a', 1_000)
  run(undefined, 1_000)
  run('b', 1_000)
  expect(evictions()).toEqual(['a keepsId', 'b keepsId'])
  run('c', 500)
  expect(evictions()).toEqual(['a idOnly', 'b keepsId', 'c keepsId'])
  expect([run('a').isNew, q.table.counts.done]).toEqual([false, 2])
  expect(pressure.flat()).toMatchObject([1, 2].map(() => ({ budget: 'doneJobs', action: 'evicted', count: 1 })))
})

it("an evicted job's id is freed by remove, or a day after the job was done", () => {
  q.limits = { doneJobBytes: 1_024 }
  run('a', 2_000)
  run('b', 2_000)
  expect([q.do('remove', { id: 'b' }).type, evictions()]).toEqual(['yes', ['a idOnly']])
  q.advance(RETENTION_MS.done - 3)
  expect(evictions()).toEqual(['a idOnly'])
  q.advance(1)
  expect([evictions(), q.table.ids, q.table.done.bytes]).toEqual([[], { jobs: 0, bytes: 0, heapBytes: 0 }, 0])
})

it('a queue whose ids fill the budget refuses only new ids, and other queues still accept theirs', () => {
  q.limits = { doneJobBytes: 2 * 401 }
  expect([...'abc'].map((id) => run(id).type)).toEqual(['added', 'added', 'added'])
  const pressure = q.listen('pressure')
  expect(q.put('d')).toEqual({ type: 'full', limit: 'ids' })
  expect(pressure.flat()).toEqual([{ budget: 'doneJobs', action: 'refused', count: 1, owner: 'q' }])
  const jobs = [{ type: 'add', queue: 'q', id: 'd', data: bytes(1) }]
  expect(q.send('writes', { type: 'write', changes: [], jobs })).toEqual({ type: 'queuesFull', limit: 'ids' })
  expect([run('a'), run(undefined), q.put('d', { queue: 'r' })].map(({ isNew }) => isNew)).toEqual([false, true, true])
})

it("a small queue keeps its results within the reserve while another queue's ids fill the budget", () => {
  q.limits = { doneJobBytes: 4_000 }
  for (const id of 'abcdefghij') run(id)
  q.room(0)
  q.do('room', { queue: 'r', worker: 2, room: 1 })
  const small = q.state.parts.queues.table('r')!
  const doneCounts = [...'xyz'].map(() => {
    const { id } = q.put(undefined, { queue: 'r' })
    q.do('finish', { queue: 'r', id, token: small.jobs.get(id)!.run!.token, how: 'done' })
    q.advance(1)
    return small.counts.done
  })
  expect(doneCounts).toEqual([1, 2, 2])
})

it("a schedule's runs are neither refused nor kept for their ids, unlike a caller's id of the same form", () => {
  q.limits = { doneJobBytes: 100 }
  run('s@1')
  q.do('schedule', { name: 's', data: bytes(1), everyMs: 10 })
  q.advance(10)
  expect(q.end(`s@${q.now}`, 'done').type).toBe('yes')
  q.advance(1)
  expect(evictions()).toEqual(['s@1 idOnly'])
})

it("the ids of done jobs don't count as free memory", () => {
  q.limits = { memoryBytes: 50_000 }
  let count = 0
  while (count < 1_000 && run(`id-${count}`, 1_000).type === 'added') count += 1
  expect([q.put('more', { data: bytes(1_000) }).limit, q.table.jobs.size]).toEqual(['memory', count])
  expect(q.state.heapBytes).toBeLessThanOrEqual(50_000)
})

it.each([
  [6, 'added'],
  [7, 'full'],
])(
  "under state version %i, a job for a new queue is %s if the only unused queue holds a job's own id",
  (version, type) => {
    q.version = version
    run('a')
    q.room(0)
    withLimits(QUEUE_LIMITS, { queues: 1 }, () => expect(q.put('b', { queue: 'r' }).type).toBe(type))
  },
)

it('a member that restores a snapshot after every job evicts like one that replays, before and after the upgrade', async () => {
  const steady = new QueueReplica(6)
  const restored = new QueueReplica(6)
  for (const each of [steady, restored]) {
    each.limits = { doneJobBytes: 4_000 }
    each.room(1)
  }
  for (let at = 0; at < 18; at++) {
    const id = [`own-${at}`, undefined, `own@${at}`][at % 3]
    steady.version = restored.version = at < 9 ? 6 : 7
    expect(run(id, 600, restored)).toEqual(run(id, 600, steady))
    await restored.restart()
    expect([restored.state.digest(), restored.table.jobs]).toEqual([steady.state.digest(), steady.table.jobs])
  }
  expect(['own-0', 'own-6', 'own@8', 'own@11'].map((id) => steady.get(id)?.eviction)).toEqual([
    undefined,
    'idOnly',
    undefined,
    'idOnly',
  ])
})
