// Compares the estimated size of the BullMQ state with the heap that it really takes. HEAP_REPORT=1 prints the figures.
import { expect, it } from 'vitest'
import { collectGarbageNow } from '../../support/live-buffers.js'
import type { NewJob } from '../../../src/cluster/state/bullmq/commands.js'
import { BullReplica, childOf } from '../cluster/state/bullmq/bull-replica.js'
import { jobOf } from './replica.js'

const JOBS = 10_000
const OPTS = '{"attempts":0,"removeOnComplete":false}'
const textOf = (at: number, length: number, filler = 'x'): string => `"${at}`.padEnd(length, filler)
const each = (count: number, step: (replica: BullReplica, at: number) => unknown) => (replica: BullReplica) => {
  for (let at = 0; at < count; at++) step(replica, at)
}
const adding = (more: (at: number) => Partial<NewJob>) =>
  each(JOBS, (replica, at) => replica.put(undefined, { name: 'welcome mail', opts: OPTS, ...more(at) }))
const running = (step: (replica: BullReplica, id: string, at: number) => unknown, count = JOBS) =>
  each(count, (replica, at) => {
    replica.begin(`job-${at}`, { opts: OPTS })
    step(replica, `job-${at}`, at)
  })
const key = { ttlMs: 1e9, extends: false, replaces: false, reschedules: false, keepsLast: false }
const schedule = { name: 'n', data: '{}', opts: OPTS, shown: '{"every":"5000"}', dueAt: 0, offsetMs: 0, startAt: 0 }

const STATES: Record<string, (replica: BullReplica) => void> = {
  'empty jobs': adding(() => ({})),
  'jobs of 200 characters': adding((at) => ({ data: textOf(at, 200) })),
  'jobs of 3,000 characters': adding((at) => ({ data: textOf(at, 3_000) })),
  'jobs with one character beyond Latin-1': adding((at) => ({ data: `${textOf(at, 2_000)}€` })),
  'delayed jobs with ids': adding((at) => ({ id: textOf(at, 36), delay: 1e10 })),
  'jobs with deduplication keys': adding((at) => ({ deduplication: { id: textOf(at, 20), ...key } })),
  'jobs added in bulk': each(JOBS / 500, (replica, batch) => {
    const jobs = Array.from({ length: 500 }, (_, at) => jobOf({ opts: OPTS, data: textOf(batch * 500 + at, 50) }))
    replica.do('add', { jobs })
  }),
  'flows of one child': each(JOBS / 2, (replica, at) => {
    replica.put(textOf(at, 36), { hasChildren: true, opts: OPTS })
    replica.put(textOf(at, 36, 'c'), { ...childOf(textOf(at, 36)), opts: OPTS })
  }),
  'active jobs': running(() => {}),
  'completed jobs': running((replica, id, at) => replica.complete(id, { value: textOf(at, 300) })),
  'failed jobs': running((replica, id, at) => replica.fail(id, { value: textOf(at, 99), stacktrace: textOf(at, 900) })),
  'events of removed jobs': running((replica, id, at) => replica.complete(id, { value: textOf(at, 50), keepCount: 0 })),
  'events of large removed jobs': each(JOBS, (replica, at) => {
    replica.begin(textOf(at, 36), { name: 'send the welcome mail', data: textOf(at, 3_000) })
    replica.complete(textOf(at, 36), { keepCount: 0 })
  }),
  logs: running(
    (replica, id) => each(20, (_, row) => replica.do('log', { id, row: textOf(row, 30), keep: 99 }))(replica),
    2_000,
  ),
  schedulers: each(5_000, (replica, at) => replica.do('schedule', { ...schedule, id: textOf(at, 20), everyMs: 5_000 })),
  queues: each(3_000, (replica, at) => {
    replica.do('meta', { queue: `bull:${at}`, set: [['version', 'bullmq:6.9.0']], unset: [] })
    replica.put(undefined, { queue: `bull:${at}` })
  }),
  workers: each(JOBS, (replica, at) => replica.open(at + 2, { name: 'bull:bWFpbHM=:w:sender' })),
}

function usedHeap(): number {
  collectGarbageNow()
  collectGarbageNow()
  return process.memoryUsage().heapUsed
}

it.each(Object.entries(STATES))(
  'the estimated memory of a BullMQ state with %s is between 0.9 and 2 times its measured heap',
  async (name, fill) => {
    const replica = new BullReplica(4)
    const before = usedHeap()
    fill(replica)
    const estimate = replica.state.parts.bullmq.heapBytes
    const live = estimate / (usedHeap() - before)
    await replica.restart()
    const restored = estimate / (usedHeap() - before)
    if (process.env['HEAP_REPORT']) console.log(name, estimate, live.toFixed(2), restored.toFixed(2))
    expect(replica.state.parts.bullmq.heapBytes).toBe(estimate)
    expect(Math.min(live, restored)).toBeGreaterThan(0.9)
    expect(live).toBeLessThan(2)
  },
)
