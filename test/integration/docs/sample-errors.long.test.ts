// Runs the samples that handle a node's errors against the errors that they can meet, in virtual time.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type AnyRaftNode, isRaftError, RaftError, type RaftErrorCode } from 'helios-raft'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import type { TestClock } from '../../support/test-cluster.js'
import { EngineCluster } from '../../unit/cluster/engine-cluster.js'
import { read } from '../../unit/docs/references.js'
import { importExample } from './guide-examples.js'
import { samplesOf } from './samples.js'
import { CODES, type Trouble, TroubledCluster, TROUBLES } from './troubled-cluster.js'

const MINUTE_MS = 60_000
const RETRYABLE: readonly RaftErrorCode[] = [
  'RAFT_NOT_LEADER',
  'RAFT_NO_LEADER',
  'RAFT_LEADERSHIP_LOST',
  'RAFT_TIMEOUT',
  'RAFT_OVERLOADED',
  'RAFT_TRANSFERRING',
  'RAFT_STALE',
  'RAFT_CONFIGURATION_PENDING',
  'RAFT_VERSION',
] as RaftErrorCode[]
const CURABLE = TROUBLES.filter((trouble) => trouble !== 'a full disk')

const time = vi.hoisted(() => ({ clock: null as unknown as TestClock }))
vi.mock('node:timers/promises', () => ({
  setTimeout: (ms: number) => new Promise<void>((resolve) => time.clock.schedule(time.clock.now() + ms, resolve)),
}))

/** Starts a cluster whose clock also drives the timers of the samples. */
async function started(trouble: Trouble | null, create?: () => object): Promise<TroubledCluster> {
  const cluster = await TroubledCluster.start(trouble, create)
  const { clock } = cluster
  time.clock = clock
  vi.spyOn(Date, 'now').mockImplementation(() => clock.wallTime())
  vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => {
    const abort = new AbortController()
    clock.schedule(clock.now() + ms, () => abort.abort())
    return abort.signal
  })
  onTestFinished(() => void vi.restoreAllMocks())
  return cluster
}

/** Runs the code between two markers of a file, with the given names in scope. */
function runExcerpt(file: string, [from, to]: readonly [string, string], scope: object): Promise<unknown> {
  const text = read(file)
  const code = text.slice(text.indexOf(from), text.indexOf(to, text.indexOf(from))).replace(': Promise<object>', '')
  expect(code).toContain(from)
  const run = new Function(...Object.keys(scope), `return (async () => {\n${code}\n})()`)
  return run(...Object.values(scope))
}

/** Stands in for `createServer`. `request` resolves with the status and body of the response. */
function fakeServer() {
  let listener: (request: object, response: object) => Promise<void>
  const createServer = (given: typeof listener) => {
    listener = given
    return { listen: () => ({ listening: true }) }
  }
  const request = async (method: string, url: string): Promise<{ status: number; body: string }> => {
    const seen = { status: 200, body: '' }
    const response = {
      writeHead: (status: number) => Object.assign(seen, { status }) && response,
      end: (body: string) => Object.assign(seen, { body }),
    }
    await listener({ method, url }, response)
    return seen
  }
  return { createServer, request }
}

/** `proposeUntil` as an earlier release of the guide printed it. Users have copied it, so never change it. */
async function proposeWithoutPause(node: AnyRaftNode, command: unknown, withinMs = 15_000): Promise<unknown> {
  const signal = AbortSignal.timeout(withinMs)
  for (;;) {
    try {
      return await node.propose(command, { signal })
    } catch (error) {
      if (!isRaftError(error) || !error.retryable || signal.aborted) throw error
      await (isRaftError(error, 'RAFT_OVERLOADED') ? node.writable({ signal }) : node.ready({ signal }))
    }
  }
}

