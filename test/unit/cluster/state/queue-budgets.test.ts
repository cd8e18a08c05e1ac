// The budgets of `cluster.queue` from state version 4: what is refused, what is evicted, and what is reported.
import { beforeEach, describe, expect, it } from 'vitest'
import { DEFAULT_LIMITS, type StateLimits } from '../../../../src/cluster/state/budgets.js'
import { type ClusterCommand, ClusterState } from '../../../../src/cluster/state/cluster-state.js'
import { QUEUE_LIMITS, RETENTION_MS } from '../../../../src/cluster/state/queues/limits.js'
import { QueueReplica } from './queue-replica.js'
import { bytes, withLimits } from './state-replica.js'

class BudgetReplica extends QueueReplica {
  stateVersion: number | undefined

  override apply(command: ClusterCommand): unknown {
    return this.state.apply(command, { index: 1, term: 1, timestamp: this.now, version: this.stateVersion ?? 4 })
  }

  limit(limits: Partial<StateLimits>): void {
    Object.defineProperty(this.state, 'limits', { value: { ...DEFAULT_LIMITS, ...limits }, configurable: true })
  }

  /** Adds jobs until one is refused, and returns how many were accepted. */
  fill(queue: string, more: object = {}): number {
    let count = 0
    while (this.put(undefined, { queue, ...more }).type === 'added') count += 1
    return count
  }

  /**
   * Adds a job, which starts immediately, and finishes it with the outcome `end`. The queue must have a free worker.
   */
  runOne(queue: string, id: string, end: object): void {
    this.put(id, { queue })
    const token = this.state.parts.queues.table(queue)?.jobs.get(id)?.run?.token
    this.do('finish', { queue, id, token, ...end })
  }

  idsOf(queue: string): string {
    return [...(this.state.parts.queues.table(queue)?.jobs.keys() ?? [])].join()
  }
}

const FAILED = { how: 'failed', error: 'no', isFinal: true }
const DONE = { how: 'done' }
const full = (limit: string) => ({ type: 'full', limit })

let q: BudgetReplica
let pressure: any[][]
beforeEach(() => {
  q = new BudgetReplica()
  pressure = q.listen('pressure')
})

describe('failed jobs', () => {
  beforeEach(() => void q.room(1))

  it('failed jobs are kept and count toward the job limit, but can be retried or replaced when the queue is full', () => {
    q.limit({ jobs: 2 })
    for (const id of ['a', 'b']) q.runOne('q', id, FAILED)
    withLimits(QUEUE_LIMITS, { endedBytes: 1 }, () => q.advance(1))
    expect([q.idsOf('q'), q.put('c')]).toEqual(['a,b', full('jobs')])
    expect(pressure).toEqual([[{ budget: 'jobs', action: 'refused', count: 1, owner: 'q' }]])
    expect([q.do('retry', { id: 'a' }).type, q.put('b').isNew]).toEqual(['yes', true])
    expect(q.state.usage()).toContainEqual(expect.objectContaining({ name: 'jobs', items: 2, maxItems: 2 }))
  })

  it.each([
    ['x'.repeat(100), 'x'.repeat(100)],
    ['x'.repeat(101), `${'x'.repeat(97)}...`],
    ['😀'.repeat(99), `${'😀'.repeat(23)}...`],
  ])('a job that fails while its queue is full stores a truncated error (%#)', (error, message) => {
    q.limit({ jobBytes: 10 })
    q.runOne('q', 'a', { ...FAILED, error, stack: 'at' })
    expect(q.get('a')).toMatchObject({ state: 'failed', error: { message, stack: '' } })
  })

  it("the expiry of failed jobs is reported in a 'pressure' event, but the expiry of done jobs is not", () => {
    q.runOne('q', 'done', DONE)
    for (const id of ['a', 'b']) q.runOne('q', id, FAILED)
    q.advance(RETENTION_MS.failed - 1)
    expect([q.idsOf('q'), pressure]).toEqual(['a,b', []])
    q.advance(1)
    expect(pressure).toEqual([[{ budget: 'jobs', action: 'evicted', count: 2, owner: 'q', isExpired: true }]])
  })

  it("before state version 4, failed jobs are evicted when space runs out, and a 'pressure' event reports the eviction", () => {
    q = Object.assign(new BudgetReplica(), { stateVersion: 2 })
    pressure = q.listen('pressure')
    q.room(1)
    q.runOne('q', 'a', FAILED)
    withLimits(QUEUE_LIMITS, { endedBytes: 1 }, () => q.advance(1))
    expect([q.idsOf('q'), pressure]).toEqual(['', [[{ budget: 'jobs', action: 'evicted', count: 1, owner: 'q' }]]])
    expect(() => q.state.beforePropose(['queues', 1, { type: 'deleteFailed', queue: 'q' }])).toThrow('not a command')
  })

  it.each(['retryFailed', 'deleteFailed'])(
    '%s handles a bounded batch of failed jobs per log entry, and its later batches skip jobs that failed after the first batch',
    (type) => {
      q.room(1, { queue: 'other', worker: 2 })
      q.runOne('other', 'x', FAILED)
      for (const id of ['a', 'b', 'c']) q.runOne('q', id, FAILED)
      withLimits(QUEUE_LIMITS, { dueAtOnce: 2 }, () => {
        const first = q.do(type)
        q.runOne('q', 'a', FAILED)
        expect([first, q.do(type, { upTo: first.upTo })]).toMatchObject([
          { count: 2, hasMore: true },
          { count: 1, hasMore: false },
        ])
      })
      expect([q.get('a')?.state, q.get('c')?.state, q.idsOf('other')]).toEqual([
        'failed',
        type === 'retryFailed' ? 'waiting' : undefined,
        'x',
      ])
    },
  )
})

