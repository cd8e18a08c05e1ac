// Schedules that no running process has declared, and how `cluster.queues()` lists schedules.
// @module-tag slow
import { afterEach, beforeEach, expect, it } from 'vitest'
import { EngineCluster, type Process } from '../engine-cluster.js'

const EACH_SECOND = { next: (after: Date) => new Date(after.getTime() + 1_000) }
/** Six `aliveMs` of an `EngineCluster`. */
const GRACE_MS = 9_000

let sim: EngineCluster
let warnings: object[]

beforeEach(async () => {
  warnings = []
  const warn = (fields: object, text: string): void => void (text.includes('no further dates') && warnings.push(fields))
  sim = new EngineCluster(undefined, { logger: { debug() {}, info() {}, warn, error() {} } })
  await sim.startAll()
})
afterEach(() => sim.stop())

const declare = ({ cluster }: Process): Promise<void> =>
  sim.settled(cluster.queue('reports').schedule('customer-17', EACH_SECOND, null))

async function restart(process: Process): Promise<Process> {
  await sim.kill(process)
  return await sim.start(process.id)
}

it('a schedule that is not declared after a restart is reported once, and again if that recurs', async () => {
  await sim.settled(sim.leader.cluster.queue('reports').schedule('hourly', { everyMs: 3_600_000 }, null))
  await declare(sim.followers[0]!)
  const restarted = await restart(sim.followers[0]!)
  await sim.run(4 * GRACE_MS)
  expect(warnings).toEqual([{ node: sim.leader.id, queue: 'reports', schedule: 'customer-17' }])
  expect(restarted.cluster.queues()[0]?.schedules).toEqual([
    { name: 'customer-17', dueAt: null },
    { name: 'hourly', dueAt: expect.any(Number) },
  ])
  await declare(restarted)
  await sim.run(2 * GRACE_MS)
  expect(warnings).toHaveLength(1)
  await restart(restarted)
  await sim.run(2 * GRACE_MS)
  expect(warnings).toHaveLength(2)
})

it('a schedule is not reported if its process declares it soon after each restart', async () => {
  let process = sim.followers[0]!
  for (let count = 0; count < 3; count++) {
    await declare(process)
    await sim.run(1_000)
    process = await restart(process)
    await sim.run(GRACE_MS - 1_000)
  }
  expect(warnings).toEqual([])
})

it('an outage of the majority does not count as time without a declaration', async () => {
  const [first, second] = sim.followers as [Process, Process]
  await declare(first)
  await sim.kill(first)
  await sim.run(3_000)
  await sim.kill(second)
  await sim.run(3 * GRACE_MS)
  await sim.start(second.id)
  await sim.run(3_000)
  await declare(await sim.start(first.id))
  expect(warnings).toEqual([])
})

it.each([
  { calls: 'unschedule and schedule', unschedules: true, count: 1, result: 'a warning' },
  { calls: 'schedule alone', unschedules: false, count: 0, result: 'no warning' },
])(
  'closing the newest process that called $calls causes $result, while an earlier declarer is up',
  async ({ unschedules, count }) => {
    const newest = sim.followers[0]!
    await declare(sim.leader)
    if (unschedules) await sim.settled(newest.cluster.queue('reports').unschedule('customer-17'))
    await declare(newest)
    await sim.kill(newest)
    await sim.run(2 * GRACE_MS)
    expect(warnings).toHaveLength(count)
  },
)

it("cluster.queues() gives a schedule's next run in every process", async () => {
  const dueAt = sim.clock.wallTime() + 60_000
  await sim.settled(sim.leader.cluster.queue('reports').schedule('once', { next: () => new Date(dueAt) }, null))
  await sim.run(500)
  expect(sim.followers[0]!.cluster.queues()[0]?.schedules).toEqual([{ name: 'once', dueAt }])
})