describe('proposeUntil of the embedding guide', () => {
  const load = async (): Promise<typeof proposeWithoutPause> =>
    (await import(pathToFileURL(join(samplesOf('docs/how-to/embed.md'), 'commands.mjs')).href)).proposeUntil

  it('a copy of proposeUntil without a pause ends by its deadline during a rolling upgrade, while heartbeats continue', async () => {
    const cluster = await started('a rolling upgrade')
    const node = await cluster.begin()
    const startMs = cluster.clock.now()
    const sentCount = cluster.network.sent.length
    const propose = node.propose.bind(node)
    // Fail the test instead of freezing it, if the loop never yields.
    let attempts = 0
    node.propose = (...args) => (++attempts > 20_000 ? Promise.reject(new Error('starved')) : propose(...args))
    const error = await cluster.outcome(proposeWithoutPause(node, { amount: 5 }, 2_000))
    expect(error).toMatchObject({ code: expect.stringMatching(/RAFT_(VERSION|ABORTED)/), outcome: 'rejected' })
    expect(cluster.clock.now() - startMs).toBeLessThanOrEqual(2_010)
    expect(cluster.network.sent.length - sentCount).toBeGreaterThan(8)
  })

  it.each(RETRYABLE)('proposeUntil retries %s after a pause', async (code) => {
    const cluster = await started(null)
    const node = await cluster.begin()
    const propose = vi.spyOn(node, 'propose').mockRejectedValueOnce(new RaftError(code, '', { retryable: true }))
    const proposed = (await load())(node, { amount: 5 })
    await cluster.clock.run(10)
    expect(propose).toHaveBeenCalledTimes(1)
    expect(await cluster.outcome(proposed)).toMatchObject({ result: { total: 5 } })
  })

  it.each(CURABLE)('proposeUntil applies its command once after %s of a minute', async (trouble) => {
    const cluster = await started(trouble)
    const proposed = (await load())(await cluster.begin(), { amount: 5 }, 2 * MINUTE_MS)
    await cluster.clock.run(MINUTE_MS)
    expect(cluster.machines[0]!.state.total).toBe(0)
    cluster.end()
    expect(await cluster.outcome(proposed)).toMatchObject({ result: { total: 5 } })
  })

  it.each(['a rolling upgrade', 'an overload', 'a full disk'] as const)(
    'proposeUntil throws the cause when it gives up during %s',
    async (trouble) => {
      const cluster = await started(trouble)
      const proposed = (await load())(await cluster.begin(), { amount: 5 }, 2_000)
      expect((await cluster.outcome(proposed)).code).toMatch(CODES[trouble])
    },
  )
})

describe('the samples for sessions', async () => {
  const { proposeOnce } = (await importExample('sessions/once.mjs')) as any
  const { Payer } = (await importExample('sessions/payer.mjs')) as any
  const { proposeWithKey } = (await importExample('sessions/payments.mjs')) as any

  it.each(CURABLE.flatMap((trouble) => [[trouble, undefined] as const, [trouble, 1] as const]))(
    'proposeOnce applies its command once after %s of a minute, with the sequence %s',
    async (trouble, sequence) => {
      const cluster = await started(trouble)
      const session = await cluster.outcome(cluster.nodes.find((node) => !node.isLeader)!.openSession())
      await cluster.begin()
      const proposed = proposeOnce(session, { amount: 5 }, { sequence }).catch((error: unknown) => error)
      await cluster.clock.run(MINUTE_MS)
      cluster.end()
      expect(await cluster.outcome(proposed)).toMatchObject({ result: { total: 5 } })
    },
  )

  it('Payer refuses a new payment while one that failed on a full disk is pending, and finishes that one later', async () => {
    const cluster = await started('a full disk')
    const payer = await cluster.outcome(Payer.open(cluster.leader, join(tempDirectory(), 'payer.json')))
    await cluster.begin()
    expect(await cluster.outcome(payer.pay({ amount: 5 }))).toMatchObject({ code: 'RAFT_NO_SPACE', outcome: 'unknown' })
    cluster.end()
    await cluster.clock.run(2_000)
    expect(await cluster.outcome(payer.pay({ amount: 7 }))).toMatchObject({ message: expect.stringMatching(/finish/) })
    expect(await cluster.outcome(payer.finish())).toMatchObject({ total: 5 })
    expect(await cluster.outcome(payer.pay({ amount: 7 }))).toMatchObject({ total: 12 })
  })

  it("Payer has no pending payment after it couldn't write its file", async () => {
    const cluster = await started(null)
    const payer = await cluster.outcome(Payer.open(cluster.leader, join(tempDirectory(), 'payer.json')))
    payer.file = join(tempDirectory(), 'missing', 'payer.json')
    expect(await cluster.outcome(payer.pay({ amount: 5 }))).toMatchObject({ code: 'ENOENT' })
    expect(payer.notes.pending).toBeNull()
  })

  it.each(TROUBLES)(
    'proposeWithKey reports an unknown outcome during %s, and a retry applies once',
    async (trouble) => {
      const cluster = await started(trouble)
      const node = await cluster.begin()
      const pay = () => cluster.outcome(proposeWithKey(node, 'key', { amount: 5 }))
      expect(await pay()).toMatchObject({ code: expect.stringMatching(CODES[trouble]), outcome: 'unknown' })
      await cluster.clock.run(MINUTE_MS)
      cluster.end()
      await cluster.clock.run(5_000)
      expect([await pay(), await pay()]).toEqual([{ total: 5 }, { total: 5 }])
    },
  )
})

