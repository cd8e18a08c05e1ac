// A member that has been unable to write since it started: its reads of keys that expire, and its refusals.
// @module-tag slow
import { RaftError } from 'helios-raft'
import { ReplicatedLevel } from 'helios-raft/abstract-level'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Admission } from '../../../src/node/proposals/proposal-admission.js'
import { Application, HOUR_MS, IDS } from './application.js'

const FOREVER = { timeoutMs: Number.POSITIVE_INFINITY }

/** Makes every proposal fail with an error that sessions retry, so that their writes hang. */
function overload(): void {
  const admit = vi.spyOn(Admission.prototype, 'admit').mockImplementation(() => {
    throw new RaftError('RAFT_OVERLOADED', 'too many proposals wait')
  })
  onTestFinished(() => admit.mockRestore())
}

/** Stops all processes for a minute, and returns the id of a follower. */
async function restartAfterOutage(app: Application, whileDown: (app: Application) => unknown): Promise<string> {
  await app.stop()
  app.clock.jump(60_000)
  whileDown(app)
  for (const id of IDS) await app.open(id)
  await app.until(() => IDS.every((id) => app.of(id).node.status().ready))
  return IDS.find((id) => !app.of(id).node.isLeader)!
}

/** Returns the virtual time that a call takes, in ms. */
async function durationOf(app: Application, call: Promise<unknown>): Promise<number> {
  const beganAt = app.clock.now()
  await app.settled(call)
  return app.clock.now() - beganAt
}

describe.each([
  { cause: 'forwardProposals off', prevent: (app: Application) => (app.forwardProposals = false), firstMs: 100 },
  { cause: 'full disks', prevent: (app: Application) => app.exhaustDisks(), firstMs: 100 },
  { cause: 'writes that hang', prevent: overload, firstMs: 5_100 },
])('with $cause', ({ prevent, firstMs }) => {
  it('a member that cannot write reads a Level key that expires later', async () => {
    const app = await Application.start()
    await app.settled((await app.level('a')).put('code', '1', { ttlMs: HOUR_MS }))
    const db = await app.level(await restartAfterOutage(app, prevent), FOREVER)
    expect(await durationOf(app, expect(db.get('code')).resolves.toBe('1'))).toBeLessThan(firstMs)
    expect(await durationOf(app, expect(db.keys().all()).resolves.toEqual(['code']))).toBeLessThan(100)
  })

  it('a member that cannot write syncs, and hides the map keys that have expired by its wall clock', async () => {
    const app = await Application.start()
    await app.settled(app.of('a').map('codes').set('early', 1, { ttlMs: HOUR_MS }))
    await app.settled(
      app
        .of('a')
        .map('codes')
        .set('late', 2, { ttlMs: 3 * HOUR_MS }),
    )
    const id = await restartAfterOutage(app, prevent)
    app.skewMs[id] = 2 * HOUR_MS
    const cluster = app.of(id)
    expect(await durationOf(app, cluster.sync(FOREVER))).toBeLessThan(firstMs)
    expect(await durationOf(app, cluster.sync())).toBeLessThan(100)
    expect(['early', 'late'].map((key) => cluster.map('codes').get(key))).toEqual([undefined, 2])
  })
})

it('on full disks, a Level read fails rather than return an expired key, and works again once there is space', async () => {
  const app = await Application.start()
  await app.settled((await app.level('a')).put('code', '1', { ttlMs: 70_000 }))
  const db = await app.level(await restartAfterOutage(app, () => app.exhaustDisks()), { timeoutMs: 1_000 })
  expect(await app.settled(db.get('code'))).toBe('1')
  await app.run(12_000)
  await expect(app.settled(db.get('code'))).rejects.toMatchObject({ outcome: 'rejected' })
  app.freeDisks()
  await app.run(2_000)
  expect(await app.settled(db.get('code'))).toBeUndefined()
})

it('while sync waits for a registration, it rejects at its timeoutMs or when its signal aborts', async () => {
  const app = await Application.start()
  await app.settled(app.of('a').map('codes').set('ada', 1, { ttlMs: 30_000 }))
  const cluster = app.of(await restartAfterOutage(app, overload))
  await expect(app.settled(cluster.sync({ timeoutMs: 500 }))).rejects.toMatchObject({ code: 'RAFT_TIMEOUT' })
  const controller = new AbortController()
  app.clock.schedule(app.clock.now() + 500, () => controller.abort())
  await expect(app.settled(cluster.sync({ signal: controller.signal }))).rejects.toMatchObject({ code: 'RAFT_ABORTED' })
})

it('after a restart on full disks, Level writes fail with LEVEL_NO_SPACE, and work again once there is space', async () => {
  const app = await Application.start()
  const id = await restartAfterOutage(app, () => app.exhaustDisks())
  const { node } = app.of(id)
  const ofCluster = await app.level(id)
  const ofNode = new ReplicatedLevel({ node, machine: app.state(id), part: 'level' }, 'db')
  const refused = { code: 'LEVEL_NO_SPACE', outcome: 'rejected' }
  for (const db of [ofCluster, ofNode]) {
    await expect(app.settled(db.put('key', '1'))).rejects.toMatchObject(refused)
    await expect(app.settled(db.del('key'))).rejects.toMatchObject(refused)
  }
  app.freeDisks()
  await app.run(2_000)
  await app.settled(ofCluster.put('key', '1'))
})
