// Roles during the events of test/feature-pairs.md.
// @module-tag slow
import type { Grant } from 'helios-raft/cluster'
import { expect, it } from 'vitest'
import { ALIVE_MS, Application, HOUR_MS, IDS, untilAborted } from './application.js'

interface Run extends Grant {
  /** Whether every earlier run had been aborted when this one began. */
  readonly isAlone: boolean
}

async function leadEverywhere(app: Application): Promise<Run[]> {
  const runs: Run[] = []
  await app.runEverywhere((cluster) =>
    cluster.lead('mailer', (held) => {
      runs.push({ ...held, isAlone: activeIn(runs) === 0 })
      return untilAborted(held)
    }),
  )
  await app.until(() => runs.length === 1)
  return runs
}

const activeIn = (runs: readonly Run[]): number => runs.filter(({ signal }) => !signal.aborted).length

// Feature pair: roles, deployment
it('during a deployment, a role moves without waiting for aliveMs, and never runs in two processes', async () => {
  const app = await Application.start()
  const runs = await leadEverywhere(app)
  await app.deploy(IDS, () => app.until(() => activeIn(runs) === 1, ALIVE_MS / 10))
  expect(runs.length).toBeGreaterThan(1)
  expect(runs.filter(({ isAlone }) => !isAlone)).toEqual([])
})

// Feature pair: roles, skewed clock
it('a role stays with its holder under a leader with a fast clock, and moves to a slow clock with a higher token', async () => {
  const app = await Application.start()
  const runs = await leadEverywhere(app)
  app.skewMs.b = HOUR_MS
  await app.makeLeader('b')
  await app.run(2 * ALIVE_MS)
  expect([runs.length, activeIn(runs)]).toEqual([1, 1])
  for (const id of IDS) app.skewMs[id] = -HOUR_MS
  await app.kill(app.leader.leaderOf('mailer')!)
  await app.until(() => runs.length === 2, 2 * ALIVE_MS)
  expect(runs[1]!.token).toBeGreaterThan(runs[0]!.token)
})

// Feature pair: roles, restored backup
it('a role whose holder and candidates were lost runs again after a restore, with a token above those that were lost', async () => {
  const app = await Application.start()
  const runs = await leadEverywhere(app)
  await app.deploy(['a'])
  const backup = await app.backUp()
  await app.deploy(['b', 'c'])
  const lost = runs.at(-1)!
  const restored = await app.restore(backup, 60_000)
  await app.until(() => activeIn(runs) === 1, 1.5 * ALIVE_MS)
  expect(restored.leaderOf('mailer')).toBe('a')
  expect(runs.at(-1)!.token).toBeGreaterThan(lost.token)
})

// Feature pair: roles, full budget
it('a role starts, and survives a deployment, while the memory budget and the disks are full', async () => {
  const app = await Application.start({ memoryBytes: 200_000 })
  await app.fillMemory()
  app.fillDisks()
  const runs = await leadEverywhere(app)
  await app.deploy()
  expect(activeIn(runs)).toBe(1)
})
