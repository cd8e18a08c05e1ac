// Closing gives every kind of running job the same time to finish.
// @module-tag slow
import { afterEach, beforeEach, expect, it } from 'vitest'
import { runCoordinator } from '../../../../src/cluster/adapters/node-cron.js'
import { EngineCluster, type Process } from '../engine-cluster.js'

let sim: EngineCluster
let closing: Process
let warnings: string[]
beforeEach(async () => {
  warnings = []
  const warn = (_: object, text: string) => void warnings.push(text)
  sim = new EngineCluster(undefined, { logger: { debug() {}, info() {}, warn, error: warn } })
  await sim.startAll()
  closing = sim.followers[0]!
})
afterEach(() => sim.stop())

async function startOnce(): Promise<{ signal: AbortSignal; finish: () => void }> {
  return sim.settled(
    new Promise((started) => {
      const task = ({ signal }: { signal: AbortSignal }) => new Promise<void>((finish) => started({ signal, finish }))
      void closing.cluster.once('report', { forMs: 60_000 }, task)
    }),
  )
}

// Feature pair: cron, deployment
it.each([100, 4_900])(
  'a once job that ends %i ms into close is recorded as done, and close then continues',
  async (ms) => {
    const { signal, finish } = await startOnce()
    const closed = closing.cluster.close()
    await sim.run(ms)
    expect(signal.aborted).toBe(false)
    finish()
    await sim.settled(closed, 1_000)
    expect([sim.leader.cluster.runOf('report')?.outcome, warnings]).toEqual(['done', []])
  },
)

it('a once job that outlasts the grace period is aborted with a warning', async () => {
  const { signal } = await startOnce()
  void closing.cluster.close()
  await sim.run(5_001)
  expect([signal.aborted, warnings]).toEqual([true, [expect.stringContaining('Closing before a once or cron job')]])
})

it('a process that waits for a once job before closing starts no other job', async () => {
  const started: unknown[] = []
  closing.cluster.queue('mails').work(({ id }) => void started.push(id))
  await startOnce()
  void closing.cluster.close()
  await sim.settled(sim.leader.cluster.queue('mails').add(1))
  await expect(closing.cluster.once('late', { forMs: 60_000 }, () => {})).rejects.toMatchObject({
    code: 'RAFT_STOPPED',
  })
  await sim.run(500)
  expect([started, sim.leader.cluster.queue('mails').counts.waiting]).toEqual([[], 1])
})

// Feature pair: cron, deployment
it('a node-cron run finishes although its process begins to close right after claiming it', async () => {
  const key = `billing:${new Date(0).toISOString()}`
  const coordinator = runCoordinator(closing.cluster, { tasks: () => new Map() })
  const closed = new Promise((resolve) => closing.state.events.once('changed', () => resolve(closing.cluster.close())))
  expect(await sim.settled(coordinator.shouldRun(key, 30_000))).toBe(true)
  await sim.run(3_000)
  coordinator.onComplete(key)
  await sim.settled(closed, 1_000)
  expect([sim.leader.cluster.runOf(key)?.outcome, warnings]).toEqual(['done', []])
})
