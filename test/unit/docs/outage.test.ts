// Checks the table "After an outage" in docs/reference/state-machine.md: what happens to things that expire by log time
// if two of three nodes are down for five times as long as those things last.
// @module-tag slow
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { rateLimitStore, sessionStore } from 'helios-raft/cluster'
import { describe, expect, it } from 'vitest'
import { importExample } from '../../integration/docs/guide-examples.js'
import { findStateMachines } from '../../integration/docs/find-state-machines.js'
import { root } from '../../integration/docs/samples.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { ALIVE_MS, Application } from '../pairs/application.js'
import { GuideCluster } from './guide-cluster.js'

const TTL_MS = ALIVE_MS

describe("the guides' state machines after an outage", { tags: 'slow' }, () => {
  async function start(create: () => any): Promise<GuideCluster<any>> {
    return new GuideCluster<any>(create).bootstrap()
  }

  async function outage(cluster: GuideCluster<any>): Promise<void> {
    await cluster.stop('b', 'c')
    await cluster.clock.run(5 * TTL_MS)
    for (const id of ['b', 'c']) await cluster.start(id)
  }

  it("the sample lock's holder can't renew it after an outage", async () => {
    const cluster = await start(((await importExample('lock/locks.mjs')) as any).createLocks)
    const { token } = (await cluster.propose({ type: 'acquire', lock: 'report', owner: 'ann', ttlMs: TTL_MS })) as any
    const renew = { type: 'renew', lock: 'report', token, ttlMs: TTL_MS }
    expect(await cluster.propose(renew)).toMatchObject({ type: 'held' })
    await outage(cluster)
    expect(await cluster.propose(renew)).toEqual({ type: 'lost' })
  })

  it("the sample's offers expire with the first command after an outage", async () => {
    const source = findStateMachines('examples/guides/expiry/offers.mjs')[0]!.module
    const file = join(tempDirectory('docs-', { parent: join(root, 'data') }), 'offers.mjs')
    writeFileSync(file, source)
    const cluster = await start((await import(pathToFileURL(file).href)).default)
    await cluster.propose({ type: 'offer', name: 'short', forMs: TTL_MS })
    await cluster.propose({ type: 'offer', name: 'long', forMs: 10 * TTL_MS })
    await outage(cluster)
    await cluster.propose({ type: 'tick' })
    expect([...cluster.of('a').machine.offers.keys()]).toEqual(['long'])
  })

  it("the sample scheduler's job runs once after an outage", async () => {
    const cluster = await start(((await importExample('scheduler/schedule.mjs')) as any).createSchedule)
    await cluster.propose({ type: 'add', job: 'report', everyMs: TTL_MS })
    await outage(cluster)
    expect(await cluster.propose({ type: 'begin', job: 'report', run: 1 })).toBe('done')
    expect(await cluster.propose({ type: 'begin', job: 'report', run: 2 })).toBe('refused')
  })

  it("the sample registry's instances get one more TTL after an outage", async () => {
    const cluster = await start(((await importExample('registry/registry.mjs')) as any).createRegistry)
    for (const name of ['live', 'dead']) await cluster.propose({ type: 'register', name, address: 'a', ttlMs: TTL_MS })
    await outage(cluster)
    for (let count = 0; count < 3; count++) {
      expect(await cluster.propose({ type: 'keepAlive', name: 'live' })).toBe('ok')
      await cluster.clock.run(0.6 * TTL_MS)
    }
    expect([...cluster.of('a').machine.state.instances.keys()]).toEqual(['live'])
  })

  it("the sample registry's instances expire if all nodes pause, because the term stays", async () => {
    const cluster = await start(((await importExample('registry/registry.mjs')) as any).createRegistry)
    await cluster.propose({ type: 'register', name: 'live', address: 'a', ttlMs: TTL_MS })
    cluster.clock.jump(5 * TTL_MS)
    expect(await cluster.propose({ type: 'keepAlive', name: 'live' })).toBe('unknown')
  })

  it('a session has expired after an outage', async () => {
    const cluster = await start(((await importExample('registry/registry.mjs')) as any).createRegistry)
    const session = await cluster.settled(cluster.of('a').node.openSession({ ttlMs: TTL_MS }))
    await cluster.settled(session.propose({ type: 'tick' }))
    await outage(cluster)
    const proposal = session.propose({ type: 'tick' })
    await expect(cluster.settled(proposal)).rejects.toMatchObject({ code: 'RAFT_SESSION_EXPIRED' })
  })
})

describe("openCluster's features after an outage", { tags: 'slow' }, () => {
  async function outage(app: Application): Promise<void> {
    for (const id of ['b', 'c']) await app.kill(id)
    await app.run(5 * TTL_MS)
    for (const id of ['b', 'c']) await app.open(id)
    await app.until(() => app.of('a').health().ready)
    await app.settled(app.of('a').map('other').set('write', 1))
  }

  it('keys, login sessions, rate limit windows and finished runs have expired after an outage', async () => {
    const app = await Application.start()
    const cluster = app.of('a')
    const db = await app.level('a')
    const limiter = rateLimitStore(cluster, 'api')
    const logins = sessionStore(cluster, { ttlMs: TTL_MS })
    let runCount = 0
    const run = (): Promise<unknown> => cluster.once('report', { forMs: TTL_MS }, () => void (runCount += 1))
    const observe = async (): Promise<unknown[]> => {
      await run()
      const login = await new Promise((resolve) => logins.get('ann', (_, session) => resolve(session)))
      const hits = await limiter.get('ann')
      return [cluster.map('keys').has('key'), await db.has('key'), Boolean(login), hits?.totalHits ?? 0, runCount]
    }
    await app.settled(
      Promise.all([
        cluster.map('keys').set('key', 1, { ttlMs: TTL_MS }),
        db.put('key', 'value', { ttlMs: TTL_MS }),
        new Promise((resolve) => logins.set('ann', { cookie: {} } as never, resolve)),
        limiter.take('ann', { limit: 1, windowMs: TTL_MS }),
        run(),
      ]),
    )
    expect(await app.settled(observe())).toEqual([true, true, true, 1, 1])
    await outage(app)
    expect(await app.settled(observe())).toEqual([false, false, false, 0, 2])
  })

  it('an ephemeral key of a process that kept running survives an outage', async () => {
    const app = await Application.start()
    await app.settled(app.of('a').map('keys').set('key', 1, { ephemeral: true }))
    await outage(app)
    await app.run(2 * ALIVE_MS)
    expect(app.of('a').map('keys').has('key')).toBe(true)
  })

  it('the tasks of a lock, a role and a job are aborted in an outage, and the role and job start again', async () => {
    const app = await Application.start()
    const cluster = app.of('a')
    const events: Record<string, string[]> = { lock: [], role: [], job: [] }
    const task = (name: string, signal: AbortSignal): Promise<unknown> => {
      events[name]!.push('started')
      return new Promise((resolve) => signal.addEventListener('abort', () => resolve(events[name]!.push('aborted'))))
    }
    const locking = cluster.lock('report').run({}, ({ signal }) => task('lock', signal))
    const ended = Promise.allSettled([locking])
    cluster.lead('mailer', async ({ signal }) => void (await task('role', signal)))
    cluster.queue('mails').work(({ signal }) => task('job', signal))
    await app.settled(cluster.queue('mails').add(null))
    await app.run(500)
    await outage(app)
    await app.run(2 * ALIVE_MS)
    await ended
    const again = ['started', 'aborted', 'started']
    expect(events).toEqual({ lock: ['started', 'aborted'], role: again, job: again })
    expect(cluster.lock('report').holder).toBeNull()
  })
})
