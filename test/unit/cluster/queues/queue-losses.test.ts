// Tests that a queue neither loses nor repeats work when jobs fail, values can't be stored, or a schedule's rule fails.
// Runs on a cluster of one process in virtual time.
// @module-tag slow
import { once } from 'node:events'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { AddedJob, Queue } from '../../../../src/cluster/index.js'
import { DEFAULT_LIMITS, type StateLimits } from '../../../../src/cluster/state/budgets.js'
import { QUEUE_LIMITS, RETENTION_MS } from '../../../../src/cluster/state/queues/limits.js'
import { RaftError } from '../../../../src/base/errors.js'
import { EngineCluster, type Process } from '../engine-cluster.js'
import { poseAsOlderRelease } from '../older-release.js'

let sim: EngineCluster
let own: Process
let queue: Queue<any, any>
let logged: string[]

beforeEach(start)

async function start(): Promise<void> {
  logged = []
  const record = (fields: object, text: string): void => void logged.push(`${text} ${JSON.stringify(fields)}`)
  sim = new EngineCluster(['a'], { logger: { debug() {}, info() {}, warn: record, error: record } })
  own = (await sim.startAll())[0]!
  queue = own.cluster.queue('mails')
}
afterEach(() => sim.stop())

const linesWith = (text: string): string[] => logged.filter((line) => line.includes(text))
const limit = (limits: Partial<StateLimits>): unknown =>
  Object.defineProperty(own.state, 'limits', { value: { ...DEFAULT_LIMITS, ...limits }, configurable: true })
const resultOf = async (data: unknown, options = {}) =>
  sim.settled((await sim.settled(queue.add(data, options))).result())

/**
 * Replaces the test's cluster with one whose process supports only state version 2. Clearing the returned set
 * upgrades that process.
 */
async function stayOnVersion2(): Promise<Set<string>> {
  await sim.stop()
  const older = poseAsOlderRelease(['a'], 2)
  await start()
  return older
}

async function failJobs(count: number): Promise<void> {
  queue.work(() => Promise.reject(new Error('503')))
  await sim.settled(Promise.all(Array.from({ length: count }, () => queue.add(1, { attempts: 1 }))))
  await sim.runUntil(() => queue.counts.failed === count)
}

describe('a change during a run', () => {
  const options = { deduplicationKey: 'article 7' }
  const write = (data: unknown) => own.cluster.write((writes) => writes.queue('mails').add(data, options))
  const calls: [string, (data: unknown) => Promise<AddedJob<unknown> | undefined>][] = [
    ['add', (data) => queue.add(data, options)],
    ['addMany', async (data) => (await queue.addMany([{ data, ...options }]))[0]],
    ['cluster.write', async (data) => (await write(data))![0]],
  ]

  it.each(calls)('%s with a deduplicationKey queues one more run while the first is running', async (_, add) => {
    let release = (): void => {}
    const released = new Promise<void>((resolve) => (release = resolve))
    queue.work(({ data }) => released.then(() => data))
    await sim.settled(add('first'))
    await sim.runUntil(() => queue.counts.running === 1)
    const second = await sim.settled(add('second'))
    const third = await sim.settled(add('third'))
    expect([second?.added, third?.added, third?.id, queue.counts.running]).toEqual([true, false, second?.id, 1])
    release()
    expect(await sim.settled(third!.result())).toBe('second')
  })

  it.each([...calls, ['remove', () => queue.remove('a')] as const])(
    '%s rejects with RAFT_VERSION while a member lacks deduplication keys and remove',
    async (_, call) => {
      await stayOnVersion2()
      await expect(sim.settled<unknown>(call(1))).rejects.toMatchObject({ code: 'RAFT_VERSION' })
      expect(queue.counts.waiting).toBe(0)
    },
  )

  it('a job with both an id and a deduplicationKey is refused', async () => {
    await expect(sim.settled(queue.add(1, { id: 'a', ...options }))).rejects.toThrow('both id and deduplicationKey')
  })

  it('queue.remove lets the id of a done job run again', async () => {
    queue.work(({ data }) => data)
    await resultOf('first', { id: 'a' })
    expect([await sim.settled(queue.remove('a')), await resultOf('second', { id: 'a' })]).toEqual([true, 'second'])
  })
})

