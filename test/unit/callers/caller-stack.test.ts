// The stack of a rejected call leads to the function that awaits it, and the application's own errors stay as they are.
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { isRaftError, msgpackCodec, NotLeaderError, RaftError, type Session } from 'helios-raft'
import { LevelError, ReplicatedLevel } from 'helios-raft/abstract-level'
import { type Cluster, keyvStore, rateLimitStore } from '../../../src/cluster/index.js'
import { Driver } from '../../support/level-driver.js'
import { bytes, errorOf, TestCluster, TestLogStore, type TestNode } from '../../support/test-cluster.js'
import { EngineCluster } from '../cluster/engine-cluster.js'
import { queueIn } from '../bullmq/bullmq-cluster.js'

const SOON = { timeoutMs: 100 }
const USUAL_LIMIT = Error.stackTraceLimit
const CALLER = /^ {4}at (async )?applicationHandler /m

async function applicationHandler(call: () => Promise<unknown>): Promise<void> {
  await call()
}

/** A state machine's error that is no RaftError arrives as the cause of one. */
const causeOrSelf = (error: Error) => Promise.reject(error.cause ?? error)
const failureOf = (call: () => Promise<unknown>) => errorOf(applicationHandler(call))

describe('RaftNode', () => {
  let cluster: TestCluster
  beforeEach(async () => void (cluster = await new TestCluster().start()))
  afterEach(() => cluster.stop())

  it.each<[string, (node: TestNode, session: Session<Uint8Array, number>) => Promise<unknown>]>([
    ['propose', (node) => node.propose(bytes(1), SOON)],
    ['proposeMany', (node) => node.proposeMany([bytes(1)], SOON)],
    ['read', (node) => node.read(() => 0, SOON)],
    ['openSession', (node) => node.openSession(SOON)],
    ['session.propose', (_, session) => session.propose(bytes(1), SOON)],
    ['session.proposeMany', (_, session) => session.proposeMany([bytes(1)], SOON)],
    ['session.close', (_, session) => session.close(SOON)],
    ['addMember', (node) => node.addMember({ id: 'd', address: 'd:1' }, SOON)],
    ['removeMember', (node) => node.removeMember(cluster.followers[0]!.id, SOON)],
    ['transferLeadership', (node) => node.transferLeadership(cluster.followers[0]!.id, SOON)],
    ['waitFor', (node) => node.waitFor(() => false, SOON)],
    ['ready', async (node) => (await node.waitFor(({ ready }) => !ready), await node.ready(SOON))],
  ])('the stack of %s shows its caller when the majority is lost', async (_, call) => {
    const { leader } = cluster
    const session = await cluster.settled(leader.openSession())
    cluster.network.isolate(leader.id)
    const error = await cluster.settled(failureOf(() => call(leader, session)))
    expect(isRaftError(error)).toBe(true)
    expect(error.stack).toContain(`RaftError: ${error.message}\n`)
    expect(error.stack).toMatch(CALLER)
  })

  it('the stack of a call that is aborted shows its caller, and its cause is the untouched reason', async () => {
    const abort = new AbortController()
    const reason = new RaftError('RAFT_STOPPED', "the application's own")
    const { stack } = reason
    const failure = failureOf(() => cluster.leader.propose(bytes(1), { signal: abort.signal }))
    abort.abort(reason)
    expect((await failure).stack).toMatch(CALLER)
    expect((await failure).cause).toBe(reason)
    expect(reason.stack).toBe(stack)
  })

  it('an error that gets the stack of its caller keeps its class and its properties', async () => {
    await cluster.stop()
    cluster = await new TestCluster({ options: { forwardProposals: false } }).start()
    const error = await cluster.settled(failureOf(() => cluster.followers[0]!.propose(bytes(1))))
    expect(error).toBeInstanceOf(NotLeaderError)
    expect(error).toMatchObject({ name: 'NotLeaderError', retryable: true, leader: { id: cluster.leader.id } })
    expect(error.stack).toMatch(CALLER)
  })

  it('calls that fail for one reason each get a stack with their own caller', async () => {
    const { leader } = cluster
    cluster.machine(leader.id).snapshot = () => JSON.parse('')
    async function otherHandler() {
      await leader.takeSnapshot()
    }
    const [one, other] = await cluster.settled(
      Promise.all([failureOf(() => leader.takeSnapshot()), errorOf(otherHandler())]),
    )
    expect([one.code, CALLER.test(one.stack!), one.stack!.includes('otherHandler')]).toEqual([other.code, true, false])
    expect(other.stack).toContain('otherHandler')
  })

  it('of 101 calls that fail together, the first 100 get the stack of their caller, and all reject in order', async () => {
    cluster.network.isolate(cluster.leader.id)
    const order: number[] = []
    const failures = Array.from({ length: 101 }, (_, at) =>
      failureOf(() => cluster.leader.propose(bytes(1), SOON)).finally(() => order.push(at)),
    )
    const errors = await cluster.settled(Promise.all(failures))
    expect(errors.map(({ stack }) => CALLER.test(stack!))).toEqual(errors.map((_, at) => at < 100))
    expect(order).toEqual(errors.map((_, at) => at))
  })

  it('the stack of a start whose store fails shows its caller', async () => {
    const logStore = new TestLogStore()
    logStore.open = () => new Promise((_, reject) => setImmediate(reject, new Error('EIO')))
    const error = await failureOf(() => new TestCluster().make('a', { logStore }).start())
    expect([error.code, error.stack]).toEqual(['RAFT_STORAGE', expect.stringMatching(CALLER)])
  })

  it('the stack of a backup that times out shows its caller', async () => {
    const { leader } = cluster
    cluster.machine(leader.id).snapshot = () => new Promise(() => {}) as never
    const error = await cluster.settled(failureOf(() => leader.backup(SOON)[Symbol.asyncIterator]().next()))
    expect(error.stack).toMatch(CALLER)
  })

  it.each([
    ['propose', (node: any, command: unknown) => node.propose(command)],
    ['proposeMany', (node: any, command: unknown) => node.proposeMany([command])],
  ])('the stack of a %s whose command holds a Date shows its caller', async (_, call) => {
    await cluster.stop()
    cluster = await new TestCluster({ options: { codec: msgpackCodec as never } }).start()
    const nested = Array.from({ length: 8 }).reduce((inner) => ({ list: [inner] }), new Date(0))
    const error = await failureOf(() => call(cluster.leader, nested))
    expect([error.code, Error.stackTraceLimit]).toEqual(['RAFT_INVALID_OPTION', USUAL_LIMIT])
    expect(error.stack).toMatch(CALLER)
  })

  describe.each([
    ['Error', () => new Error('own')],
    ['RaftError', () => new RaftError('RAFT_STALE', 'own')],
  ])("the application's own %s", (kind, make) => {
    it.each<[string, (node: TestNode, fail: () => never) => Promise<unknown>]>([
      ['a query', (node, fail) => node.read(fail)],
      ['an async query', (node, fail) => node.read(async () => fail())],
      [
        'a snapshot',
        (node, fail) => ((cluster.machine(node.id).snapshot = fail), node.takeSnapshot().catch(causeOrSelf)),
      ],
      ['a waitFor condition', (node, fail) => node.waitFor(fail)],
    ])(`the ${kind} that %s throws reaches the caller untouched`, async (_, call) => {
      const own = make()
      const { stack } = own
      const fail = () => {
        throw own
      }
      const { leader } = cluster
      expect(await cluster.settled(failureOf(() => call(leader, fail)))).toBe(own)
      expect(own.stack).toBe(stack)
    })
  })
})