describe('the scheduler sample', async () => {
  const { createSchedule } = (await importExample('scheduler/schedule.mjs')) as any
  const { startScheduler } = (await importExample('scheduler/scheduler.mjs')) as any

  it.each(['an outage', 'a full disk'] as const)(
    'the scheduler reports at most one error a second during %s of a minute, and then continues',
    async (trouble) => {
      const cluster = await started(trouble, createSchedule)
      const runs = [] as number[]
      const onError = vi.fn()
      await cluster.outcome(cluster.leader.propose({ type: 'add', job: 'mail', everyMs: 1_000 }))
      for (const [at, node] of cluster.nodes.entries()) {
        startScheduler({ node, schedule: cluster.machines[at], work: ({ run }: any) => runs.push(run), onError })
      }
      await cluster.begin()
      await cluster.clock.run(MINUTE_MS)
      expect(onError.mock.calls.length).toBeLessThanOrEqual(63)
      const count = runs.length
      cluster.end()
      await cluster.clock.run(10_000)
      expect([runs.length > count, new Set(runs).size]).toEqual([true, runs.length])
    },
  )
})

describe('the samples that report errors', () => {
  /** Calls `use` during the condition and after it. */
  async function duringAndAfter(trouble: Trouble, prepare: (node: AnyRaftNode) => Promise<() => Promise<unknown>>) {
    const cluster = await started(trouble)
    const use = await prepare(await cluster.begin())
    const during = await cluster.outcome(use())
    await cluster.clock.run(MINUTE_MS)
    cluster.end()
    await cluster.clock.run(5_000)
    return [during, await cluster.outcome(use())]
  }

  it.each(TROUBLES)("the embedding guide's server answers 503 during %s, and 200 afterwards", async (trouble) => {
    const responses = await duringAndAfter(trouble, async (node) => {
      const { createServer, request } = fakeServer()
      const scope = { node, createServer, isRaftError, httpPort: 0 }
      await runExcerpt('docs/how-to/embed.md', ['async function handle', '```'], scope)
      return () => request('POST', '/ann/5')
    })
    expect(responses).toMatchObject([{ status: 503, body: expect.stringMatching(CODES[trouble]) }, { status: 200 }])
  })

  it.each(TROUBLES)("the tutorial's prompt prints the error during %s, and a result afterwards", async (trouble) => {
    const printed = await duringAndAfter(trouble, async (node) => async () => {
      const log = vi.fn()
      const scope = { node, isRaftError, console: { log }, createInterface: () => ['add bolts'] }
      await runExcerpt('docs/tutorial/first-cluster.md', ['async function run', 'await node.stop()'], scope)
      return log.mock.calls[0]![0]
    })
    expect(printed).toMatchObject([expect.stringMatching(CODES[trouble]), { total: 0 }])
  })

  async function cutOffProcess() {
    const processes = new EngineCluster()
    onTestFinished(() => processes.stop())
    await processes.startAll()
    const own = processes.followers[0]!
    processes.cutOff(own)
    const recover = async (): Promise<void> => {
      await processes.run(MINUTE_MS)
      processes.heal(own)
      await processes.run(5_000)
    }
    return { processes, cluster: own.cluster, recover }
  }

  it('the Kubernetes sample answers 503 during an outage of a minute, and 200 afterwards', async () => {
    const { processes, cluster, recover } = await cutOffProcess()
    const { createServer, request } = fakeServer()
    await runExcerpt('examples/guides/kubernetes/app.mjs', ['const visits', '.listen(8080)'], {
      cluster,
      createServer,
    })
    const statuses = async () =>
      (await processes.settled(Promise.all([request('POST', '/a'), request('GET', '/a')]))).map(({ status }) => status)
    expect(await statuses()).toEqual([503, 503])
    await recover()
    expect(await statuses()).toEqual([200, 200])
  })

  it('the settings sample warns of its failed writes during an outage, and follows changes afterwards', async () => {
    const { processes, cluster, recover } = await cutOffProcess()
    const settings = cluster.map('settings')
    const console = { log: vi.fn(), warn: vi.fn() }
    const excerpt = ['await settings.set(', '```'] as const
    void runExcerpt('docs/how-to/share-settings.md', excerpt, { cluster, settings, console })
    await recover()
    await processes.settled(processes.leader.cluster.map('settings').set('later', 1))
    await processes.run(1_000)
    expect(console.warn).toHaveBeenCalledTimes(2)
    expect(console.log).toHaveBeenLastCalledWith('set', 'later', 1)
  })
})
