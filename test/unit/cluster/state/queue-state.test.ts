// The replicated queue state, driven by commands: its limits, and identical behaviour after a snapshot restore.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type ClusterCommand, ClusterState } from '../../../../src/cluster/state/cluster-state.js'
import type { QueueCommand } from '../../../../src/cluster/state/queues/commands.js'
import { SortedBlocks } from '../../../../src/cluster/state/queues/sorted-blocks.js'
import { bySize } from '../../../support/test-size.js'

const data = Uint8Array.of(1)
const MEGABYTE = new Uint8Array(1_000_000)
const DAY = 86_400_000

class Log {
  state = new ClusterState()
  timestamp = 1_700_000_000_000

  constructor() {
    for (const id of ['a', 'b']) this.apply(['processes', { type: 'hello', id, after: 0, aliveMs: 1, foundingId: 'f' }])
  }

  apply(command: ClusterCommand): any {
    return this.state.apply(this.state.beforePropose(command), {
      index: 1,
      term: 1,
      timestamp: this.timestamp,
      version: 2,
    })
  }

  ask(command: Partial<QueueCommand>, process = 1): any {
    return this.apply(['queues', process, { queue: 'q', ...command } as QueueCommand])
  }

  get table() {
    return this.state.parts.queues.table('q')
  }

  /** Adds a job, which a free worker takes, and finishes it. */
  run(id: string, end: object, bytes: Uint8Array = data): void {
    this.ask({ type: 'add', id, data: bytes })
    this.ask({ type: 'finish', id, token: this.table!.jobs.get(id)!.run!.token, ...end })
  }
}

describe('queue limits', () => {
  it('beyond 256 MiB of queued jobs, a new job and any write containing it are rejected, but re-adding an existing id is not', {
    tags: 'slow',
  }, () => {
    const log = new Log()
    const answers = Array.from({ length: 269 }, (_, at) => log.ask({ type: 'add', id: `${at}`, data: MEGABYTE }))
    expect(answers.slice(267)).toMatchObject([{ isNew: true }, { type: 'full', limit: 'openBytes' }])
    expect(log.ask({ type: 'add', id: '0', data: MEGABYTE })).toMatchObject({ isNew: false })
    const job = { type: 'add', queue: 'q', data: MEGABYTE.subarray(0, 300_000) } as const
    const changes = [{ type: 'set', map: 'm', key: 'k', value: data }] as const
    expect(log.apply(['writes', 1, { type: 'write', changes, jobs: [job, job] }])).toMatchObject({ type: 'queuesFull' })
    expect([log.state.parts.maps.table('m'), log.table!.jobs.size]).toEqual([undefined, 268])
    expect(log.apply(['writes', 1, { type: 'write', changes, jobs: [job] }])).toMatchObject({ type: 'written' })
  })

  it('a new queue is rejected at 1,000 queues until one becomes empty, and a new schedule is rejected at 10,000 schedules', {
    tags: 'slow',
  }, () => {
    const log = new Log()
    const answers = Array.from({ length: 1_001 }, (_, at) => log.ask({ type: 'add', queue: `q${at}`, id: 'x', data }))
    expect(answers.slice(999)).toMatchObject([{ isNew: true }, { type: 'full', limit: 'queues' }])
    log.ask({ type: 'cancel', queue: 'q7', id: 'x' })
    const schedules = Array.from({ length: 10_001 }, (_, at) =>
      log.ask({ type: 'schedule', name: `${at}`, everyMs: 5, data }),
    )
    expect(schedules.slice(9_999)).toEqual([{ type: 'yes' }, { type: 'full', limit: 'schedules' }])
    log.timestamp += DAY
    log.apply(['tick'])
    expect(log.table!.counts.waiting).toBe(1_000)
  })

  it('the total worker capacity of a process is capped at 1,000 jobs', () => {
    const log = new Log()
    const rooms = [600, 600, 1].map((room, worker) => log.ask({ type: 'room', worker, room }).room)
    expect([...rooms, log.ask({ type: 'room', worker: 0, room: 600 }, 2).room]).toEqual([600, 400, 0, 600])
  })

  it('done jobs are evicted after one day, and failed jobs after 30 days', () => {
    const log = new Log()
    log.ask({ type: 'room', worker: 1, room: 1 })
    log.run('done', { how: 'done' })
    log.run('failed', { how: 'failed', isFinal: true })
    const left = [DAY - 1, 1, 29 * DAY - 1, 1].map((ms) => {
      log.timestamp += ms
      log.apply(['tick'])
      return [...log.table!.jobs.keys()].join()
    })
    expect(left).toEqual(['done,failed', 'failed', 'failed', ''])
  })

  it('the oldest finished jobs are evicted once they exceed 64 MiB in total, but successful jobs never push out a failed job', {
    tags: 'slow',
  }, () => {
    const log = new Log()
    log.ask({ type: 'room', worker: 1, room: 1 })
    log.run('failed', { how: 'failed', isFinal: true })
    for (let at = 0; at < 70; at++) log.run(`${at}`, { how: 'done' }, MEGABYTE)
    log.apply(['tick'])
    expect([...log.table!.jobs.keys()].slice(0, 2)).toEqual(['failed', '3'])
  })
})