describe('failed jobs', () => {
  // Feature pair: queues, full budget
  it('a queue that is full of failed jobs refuses add and cluster.write, with an error that suggests retryFailed and deleteFailed', async () => {
    await failJobs(3)
    limit({ jobs: 3 })
    const message =
      /limit of 3 jobs; queue 'mails' holds the most, with 0 unfinished and 3 failed.*retryFailed.*deleteFailed/
    await expect(sim.settled(queue.add(1))).rejects.toThrow(message)
    await expect(sim.settled(own.cluster.write((writes) => writes.queue('mails').add(1)))).rejects.toThrow(message)
    expect(await sim.settled(queue.deleteFailed())).toBe(3)
    expect((await sim.settled(queue.add(1))).added).toBe(true)
  })

  it('the error for a job that exceeds the memory limit states that limit and suggests a larger heap', async () => {
    await failJobs(1)
    limit({ memoryBytes: 1_000 })
    await expect(sim.settled(queue.add(1))).rejects.toThrow(/1000 bytes of heap.*--max-old-space-size/)
  })

  // Feature pair: queues, failing task
  it('retryFailed runs each failed job only once, even if the jobs fail again', async () => {
    await failJobs(5)
    const { dueAtOnce } = QUEUE_LIMITS
    Object.assign(QUEUE_LIMITS, { dueAtOnce: 2 })
    const count = await sim.settled(queue.retryFailed()).finally(() => Object.assign(QUEUE_LIMITS, { dueAtOnce }))
    await sim.runUntil(() => queue.counts.failed === 5)
    expect(count).toBe(5)
    expect(queue.list('failed').map(({ failures }) => failures)).toEqual([2, 2, 2, 2, 2])
  })

  it('deleteFailed deletes nothing if it is given an argument', async () => {
    await failJobs(1)
    await expect(sim.settled((queue as any).deleteFailed('id'))).rejects.toThrow('takes no arguments')
    expect(queue.counts.failed).toBe(1)
  })

  it.each(['deleteFailed', 'retryFailed'] as const)(
    '%s, when refused because a member runs an older release, leaves no pending request to upgrade to state version 4',
    async (method) => {
      await stayOnVersion2()
      await failJobs(1)
      await expect(sim.settled(queue[method]())).rejects.toMatchObject({
        code: 'RAFT_VERSION',
        message: expect.stringContaining("'a' runs an older release"),
      })
      expect([own.state.wantedVersion, own.state.versionInForce, queue.counts.failed]).toEqual([2, 2, 1])
    },
  )

  it('deleteFailed waits while a member runs an older release, and succeeds once that member is upgraded', async () => {
    const older = await stayOnVersion2()
    await failJobs(1)
    const deleted = queue.deleteFailed()
    await sim.run(500)
    older.clear()
    expect(await sim.settled(deleted)).toBe(1)
  })

  it('a warning is logged when failed jobs are removed after their retention time', async () => {
    await failJobs(2)
    const { failed } = RETENTION_MS
    Object.assign(RETENTION_MS, { failed: 1 })
    await sim.runUntil(() => queue.counts.failed === 0).finally(() => Object.assign(RETENTION_MS, { failed }))
    expect(linesWith('failed 30 days ago')).toEqual([expect.stringContaining('"queue":"mails","count":2')])
  })
})

