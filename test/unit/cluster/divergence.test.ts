// The cluster layer while states differ: calls fail with the reason, everything resumes by itself, and automatic
// membership management never chooses which state survives.
// @module-tag slow
import { Queue, Worker } from 'bullmq'
import { createStateMachine, memoryStorage } from 'helios-raft'
import { bullmqBackend } from 'helios-raft/bullmq'
import { keyvStore, rateLimitStore } from 'helios-raft/cluster'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { GONE_MS, LONG_GONE_MS, ProcessCluster, type ProcessOptions } from './process-cluster.js'

const IDS = ['a', 'b', 'c']
const DIVERGED = { code: 'RAFT_DIVERGED', message: expect.stringContaining('repair-a-divergence.md') }

let sim: ProcessCluster
/** The digest of each process that differs from the others. */
let digests: Record<string, string>

const optionsOf = (id: string): ProcessOptions => ({
  states: { own: createStateMachine({ initialState: {}, apply: () => 0, digest: () => digests[id] ?? 'same' }) },
})
const comparisons = () => [...sim.running.values()].map(({ node }) => node.status().comparison)

async function bootstrap(more: (id: string) => ProcessOptions = () => ({})): Promise<void> {
  await sim.bootstrap(IDS, (id) => ({ ...optionsOf(id), ...more(id) }))
}

async function split(): Promise<void> {
  digests = { b: 'of b', c: 'of c' }
  await sim.until(() => comparisons().every((comparison) => comparison === 'contradicted'))
}

async function agree(): Promise<void> {
  digests = {}
  await sim.until(() => [...sim.running.values()].every((cluster) => cluster.health().ready))
}

async function outvote(id: string): Promise<void> {
  sim.of(id).node.on('fatal', () => {})
  digests = { [id]: 'other' }
  await sim.until(() => sim.of(id).node.status().role === 'failed')
}

beforeEach(() => {
  sim = new ProcessCluster()
  digests = {}
})

afterEach(async () => {
  await sim.stop()
  vi.unstubAllGlobals()
  vi.restoreAllMocks()
})