it('job runs still get unique tokens after a wrong clock has moved log entry timestamps to the year 2300', () => {
  const log = new Log()
  log.timestamp = Date.UTC(2300, 0)
  log.ask({ type: 'room', worker: 1, room: 2 })
  for (const id of ['x', 'y']) log.ask({ type: 'add', id, data })
  const tokens = [...log.table!.jobs.values()].map(({ run }) => run!.token)
  expect(new Set(tokens.filter(Number.isSafeInteger)).size).toBe(2)
})

it('at state machine version 1, job queue commands are rejected and snapshots contain no queue data', async () => {
  const state = new ClusterState()
  expect(() => state.beforePropose(['queues', 1, { type: 'add', queue: 'q', data }])).toThrow('not a command')
  for await (const chunk of state.snapshot()) expect(Buffer.from(chunk).toString()).not.toMatch(/queues|writes/)
})

it('queue state restored from a snapshot behaves identically to the original', { tags: 'slow' }, async () => {
  const id = fc.constantFrom('x', 'y', 'z', 'u', 'v')
  const name = fc.constantFrom('s', 't')
  const small = fc.nat(2)
  const some = (fields: Record<string, fc.Arbitrary<unknown>>, ...types: string[]) =>
    fc.record({ type: fc.constantFrom(...types), queue: fc.constantFrom('q', 'q', 'r'), ...fields })
  const command = fc.oneof(
    {
      weight: 4,
      arbitrary: some(
        { id, inMs: small, priority: small, group: fc.constantFrom(undefined, 'g'), retryMs: small },
        'add',
      ),
    },
    { weight: 2, arbitrary: some({ worker: small, room: small, atOnceInAll: small, atOncePerGroup: small }, 'room') },
    {
      weight: 4,
      arbitrary: some({ id, how: fc.constantFrom('done', 'failed', 'returned', 'stalled', 'stalled') }, 'finish'),
    },
    some({ id }, 'cancel', 'retry', 'progress'),
    some({ isPaused: fc.constantFrom(true, false, false) }, 'pause'),
    some(
      { name, everyMs: fc.constantFrom(undefined, 3), dueAt: small },
      'schedule',
      'schedule',
      'knows',
      'date',
      'unschedule',
    ),
    some({}, 'restart'),
  )
  const step = (log: Log, given: any, by: string): unknown => {
    const { processes, parts } = log.state
    const { process } = processes.of(by)!
    log.timestamp += 1
    if (given.type === 'restart') {
      return log.apply(['processes', { type: 'hello', id: by, after: process, aliveMs: 1, foundingId: 'f' }])
    }
    const table = parts.queues.table(given.queue)
    const token = table?.jobs.get(given.id)?.run?.token ?? 0
    const question = table?.schedules.get(given.name)?.question ?? 0
    return log.ask({ ...given, data, progress: data, token, question }, process)
  }
  const jobsOf = ({ state }: Log) => ['q', 'r'].map((queue) => state.parts.queues.table(queue)?.jobs)
  const steps = fc.array(fc.tuple(command, fc.constantFrom('a', 'b')), { minLength: 10, maxLength: 50, size: 'max' })
  const property = fc.property(steps, steps, async (before, after) => {
    const original = new Log()
    const restored = new Log()
    for (const [given, by] of before) step(original, given, by)
    const chunks = original.state.snapshot()
    restored.timestamp = original.timestamp
    // The snapshot is read only after the state has changed further.
    const answers = after.map(([given, by]) => [step(original, given, by), original.state.digest()])
    await restored.state.restore(chunks, { configuration: { stateVersion: 2 } } as never)
    expect(after.map(([given, by]) => [step(restored, given, by), restored.state.digest()])).toEqual(answers)
    expect(jobsOf(restored)).toEqual(jobsOf(original))
  })
  await fc.assert(property, { numRuns: bySize({ quick: 20, full: 100 }) })
})

it('SortedBlocks returns the smallest item after thousands of insertions and deletions', () => {
  const blocks = new SortedBlocks<number>((one, other) => one - other)
  const items = Array.from({ length: 5_000 }, (_, at) => (at * 7_919) % 5_000)
  for (const item of items) blocks.add(item)
  for (const item of items) if (item % 10 !== 0) blocks.delete(item)
  blocks.delete(5)
  const left: number[] = []
  for (let first = blocks.first; first !== undefined; first = blocks.first) {
    left.push(first)
    blocks.delete(first)
  }
  expect(left).toEqual(Array.from({ length: 500 }, (_, at) => at * 10))
})
