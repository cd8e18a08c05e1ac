// `once`, node-cron's coordinator and `queue.schedule` during the events of test/feature-pairs.md.
// @module-tag slow
import { type Cluster, type LostRun, runCoordinator } from 'helios-raft/cluster'
import { expect, it } from 'vitest'
import { ALIVE_MS, Application, HOUR_MS, IDS, range } from './application.js'

const keyOf = (name: string, dueAt: number): string => `${name}:${new Date(dueAt).toISOString()}`
const every = (ms: number) => ({ next: (after: Date) => new Date((Math.floor(after.getTime() / ms) + 1) * ms) })

/** Does what node-cron does when a run is due. Resolves with whether this process ran it. */
async function fire(cluster: Cluster, key: string, lost: LostRun[] = []): Promise<boolean> {
  const coordinator = runCoordinator(cluster, { tasks: () => new Map(), onLost: (run) => lost.push(run) })
  const isOwn = await coordinator.shouldRun(key, 30_000)
  if (isOwn) coordinator.onComplete(key)
  return isOwn
}

async function countRuns(app: Application, key: string): Promise<number> {
  return (await Promise.all(IDS.map((id) => fire(app.of(id), key)))).filter(Boolean).length
}

// Feature pair: cron, skewed clock
it.each([HOUR_MS, -HOUR_MS])(
  'a schedule runs on time if the clock of the process that computes its dates is off by %i ms',
  async (skewMs) => {
    const app = await Application.start()
    app.skewMs.b = skewMs
    const queue = app.of('b').queue('reports')
    const errorsMs: number[] = []
    queue.work(({ id }) => void errorsMs.push(Math.abs(app.clock.wallTime() - Number(id.split('@')[1]))))
    await app.settled(queue.schedule('digest', every(2_000), null))
    await app.until(() => errorsMs.length === 5, 11_000)
    expect(Math.max(...errorsMs)).toBeLessThan(500)
  },
)

// Feature pair: cron, skewed clock
it('a node-cron run is not repeated by a process whose clock is late by more than the lease', async () => {
  const app = await Application.start()
  app.skewMs.b = -40_000
  const key = keyOf('report', app.clock.wallTime())
  expect(await app.settled(fire(app.of('a'), key))).toBe(true)
  await app.run(40_000)
  expect(await app.settled(fire(app.of('b'), key))).toBe(false)
})

// Feature pair: cron, burst
it('200 node-cron tasks that are due together in every process run once each', async () => {
  const app = await Application.start()
  const counts = range(200).map((at) => countRuns(app, keyOf(`tenant ${at}`, app.clock.wallTime())))
  expect(await app.settled(Promise.all(counts))).toEqual(Array(200).fill(1))
})

// Feature pair: cron, restored backup
it('after a restore, each schedule catches up with one run, and then continues', async () => {
  const app = await Application.start()
  const runs: string[] = []
  // Begin just after a due time, so that no regular run is mistaken for a catch-up.
  await app.run(20_000 - (app.clock.wallTime() % 20_000) + 500)
  await app.runEverywhere(async (cluster) => {
    const queue = cluster.queue<string>('reports')
    queue.work(({ data }) => void runs.push(data))
    await queue.schedule('interval', { everyMs: 20_000 }, 'interval')
    await queue.schedule('rule', every(20_000), 'rule')
  })
  await app.restore(await app.backUp(), 24 * HOUR_MS)
  await app.run(10_000)
  expect(runs.splice(0).sort()).toEqual(['interval', 'rule'])
  await app.run(20_000)
  expect(runs.sort()).toEqual(['interval', 'rule'])
})

// Feature pair: cron, restored backup
it('after a restore, a finished once job is not repeated, and an unfinished node-cron run is reported as broken', async () => {
  const app = await Application.start()
  const bill = (cluster: Cluster) => app.settled(cluster.once('bill', { forMs: 24 * HOUR_MS }, () => {}))
  const dueAt = app.clock.wallTime()
  await bill(app.of('b'))
  await app.settled(runCoordinator(app.of('b'), { tasks: () => new Map() }).shouldRun(keyOf('report', dueAt), 30_000))
  const restored = await app.restore(await app.backUp(), HOUR_MS)
  expect(await bill(restored)).toBe(false)
  await app.run(2 * ALIVE_MS)
  const lost: LostRun[] = []
  expect(await app.settled(fire(restored, keyOf('report', dueAt + HOUR_MS), lost))).toBe(true)
  expect(lost).toEqual([{ name: 'report', date: new Date(dueAt), reason: 'broken' }])
})

// Feature pair: cron, full budget
it('once, node-cron and a schedule all run while the memory budget and the disks are full', async () => {
  const app = await Application.start({ memoryBytes: 400_000 })
  await app.fillMemory()
  app.fillDisks()
  expect(await app.settled(app.of('b').once('cleanup', { forMs: 5_000 }, () => {}))).toBe(true)
  expect(await app.settled(countRuns(app, keyOf('cleanup', app.clock.wallTime())))).toBe(1)
  const queue = app.of('b').queue('cleanup')
  let runs = 0
  queue.work(() => void (runs += 1))
  await app.settled(queue.schedule('cleanup', { everyMs: 1_000 }, null))
  await app.run(30_500)
  expect(runs).toBe(30)
})