describe('helios-raft/cluster', () => {
  let sim: EngineCluster
  beforeEach(async () => {
    sim = new EngineCluster()
    await sim.startAll()
  })
  afterEach(() => sim.stop())

  const CALLS: [string, (cluster: Cluster) => Promise<unknown>][] = [
    ['cluster.sync', (cluster) => cluster.sync()],
    ['cluster.once', (cluster) => cluster.once('job', { forMs: 100 }, () => {})],
    ['cluster.deleteRuns', (cluster) => cluster.deleteRuns({ olderThanMs: 0 })],
    ['cluster.write', (cluster) => cluster.write((writes) => writes.map('names').set('key', 1))],
    ['map.set', (cluster) => cluster.map('names').set('key', 1)],
    ['map.delete', (cluster) => cluster.map('names').delete('key')],
    ['map.update', (cluster) => cluster.map('names').update('key', () => 1)],
    ['lock.run', (cluster) => cluster.lock('lock').run({ waitMs: 100 }, () => {})],
    ['lock.tryAcquire', (cluster) => cluster.lock('lock').tryAcquire()],
    ['queue.add', (cluster) => cluster.queue('mails').add(1)],
    ['queue.addMany', (cluster) => cluster.queue('mails').addMany([{ data: 1 }])],
    ['queue.pause', (cluster) => cluster.queue('mails').pause()],
    ['queue.cancel', (cluster) => cluster.queue('mails').cancel('1')],
    ['queue.schedule', (cluster) => cluster.queue('mails').schedule('daily', { everyMs: 1_000 }, 1)],
    ["a Keyv store's set", (cluster) => keyvStore(cluster.map('cache')).set('key', 'value')],
    [
      "a rate-limit store's take",
      (cluster) => rateLimitStore(cluster, 'api', { failOpen: false }).take('key', { windowMs: 1_000, limit: 1 }),
    ],
    ["BullMQ's queue.add", (cluster) => queueIn({ cluster } as never).add('mail', 1)],
  ]

  it.each(CALLS)('the stack of %s shows its caller when the process is cut off', { tags: 'slow' }, async (_, call) => {
    const process = sim.followers[0]!
    sim.cutOff(process)
    const error = await sim.settled(
      failureOf(() => call(process.cluster)),
      60_000,
    )
    expect(error.stack).toMatch(CALLER)
  })

  it.each(CALLS)('the stack of %s shows its caller when the node stops meanwhile', async (_, call) => {
    const process = sim.followers[0]!
    sim.cutOff(process)
    const failure = failureOf(() => call(process.cluster))
    await sim.run(10)
    await sim.settled(process.node.stop({ transferMs: 0 }))
    expect((await sim.settled(failure)).stack).toMatch(CALLER)
  })

  it("the stack of a job's result that times out shows its caller", async () => {
    const job = await sim.settled(sim.leader.cluster.queue('mails').add(1))
    expect((await sim.settled(failureOf(() => job.result(SOON)))).stack).toMatch(CALLER)
  })
})

