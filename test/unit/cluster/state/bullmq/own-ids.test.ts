// From state version 7, eviction spares a BullMQ job's `jobId`, and a job's log counts its dropped rows.
import { beforeEach, describe, expect, it } from 'vitest'
import { RESULT_NOT_STORED } from '../../../../../src/cluster/state/bullmq/commands.js'
import { BULL_LIMITS } from '../../../../../src/cluster/state/bullmq/limits.js'
import { withLimits } from '../state-replica.js'
import { BullReplica, childOf, refused } from './bull-replica.js'

const KB = 'x'.repeat(1_000)
const own = (jobId: string) => ({ opts: JSON.stringify({ jobId }) })

let q: BullReplica
beforeEach(() => void (q = new BullReplica(7)))

function run(id: string, more: object = own(id)): void {
  q.begin(id, more)
  q.complete(id, { value: KB })
}

describe('own ids', () => {
  it("a small BullMQ queue keeps its results within the reserve while another queue's ids fill the budget", () => {
    const small = () => q.state.parts.bullmq.store.tables.get('r')!
    q.limits = { doneJobBytes: 4_000 }
    for (const id of 'abcdefghij') run(id)
    q.do('open', { queue: 'r', client: 9, name: 'w', workerName: '', maxStalls: 1, max: 0, durationMs: 0 })
    const completedCounts = [...'xyz'].map((id) => {
      q.put(id, { queue: 'r' })
      q.do('take', { queue: 'r', client: 9, room: 1 })
      q.complete(id, { queue: 'r', run: small().jobs.get(id)!.run!.number })
      q.advance(1)
      return small().stages.completed.size
    })
    expect(completedCounts).toEqual([1, 2, 2])
  })

  it('a full budget evicts the BullMQ jobs with generated ids first, and then all but the ids of the oldest other jobs', () => {
    q.limits = { doneJobBytes: 3_500 }
    run('a')
    run('generated', {})
    run('b')
    expect([q.ids('completed'), q.job('a')?.result]).toEqual(['a,b', KB])
    run('c')
    expect([...'abc'].map((id) => q.job(id)?.result)).toEqual([RESULT_NOT_STORED, KB, KB])
    expect(q.eventsOf(() => q.put('a', own('a')))).toEqual(['duplicated a'])
  })

  it('state version 6 still evicts a BullMQ job with its jobId', () => {
    q.version = 6
    q.limits = { doneJobBytes: 1_024 }
    run('a')
    expect(q.job('a')).toBeUndefined()
  })

  it('a BullMQ queue whose ids fill the budget refuses only new ids, and other queues still accept theirs', () => {
    q.limits = { doneJobBytes: 2 * 409 }
    for (const id of 'abc') run(id)
    const answers = [q.put('d', own('d')), q.put('a', own('a')), q.put('e'), q.put('d', { ...own('d'), queue: 'r' })]
    expect(answers).toEqual([refused('ids'), null, null, null])
  })

  it("the ids of completed BullMQ jobs don't count as free memory", () => {
    q.limits = { memoryBytes: 100_000 }
    let count = 0
    for (; count < 500 && q.put(`j${count}`, own(`j${count}`)) === null; count++) {
      q.take()
      q.complete(`j${count}`, { value: KB })
    }
    expect([q.put('more'), q.table.jobs.size]).toEqual([refused('memory'), count])
    expect(q.state.heapBytes).toBeLessThanOrEqual(100_000)
  })

  it('retrying all completed BullMQ jobs skips the evicted ones, even one that has since been given data', () => {
    q.limits = { doneJobBytes: 2_500 }
    for (const id of 'abc') run(id)
    q.do('data', { id: 'a', value: '1' })
    q.do('reviveAll', { stage: 'completed', until: q.now })
    expect([q.ids('completed'), q.ids('wait')]).toEqual(['a,b', 'c'])
  })

  it("a new parent of an evicted BullMQ job records that the child's result is missing", () => {
    q.limits = { doneJobBytes: 1_024 }
    run('c')
    q.put('p', { hasChildren: true })
    q.put('c', { ...own('c'), ...childOf('p') })
    expect([q.family('p'), q.ids('wait')]).toEqual([[`processed c=${RESULT_NOT_STORED}`], 'p'])
  })

  it("a new BullMQ queue doesn't evict one that holds a jobId", () => {
    run('a')
    q.do('rest', { client: 1, runs: [], closes: true })
    withLimits(BULL_LIMITS, { queues: 1 }, () => expect(q.put('b', { queue: 'r' })).toEqual(refused('queues')))
  })
})

describe('dropped log rows', () => {
  const log = (row: string | undefined, keep = 1e6) => q.do('log', { id: 'a', row, keep })

  it("a BullMQ job's count of dropped log rows survives a snapshot, and leaves out those that keepLogs removes", async () => {
    q.put('a')
    withLimits(BULL_LIMITS, { logRows: 2 }, () => expect([...'12345'].map((row) => log(row))).toEqual([1, 2, 3, 3, 3]))
    await q.restart()
    expect(q.job('a')).toMatchObject({ logs: ['4', '5'], droppedRows: 3 })
    expect([log('6', 3), log(undefined, 0)]).toEqual([3, 0])
  })

  it('a job that keepLastIfActive holds back in a snapshot of 0.1 has dropped no log rows', () => {
    const deduplication = { id: 'k', ttlMs: 0, extends: false, replaces: false, reschedules: false, keepsLast: true }
    q.begin('first', { deduplication })
    q.put('a', { deduplication })
    const key = q.table.keys.get('k')!
    const { droppedRows, ...next } = key.next!
    q.state.parts.bullmq.load({ table: q.table.name, head: { ...q.table.head, meta: [] } })
    q.state.parts.bullmq.load({ key: { ...key, next } })
    q.complete('first')
    expect([q.job('a')?.droppedRows, log('1')]).toEqual([0, 1])
  })

  it.each([
    [6, 0],
    [7, 1],
  ])(
    "under state version %i, a running BullMQ job's row that finds the queues full is counted %i times",
    (version, count) => {
      q.version = version
      q.limits = { jobBytes: 500 }
      q.begin('a')
      expect([log(KB), q.job('a')?.droppedRows]).toEqual([count, count])
    },
  )
})