describe('sharing', () => {
  it('one queue may use the whole job limit, and each further queue may use half of what is left of an extra reserve for other queues', () => {
    q.limit({ jobs: 64 })
    expect(['q', 'r', 's', 't', 'q'].map((queue) => q.fill(queue))).toEqual([64, 8, 4, 2, 0])
  })

  it('a queue that has filled the byte limit refuses new jobs, while another queue can still add jobs', () => {
    q.limit({ jobBytes: 6_400 })
    const counts = ['q', 'r'].map((queue) => q.fill(queue, { data: bytes(89) }))
    expect([counts, q.put('a', { data: bytes(200) })]).toEqual([[64, 8], full('jobBytes')])
  })

  it('a queue that is far above a lowered job limit does not prevent other queues from adding jobs', () => {
    q.limit({ jobs: 100 })
    q.fill('q')
    q.limit({ jobs: 16 })
    expect([q.fill('q'), q.fill('r')]).toEqual([0, 2])
  })

  it('one queue may use 90% of the memory limit, and the rest stays available to other queues', () => {
    q.limit({ memoryBytes: 200_000 })
    q.fill('q')
    expect([Math.round(q.state.heapBytes / 2_000), q.put('a')]).toEqual([90, full('memory')])
    expect(q.fill('r')).toBeGreaterThan(10)
    expect(q.state.heapBytes).toBeLessThanOrEqual(200_000)
  })

  it("many due jobs in one queue don't delay another queue's due job", () => {
    for (const id of ['a', 'b', 'c', 'd']) q.put(id, { inMs: 1 })
    q.put('x', { queue: 'r', inMs: 2 })
    withLimits(QUEUE_LIMITS, { dueAtOnce: 3 }, () => q.advance(2))
    expect([q.table.counts.waiting, q.state.parts.queues.table('r')?.counts.waiting]).toEqual([2, 1])
  })

  it('cluster.write is applied completely or not at all, whichever of its changes reaches the memory limit', () => {
    const job = { type: 'add', queue: 'q', data: bytes(1) }
    const changes = [{ type: 'set', map: 'm', key: 'k', value: bytes(2_000) }]
    const outcomes = new Set<string>()
    for (let memoryBytes = 3_000; memoryBytes < 12_000; memoryBytes += 300) {
      q = new BudgetReplica()
      q.limit({ memoryBytes })
      const { type } = q.send('writes', { type: 'write', changes, jobs: [job, job, job] })
      outcomes.add(`${type === 'written'} ${q.table?.jobs.size ?? 0}`)
    }
    expect([...outcomes]).toEqual(['false 0', 'true 3'])
  })

  it('a scheduled run is skipped and reported while its queue is full, and the schedule continues', () => {
    q.limit({ jobs: 1 })
    q.put('a')
    q.do('schedule', { name: 's', data: bytes(1), everyMs: 10 })
    q.advance(10)
    expect(pressure).toEqual([[{ budget: 'jobs', action: 'refused', count: 1, owner: 'q', schedule: 's' }]])
    q.do('cancel', { id: 'a' })
    q.advance(10)
    expect(q.idsOf('q')).toBe(`s@${q.now}`)
  })
})