describe("values that can't be stored", () => {
  const cyclic: Record<string, unknown> = {}
  cyclic['self'] = cyclic

  it.each([
    ['a Date', { paidAt: new Date(0) }, 4],
    ['a Date', { paidAt: new Date(0) }, 2],
    ['a class instance', new URL('https://example.com'), 4],
    ['a cycle', cyclic, 4],
    ['too many bytes', 'x'.repeat(1_000_001), 4],
  ])(
    "a job whose result can't be stored because it has %s still counts as done, its id stays in use, and only result() rejects (%#)",
    async (_, result, version) => {
      if (version === 2) await stayOnVersion2()
      let runs = 0
      const outcome = (await sim.settled(queue.add(1, { id: 'x' }))).result()
      queue.work(() => ((runs += 1), result))
      await expect(sim.settled(outcome)).rejects.toMatchObject({
        code: 'RAFT_INVALID_OPTION',
        message: expect.stringMatching(/is done, but its result could not be stored: what the job returned/),
      })
      expect([(await sim.settled(queue.add(1, { id: 'x' }))).added, queue.get('x')?.state, runs]).toEqual([
        false,
        'done',
        1,
      ])
      expect(queue.get('x')?.error?.message).toContain(version === 4 ? 'what the job returned' : "worker's log")
      expect(linesWith('its result could not be stored')).toHaveLength(1)
    },
  )

  it("under state version 2, result() rejects for a result that couldn't be stored, even if it is called after the job is done", async () => {
    await stayOnVersion2()
    queue.work(({ data }) => (data === 'date' ? new Date(0) : undefined))
    const [date, nothing] = await sim.settled(Promise.all([queue.add('date'), queue.add('nothing')]))
    await sim.runUntil(() => queue.counts.done === 2)
    await expect(sim.settled(date.result())).rejects.toThrow('is done, but its result could not be stored')
    expect(await sim.settled(nothing.result())).toBeUndefined()
    expect(queue.get(date.id)).not.toHaveProperty('result')
  })

  it('a job attempt is still recorded as a success or failure if its result or error exceeds the command size limit', async () => {
    const propose = own.engine.proposeUntilApplied.bind(own.engine)
    own.engine.proposeUntilApplied = (process, part, command) =>
      JSON.stringify(command).length > 500
        ? Promise.reject(new RaftError('RAFT_TOO_LARGE', 'too large'))
        : propose(process, part, command)
    queue.work(({ attempt }) => (attempt === 1 ? Promise.reject(new Error('x'.repeat(900))) : 'x'.repeat(900)))
    await expect(resultOf(1, { id: 'x', retryMs: 0 })).rejects.toThrow('could not be stored: too large')
    expect(queue.get('x')).toMatchObject({ state: 'done', failures: 1 })
  })

  it("a progress value that can't be stored is dropped with a warning, and the job continues", async () => {
    queue.work(({ progress }) => (progress(new Date(0)), progress('x'.repeat(9_000)), 'sent'))
    expect(await resultOf(1, { attempts: 1 })).toBe('sent')
    expect(linesWith('progress could not be stored')).toHaveLength(1)
  })

  it('a caller that is waiting in result() gets the result even if the job is evicted by the next log entry', async () => {
    const outcome = (await sim.settled(queue.add(1))).result()
    limit({ doneJobBytes: 0 })
    queue.work(() => 'sent')
    await sim.runUntil(() => queue.counts.waiting + queue.counts.running + queue.counts.done === 0)
    expect(await sim.settled(outcome)).toBe('sent')
  })

  it('an evicted job with its own id is no longer listed, but runs again only after its removal', async () => {
    let runs = 0
    limit({ doneJobBytes: 1_500 })
    queue.work(() => ++runs)
    await resultOf('x'.repeat(2_000), { id: 'invoice' })
    await resultOf('kept', { id: 'other' })
    expect([queue.get('invoice'), queue.list('done').map(({ id }) => id)]).toEqual([undefined, ['other']])
    await expect(resultOf(1, { id: 'invoice' })).rejects.toThrow(/is done, .* it was evicted/)
    await sim.settled(queue.remove('invoice'))
    expect(await resultOf(1, { id: 'invoice' })).toBe(3)
  })

  it('a queue that is full of ids refuses a new one with advice, and accepts it once an id is removed', async () => {
    limit({ doneJobBytes: 1_024 })
    queue.work(() => 'sent')
    for (const id of 'abc') await resultOf(1, { id })
    await expect(resultOf(1, { id: 'd' })).rejects.toThrow(/doneJobBytes \(1024\).*'mails'.*queue\.remove\(id\)/)
    await sim.settled(queue.remove('a'))
    expect((await sim.settled(queue.add(1, { id: 'd' }))).id).toBe('d')
  })
})

