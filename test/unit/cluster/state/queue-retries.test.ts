// From state version 6, a job that waits for a retry neither stops its schedule nor absorbs a later job with its key.
import { expect, it } from 'vitest'
import { QUEUE_LIMITS } from '../../../../src/cluster/state/queues/limits.js'
import { QueueReplica } from './queue-replica.js'
import { bytes } from './state-replica.js'

function scheduled(version: number): QueueReplica {
  const q = new QueueReplica(version)
  q.room(4)
  q.do('schedule', { name: 'poll', everyMs: 100, data: bytes(1), retryMs: 3_600_000 })
  return q
}

function runIntervals(q: QueueReplica, count: number, how: string): void {
  for (let left = count; left > 0; left--) {
    q.advance(100)
    if (q.running() !== '') q.end(q.running(), how)
  }
}

// Feature pair: cron, failing task
it.each([
  { version: 5, done: 0 },
  { version: 6, done: 5 },
])('under state version $version, $done of 5 scheduled runs take place after a failed one', ({ version, done }) => {
  const q = scheduled(version)
  const skipped = q.listen('skipped')
  runIntervals(q, 1, 'failed')
  runIntervals(q, 5, 'done')
  expect(q.table.counts).toMatchObject({ delayed: 1, done })
  expect(skipped.map(([, reason]) => reason)).toEqual(Array(5 - done).fill('retrying'))
})

it('a schedule skips runs only while 100 wait for a retry, also after a restart', async () => {
  const q = scheduled(6)
  runIntervals(q, QUEUE_LIMITS.retryingRuns + 1, 'failed')
  await q.restart()
  runIntervals(q, 1, 'done')
  expect(q.table.counts).toMatchObject({ delayed: 100, done: 0 })
  q.do('remove', { id: [...q.table.jobs.keys()][0] })
  runIntervals(q, 2, 'done')
  expect(q.table.counts).toMatchObject({ delayed: 99, done: 2 })
})

it('the runs that a schedule missed during an outage are reported with their number', () => {
  const q = scheduled(6)
  const skipped = q.listen('skipped')
  q.advance(1_050)
  expect([q.table.counts.running, skipped]).toMatchObject([1, [[{ name: 'poll' }, 'missed', 9]]])
})

it.each([
  { version: 5, how: 'failed', isNew: false },
  { version: 5, how: 'stalled', isNew: false },
  { version: 6, how: 'failed', isNew: true },
  { version: 6, how: 'stalled', isNew: true },
  { version: 6, how: 'returned', isNew: false },
])(
  'a change gets its own job only if the job with its key has used an attempt: %j',
  async ({ version, how, isNew }) => {
    const q = new QueueReplica(version)
    q.room(1)
    const { id } = q.put(undefined, { key: 'k' })
    q.room(0)
    q.end(id, how)
    const change = q.put(undefined, { key: 'k' })
    await q.restart()
    expect([change.isNew, q.put(undefined, { key: 'k' })]).toEqual([isNew, { ...change, isNew: false }])
  },
)

// Feature pair: queues, failing task
it('a change runs while an earlier job with its key waits for a retry, and the retry waits for that run', () => {
  const q = new QueueReplica(6)
  q.room(2)
  const first = q.put(undefined, { key: 'k' })
  q.end(first.id, 'failed')
  const second = q.put(undefined, { key: 'k' })
  q.advance(2_000)
  expect([q.running(), q.get(first.id)?.state]).toEqual([second.id, 'waiting'])
  q.end(second.id, 'done')
  expect(q.running()).toBe(first.id)
})

it('600 changes to a key whose jobs keep failing leave few jobs', () => {
  const q = new QueueReplica(6)
  q.room(1)
  for (let left = 600; left > 0; left--) {
    expect(q.get(q.put(undefined, { key: 'k' }).id)?.failures).toBe(0)
    q.advance(500)
    while (q.running() !== '') q.end(q.running(), 'failed')
  }
  expect(q.table.jobs.size).toBeLessThan(50)
})