describe('done jobs and memory', () => {
  it("when done jobs exceed their budget, the queue with the most done jobs evicts its oldest, and a 'pressure' event reports the eviction", () => {
    q.limit({ doneJobBytes: 3 * 402 })
    q.room(1)
    q.room(1, { queue: 'r', worker: 2 })
    q.runOne('r', 'x', DONE)
    for (const id of ['a', 'b', 'c']) q.runOne('q', id, DONE)
    q.advance(1)
    expect([q.idsOf('q'), q.idsOf('r')]).toEqual(['b,c', 'x'])
    expect(pressure).toEqual([[{ budget: 'doneJobs', action: 'evicted', count: 1, owner: 'q' }]])
  })

  it('done jobs are evicted to make space for a job that would otherwise exceed the memory limit', () => {
    q.limit({ memoryBytes: 100_000 })
    q.room(1)
    for (let id = 0; id < 200; id++) q.runOne('q', `${id}`, DONE)
    expect([q.table.counts.done, q.put('large', { data: bytes(80_000) }).type]).toEqual([200, 'added'])
    expect(q.state.heapBytes).toBeLessThanOrEqual(100_000)
    expect(pressure).toMatchObject([[{ budget: 'memory', action: 'evicted' }]])
  })

  it.each([
    ['succeed with large results', { ...DONE, result: bytes(2_000) }],
    ['fail with long errors', { ...FAILED, error: 'ж'.repeat(1_000), stack: 'x'.repeat(7_000) }],
    ['wait for a retry', { how: 'failed', error: 'x'.repeat(1_000), stack: 'x'.repeat(7_000) }],
  ])('a full queue stays within the memory limit while its jobs %s', (_, end) => {
    q.limit({ memoryBytes: 100_000 })
    const count = q.fill('q', { group: 'g' })
    q.room(1)
    let ended = 0
    let peak = 0
    for (; q.running() !== ''; ended++) {
      q.do('finish', { id: q.running(), token: q.get(q.running())?.run?.token, ...end })
      peak = Math.max(peak, q.state.heapBytes)
    }
    expect([ended, peak <= 100_000]).toEqual([count, true])
  })

  it('a replica restored from a snapshot has the same queue usage and memory estimate as the original, and both reach zero when the queues are emptied', async () => {
    q.room(1)
    q.runOne('q', 'done', { ...DONE, error: 'a Date' })
    q.runOne('q', 'failed', FAILED)
    for (const id of ['runs', 'waits']) q.put(id, { group: 'ж', data: bytes(300) })
    q.do('schedule', { name: 's', data: bytes(5) })
    const restored = new ClusterState()
    await restored.restore(q.state.snapshot())
    const figuresOf = ({ parts: { queues } }: ClusterState) => [queues.heapBytes, queues.usage(DEFAULT_LIMITS)]
    expect(figuresOf(restored)).toEqual(figuresOf(q.state))
    for (const id of ['runs', 'waits']) q.do('cancel', { id })
    q.do('unschedule', { name: 's' })
    q.close(1)
    q.advance(RETENTION_MS.failed)
    expect(figuresOf(q.state)).toEqual(figuresOf(new ClusterState()))
  })
})