describe('schedules', () => {
  const everySecond = (after: Date): Date => new Date(Math.floor(after.getTime() / 1_000 + 1) * 1_000)

  it.each<[string, (after: Date) => unknown]>([
    ['a past date', (after) => new Date(after.getTime() - 3_600_000)],
    ['an invalid date', () => new Date(Number.NaN)],
    ['nothing', () => undefined],
    ['an error', () => JSON.parse('')],
  ])(
    'a schedule whose next() function temporarily produces %s logs the failure, and resumes once next() returns a valid date',
    async (_, fail) => {
      const badUntil = sim.clock.wallTime() + 2_000
      const next = (after: Date) => (after.getTime() < badUntil ? (fail(after) as Date) : everySecond(after))
      queue.work(() => {})
      await sim.settled(queue.schedule('digest', { next }, 1))
      await sim.runUntil(() => queue.counts.done >= 2, 8_000)
      expect(linesWith('rule returned no date')).toHaveLength(2)
    },
  )

  it("a scheduled run that fell due during a restart still runs, even if the schedule's next() function fails for the time stored before the restart", async () => {
    const start = sim.clock.wallTime()
    const due = new Date(start + 4_000)
    const next = (after: Date) => (after.getTime() < start + 2_000 ? new Date(0) : after < due ? due : null)
    await sim.settled(queue.schedule('digest', { next }, 1))
    await sim.kill(own)
    await sim.run(20_000)
    queue = (await sim.start('a')).cluster.queue('mails')
    await sim.settled(queue.schedule('digest', { next }, 1))
    await sim.runUntil(() => queue.counts.waiting > 0, 3_000)
    expect(queue.list('waiting').map(({ id }) => id)).toEqual([`digest@${due.getTime()}`])
  })

  it.each(['interval', 'rule'])(
    'a schedule defined by %s runs exactly once if its process restarts at the due time',
    async (kind) => {
      const due = new Date(sim.clock.wallTime() + 10_000)
      const rule = kind === 'rule' ? { next: (after: Date) => (after < due ? due : null) } : { everyMs: 10_000 }
      await sim.settled(queue.schedule('digest', rule, 1))
      await sim.run(9_500)
      await sim.kill(own)
      await sim.run(1_000)
      queue = (await sim.start('a')).cluster.queue('mails')
      await sim.settled(queue.schedule('digest', rule, 1))
      queue.work(() => {})
      await sim.run(3_000)
      expect(queue.counts.done).toBe(1)
    },
  )

  it('a schedule whose runs hang is named in a warning, and leaves slots for other jobs', async () => {
    queue.work(({ data, signal }) => data ?? once(signal, 'abort'), { concurrency: 4, closeMs: 0 })
    await sim.settled(queue.schedule('digest', { everyMs: 100 }, null))
    await sim.run(1_000)
    expect(linesWith('earlier runs are still running')).toEqual([expect.stringContaining('"digest","running":2')])
    expect(await resultOf('other')).toBe('other')
  })

  it.each([
    { cause: "the previous one hasn't started", hasWorker: false, added: 1 },
    { cause: 'earlier runs wait for a retry', hasWorker: true, added: 100 },
  ])('every run that is skipped because $cause is counted and logged', async ({ cause, hasWorker, added }) => {
    if (hasWorker) queue.work(() => Promise.reject(new Error('503')))
    await sim.settled(queue.schedule('digest', { everyMs: 100 }, null, { retryMs: 3_600_000 }))
    await sim.run(12_050)
    await sim.settled(queue.unschedule('digest'))
    expect(own.cluster.queues()).toMatchObject([{ skippedRuns: 120 - added }])
    await sim.run(61_000)
    expect(linesWith(cause).map((line) => Number(/"count":(\d+)/.exec(line)![1]))).toEqual([1, 119 - added])
  })

  // Feature pair: cron, full budget
  it('a warning is logged when a scheduled run is skipped because its queue is full', async () => {
    await failJobs(1)
    limit({ jobs: 1 })
    await sim.settled(queue.schedule('digest', { everyMs: 500 }, 1))
    await sim.run(2_000)
    expect(linesWith('A scheduled run was skipped')).toEqual([expect.stringContaining('"schedule":"digest"')])
  })
})