describe('ReplicatedLevel', () => {
  type Database = ReturnType<Driver['level']>

  it.each<[string, (db: Database) => Promise<unknown>]>([
    ['get', (db) => db.get('key')],
    ['getMany', (db) => db.getMany(['key'])],
    ['has', (db) => db.has('key')],
    ['put', (db) => db.put('key', 'value')],
    ['del', (db) => db.del('key')],
    ['batch', (db) => db.batch([{ type: 'del', key: 'key' }])],
    ['chained batch', (db) => db.batch().del('key').write()],
    ['clear', (db) => db.clear()],
    ['update', (db) => db.update('key', () => 'value')],
    ['transact', (db) => db.transact(async () => [{ type: 'del', key: 'key' }])],
    ['iterator.next', (db) => db.iterator().next()],
    ['iterator.next with a signal', (db) => db.iterator({ signal: new AbortController().signal }).next()],
    ['changes', (db) => db.changes().next()],
    ['iterator.all', (db) => db.keys().all()],
    ['sublevel.put', (db) => db.sublevel('sub').put('key', 'value')],
  ])("the stack of a ReplicatedLevel's %s that times out shows its caller", async (_, call) => {
    const driver = await Driver.open()
    const db = driver.level()
    await db.open()
    const timeOut = () => new Promise((_, reject) => setImmediate(() => reject(new RaftError('RAFT_TIMEOUT', 'late'))))
    driver.beforeBarrier = timeOut
    driver.beforeProposal = timeOut
    const error = await failureOf(() => call(db as Database))
    expect(error).toMatchObject({ name: 'LevelError', code: 'LEVEL_CONNECTION_LOST' })
    expect(error.stack).toMatch(CALLER)
  })

  it("the stack of a ReplicatedLevel's put shows its caller when the session can't be opened", async () => {
    const { state } = await Driver.open()
    const timeOut = () => new Promise((_, reject) => setImmediate(reject, new RaftError('RAFT_TIMEOUT', 'late')))
    const node = { read: timeOut, propose: timeOut, openSession: timeOut } as never
    const error = await failureOf(() => new ReplicatedLevel({ node, machine: state }, 'db').put('key', 'value'))
    expect([error.outcome, error.stack]).toEqual(['rejected', expect.stringMatching(CALLER)])
  })

  class QuotaError extends LevelError {}

  it.each([
    ['subclass of LevelError', new QuotaError('LEVEL_NO_SPACE', 'over quota')],
    ['LevelError', new LevelError('LEVEL_NO_SPACE', 'over quota')],
    ['RaftError for an invalid option', new RaftError('RAFT_INVALID_OPTION', 'denied')],
  ])("the application's own %s reaches the caller of a ReplicatedLevel's put untouched", async (_, own) => {
    const driver = await Driver.open()
    driver.beforeProposal = () => Promise.reject(own)
    expect(await failureOf(() => driver.level().put('key', 'value'))).toBe(own)
  })

  it('the stack of a conditional write that conflicts shows its caller', async () => {
    const db = (await Driver.open()).level()
    await db.open()
    const snapshot = db.snapshot({ track: true })
    await db.get('key', { snapshot })
    await db.put('key', 'changed')
    const error = await failureOf(() => db.put('key', 'late', { ifUnchanged: snapshot }))
    expect(error.code).toBe('LEVEL_CONFLICT')
    expect(error.stack).toMatch(CALLER)
    await snapshot.close()
  })
})