describe('during a split', () => {
  it('health is not ready from the first moment, and says why', async () => {
    await bootstrap()
    await split()
    const refusing = {
      ready: false,
      missing: [],
      text: expect.stringMatching(/^This process refuses calls: The states/),
    }
    expect(IDS.map((id) => sim.of(id).health())).toMatchObject([refusing, refusing, refusing])
    await sim.run(GONE_MS)
    expect(IDS.map((id) => sim.of(id).health())).toMatchObject([refusing, refusing, refusing])
  })

  it.each(['running', 'restarted'])('each call of a %s process fails at once, and works afterwards', async (kind) => {
    const storage = memoryStorage()
    await bootstrap((id) => (id === 'b' ? { storage } : {}))
    await split()
    if (kind === 'restarted') {
      await sim.close('b')
      // Otherwise its replay check would stop it.
      await storage.logStore.markers!.write('agreed-state', null)
      await sim.open('b', { ...optionsOf('b'), storage })
      await split()
    }
    const cluster = sim.of('b')
    const limit = rateLimitStore(cluster, 'logins', { failOpen: false })
    limit.init({ windowMs: 60_000 } as never)
    const calls: (() => Promise<unknown>)[] = [
      () => cluster.map('pages').set('home', 1),
      () => cluster.map('pages').update('home', () => 2),
      () => cluster.sync(),
      () => cluster.lock('report').run(() => {}),
      () => cluster.once('report', { forMs: 60_000 }, () => {}),
      () => cluster.queue('mails').add({}),
      () => cluster.state('own').propose(undefined as never),
      () => keyvStore(cluster.map('cache')).set('key', 'value'),
      () => Promise.resolve(limit.increment('client')),
    ]
    const before = sim.clock.now()
    for (const call of calls) await expect(sim.settled(call()), String(call)).rejects.toMatchObject(DIVERGED)
    expect(sim.clock.now() - before).toBeLessThan(200)
    await agree()
    for (const call of calls) await sim.settled(call())
  })

  it('roles and workers resume soon after it ends, and the log has only the divergence', async () => {
    await bootstrap()
    const holders = new Set<string>()
    const done: unknown[] = []
    for (const id of IDS) {
      sim.of(id).lead('scheduler', ({ signal }) => {
        holders.add(id)
        signal.addEventListener('abort', () => holders.delete(id))
      })
      sim
        .of(id)
        .queue('mails')
        .work((job) => void done.push(job.data))
    }
    await sim.until(() => holders.size === 1)
    sim.warnings.length = 0
    await split()
    await sim.run(LONG_GONE_MS)
    expect(holders.size).toBe(0)
    await agree()
    await sim.settled(sim.of('a').queue('mails').add('after'))
    await sim.until(() => holders.size === 1 && done.length === 1, 2_000)
    expect(sim.warnings.filter((line) => !/states differ|different states/.test(line))).toEqual([])
    expect(sim.warnings.length).toBeLessThan(6)
  })

  it("a caller's retry loop lets timers run, and leaves nothing behind", async () => {
    await bootstrap()
    await split()
    const timerCount = sim.clock.timerCount
    const until = sim.clock.now() + 50
    const retry = async () => {
      for (let attempt = 0; attempt < 5_000; attempt++) {
        if (sim.clock.now() >= until) return 'time has passed'
        await sim
          .of('b')
          .lock('report')
          .run(() => {})
          .catch(() => {})
      }
      return 'the clock was starved'
    }
    expect(await sim.settled(retry())).toBe('time has passed')
    expect(sim.clock.timerCount).toBeLessThan(timerCount + 10)
  })

  it('BullMQ refuses new jobs, and finishes a running one afterwards', async () => {
    const { clock } = sim
    vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(clock.wallTime()))
    vi.stubGlobal('setTimeout', (fire: () => void, ms = 0) => clock.schedule(clock.now() + ms, fire))
    vi.stubGlobal('clearTimeout', (timer?: { cancel(): void }) => timer?.cancel())
    await bootstrap()
    const errors: Error[] = []
    const completed: unknown[] = []
    const started: unknown[] = []
    let finishJobs = () => {}
    const mayFinish = new Promise<void>((resolve) => (finishJobs = resolve))
    const run = async (job: { data: unknown }) => {
      started.push(job.data)
      await mayFinish
    }
    const queue = new Queue('mails', { connection: {} }, bullmqBackend(sim.of('a')))
    const worker = new Worker('mails', run, { connection: {} }, bullmqBackend(sim.of('b')))
    worker.on('error', (error) => errors.push(error)).on('completed', (job) => completed.push(job.data))
    await sim.settled(queue.add('mail', 'before'))
    await sim.until(() => started.length === 1)
    await split()
    finishJobs()
    await expect(sim.settled(queue.add('mail', 'during'))).rejects.toMatchObject(DIVERGED)
    const late = new Queue('mails', { connection: {} }, bullmqBackend(sim.of('c'))).on('error', () => {})
    await expect(sim.settled(late.add('mail', 'during'))).rejects.toMatchObject(DIVERGED)
    // After `lockDuration`, the job would count as stalled and run again, as in any outage.
    await sim.run(3 * GONE_MS)
    await agree()
    await sim.settled(late.add('mail', 'after'))
    await sim.until(() => completed.length === 2)
    expect([completed, errors]).toEqual([['before', 'after'], []])
    await split()
    await sim.settled(worker.close())
  })

  it('close ends in time, although the process holds a role and a lock', async () => {
    await bootstrap()
    const untilAborted = ({ signal }: { signal: AbortSignal }) =>
      new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()))
    sim.of('b').lead('scheduler', untilAborted)
    const locked = sim
      .of('b')
      .lock('report')
      .run(untilAborted)
      .catch(() => {})
    await sim.until(() => sim.of('a').leaderOf('scheduler') === 'b')
    await split()
    const before = sim.clock.now()
    for (const id of ['b', 'a', 'c']) await sim.close(id)
    await locked
    expect(sim.clock.now() - before).toBeLessThan(5_000)
  })

  it('a voter that goes down keeps its vote, although a spare runs', async () => {
    await bootstrap()
    await sim.add('d', optionsOf('d'))
    await sim.makeLeader('a')
    await split()
    await sim.kill('c')
    await sim.run(2 * GONE_MS)
    expect([sim.voters, comparisons()]).toEqual([IDS, ['contradicted', 'contradicted', 'contradicted']])
  })

  it("the operator's leader stays, and members that are emptied in turn get its state", async () => {
    await bootstrap((id) => (id === 'b' ? { leadership: 'prefer' } : {}))
    await sim.until(() => sim.leader.node.id === 'b', LONG_GONE_MS)
    await split()
    await sim.makeLeader('a')
    await sim.run(LONG_GONE_MS)
    expect(sim.leader.node.id).toBe('a')
    for (const id of ['b', 'c']) {
      await sim.close(id)
      delete digests[id]
      await sim.open(id, { ...optionsOf(id), storage: memoryStorage() })
      await sim.until(() => sim.of(id).node.status().suffrage === 'voter')
    }
    await agree()
  })
})

describe('an outvoted process', () => {
  it('an outvoted process is not ready, and its health and its calls say why', async () => {
    await bootstrap()
    await outvote('c')
    const text = expect.stringMatching(/^This process has no running node: .*differs from the majority's/)
    expect(sim.of('c').health()).toMatchObject({ ready: false, text })
    await expect(sim.settled(sim.of('c').map('pages').set('home', 1))).rejects.toThrow(/differs from the majority's/)
    await sim.close('c')
  })

  it('rejoins with an empty directory, which ends the report', async () => {
    await bootstrap()
    await outvote('c')
    await sim.close('c')
    digests = {}
    await sim.open('c', { ...optionsOf('c'), storage: memoryStorage() })
    await agree()
    await sim.until(() => [...sim.running.values()].every(({ node }) => node.status().divergence === null))
    expect(sim.voters).toEqual(IDS)
  })

  it('an outvoted process loses its vote to a spare, but stays a member, so that the divergence is still reported', async () => {
    await bootstrap()
    await sim.add('d', optionsOf('d'))
    await outvote('c')
    await sim.run(LONG_GONE_MS + GONE_MS)
    expect([sim.voters, sim.members]).toEqual([
      ['a', 'b', 'd'],
      ['a', 'b', 'c', 'd'],
    ])
    expect(sim.leader.node.status().divergence?.groups).toEqual([['a', 'b', 'd'], ['c']])
  })
})
