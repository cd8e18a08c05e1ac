// Tests that a caller's retry loop lets timers run, for each call that can fail without I/O. A loop that starves the
// event loop ends at MAX_ATTEMPTS, so that it fails its test instead of freezing it.
import { type Clock, isRaftError, RaftError, type RaftNodeOptions } from 'helios-raft'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Pacer } from '../../../src/cluster/engine/pacer.js'
import { ignore } from '../../../src/base/promises.js'
import { systemClock } from '../../../src/node/platform/system-clock.js'
import { Driver, lower } from '../../support/level-driver.js'
import { bytes, errorOf, settle, TestClock, TestCluster, type TestNode } from '../../support/test-cluster.js'
import { EngineCluster } from '../cluster/engine-cluster.js'
import { ADD, SpaceCluster } from './disk-reserve/space-cluster.js'

const MAX_ATTEMPTS = 2_000
const FOREVER = { timeoutMs: Number.POSITIVE_INFINITY }
const IMMEDIATE_ERRORS = 16
const BURST_ERRORS = 1_000

type Call = () => Promise<unknown>

/** Retries `call` in three concurrent loops until a timer that is due in 1 ms has fired. Returns the error codes. */
async function codesUntilTimer(clock: Clock, call: Call): Promise<readonly string[]> {
  let hasFired = false
  clock.schedule(clock.now() + 1, () => (hasFired = true))
  const codes = new Set<string>()
  const loop = async (): Promise<void> => {
    for (let attempt = 0; attempt < MAX_ATTEMPTS && !hasFired; attempt++) {
      await call().catch(({ code }: RaftError) => codes.add(code))
    }
    if (!hasFired) codes.add('starved')
  }
  const loops = Promise.all([loop(), loop(), loop()])
  await (clock instanceof TestClock ? clock.settled(loops, { stepMs: 1, withinMs: 1_000 }) : loops)
  return [...codes]
}

async function started(options: Partial<RaftNodeOptions<Uint8Array, number>> = {}): Promise<TestCluster> {
  const cluster = await new TestCluster({ options }).start()
  onTestFinished(() => cluster.stop())
  return cluster
}

/** Makes the node's state machine refuse commands, as during a rolling upgrade. */
async function upgrading(): Promise<{ cluster: TestCluster; node: TestNode }> {
  const beforePropose = (): never => {
    throw new RaftError('RAFT_VERSION', 'a member is too old', { retryable: true })
  }
  const cluster = await started()
  for (const machine of cluster.machines.values()) Object.assign(machine, { beforePropose })
  return { cluster, node: cluster.leader }
}

function fill(count: number, call: Call): void {
  for (let at = 0; at < count; at++) call().catch(ignore)
}

describe('retry loops on a node', () => {
  const writes: Record<string, (node: TestNode, cluster: TestCluster) => Call | Promise<Call>> = {
    propose: (node) => () => node.propose(bytes(1)),
    proposeMany: (node) => () => node.proposeMany([bytes(1)]),
    'ready, writable and propose': (node) => async () => {
      await node.ready()
      await node.writable()
      await node.propose(bytes(1))
    },
  }

  it.each(Object.entries(writes))('a loop of %s that gets RAFT_VERSION lets timers run', async (_, make) => {
    const { cluster, node } = await upgrading()
    expect(await codesUntilTimer(cluster.clock, await make(node, cluster))).toEqual(['RAFT_VERSION'])
  })

  it.each(Object.entries(writes))('a loop of %s on a follower without forwarding lets timers run', async (_, make) => {
    const cluster = await started({ forwardProposals: false })
    const call = await make(cluster.followers[0]!, cluster)
    expect(await codesUntilTimer(cluster.clock, call)).toEqual(['RAFT_NOT_LEADER'])
  })

  it.each([undefined, 1])(
    'a loop in a session with sequence %s that gets RAFT_VERSION lets timers run',
    async (sequence) => {
      const { cluster, node } = await upgrading()
      const session = await cluster.settled(node.openSession())
      expect(await codesUntilTimer(cluster.clock, () => session.propose(bytes(1), { sequence }))).toEqual([
        'RAFT_VERSION',
      ])
    },
  )

  it.each(['open', 'propose', 'proposeMany', 'close'] as const)(
    "a loop of a session's %s on a former leader without forwarding lets timers run",
    async (name) => {
      const cluster = await started({ forwardProposals: false })
      const node = cluster.leader
      const sessions = await cluster.settled(Promise.all([1, 2, 3].map(() => node.openSession())))
      await cluster.settled(node.transferLeadership())
      const call = async (): Promise<unknown> => {
        if (name === 'open') return node.openSession()
        const session = sessions.pop()!
        const calls = { propose: () => session.propose(bytes(1)), proposeMany: () => session.proposeMany([bytes(1)]) }
        const called: Promise<unknown> = name === 'close' ? session.close() : calls[name]()
        return called.finally(() => sessions.push(session))
      }
      expect(await codesUntilTimer(cluster.clock, call)).toEqual(['RAFT_NOT_LEADER'])
    },
  )

  it('a loop of transferLeadership on a follower lets timers run', async () => {
    const { clock, followers } = await started()
    expect(await codesUntilTimer(clock, () => followers[0]!.transferLeadership())).toEqual(['RAFT_NOT_LEADER'])
  })

  it.each<[string, number, string, (node: TestNode) => Promise<unknown>]>([
    ['propose', 4, 'RAFT_OVERLOADED', (node) => node.propose(new Uint8Array(1_024))],
    ['read', 65_536, 'RAFT_OVERLOADED', (node) => node.read(ignore)],
    ['replicas', 16_384, 'RAFT_OVERLOADED', (node) => node.replicas(1_000, 3)],
    ['waitFor', 16_384, 'RAFT_OVERLOADED', (node) => node.waitFor(({ role }) => role === 'candidate')],
    ['takeSnapshot', 1_024, 'RAFT_OVERLOADED', (node) => node.takeSnapshot()],
    ['backup', 16, 'RAFT_OVERLOADED', (node) => node.backup()[Symbol.asyncIterator]().next()],
    ['demote', 1_024, 'RAFT_CONFIGURATION_PENDING', (node) => node.demote('c')],
    ['transferLeadership', 1_024, 'RAFT_TRANSFERRING', (node) => node.transferLeadership()],
  ])('a loop of %s beyond %i pending calls lets timers run', async (_, limit, code, call) => {
    const cluster = await started({ limits: { commandBytes: 1_024, uncommittedBytes: 4_096 } })
    const node = cluster.leader
    fill(limit, () => call(node))
    let attempts = 0
    const loop = async (): Promise<void> => {
      for (; attempts < MAX_ATTEMPTS; attempts++) expect(await errorOf(call(node))).toMatchObject({ code })
    }
    loop().catch(ignore)
    await settle()
    expect(attempts).toBe(BURST_ERRORS)
  })

  it('a loop of propose on a full disk lets timers run', async () => {
    const cluster = await SpaceCluster.start(['a'])
    await cluster.setFree(0, 'a')
    const call = () => cluster.run('a').node.propose({ part: 'x', command: ADD })
    expect(await codesUntilTimer(cluster.clock, call)).toEqual(['RAFT_NO_SPACE'])
  })

  it('1,000 retryable errors need no clock, and after them 16 per 10 ms, while the next waits for the end of its 10 ms', async () => {
    const { cluster, node } = await upgrading()
    for (const count of [BURST_ERRORS, IMMEDIATE_ERRORS, IMMEDIATE_ERRORS]) {
      for (let at = 0; at < count; at++) await errorOf(node.propose(bytes(1)))
      let isRejected = false
      node.propose(bytes(1)).catch(() => (isRejected = true))
      await cluster.clock.run(9)
      expect(isRejected).toBe(false)
      await cluster.clock.run(1)
      expect(isRejected).toBe(true)
    }
  })

  it('errors that no retry can cure are never delayed', async () => {
    const { leader } = await started()
    for (let at = 0; at < BURST_ERRORS + 100; at++) {
      expect(isRaftError(await errorOf(leader.propose(bytes(1), { timeoutMs: -1 })), 'RAFT_INVALID_OPTION')).toBe(true)
    }
  })

  it('stopping a node delivers its delayed errors, and leaves no timer', async () => {
    const { cluster, node } = await upgrading()
    const errors = Array.from({ length: BURST_ERRORS + 100 }, () => errorOf(node.propose(bytes(1))))
    await cluster.stop()
    expect(new Set((await Promise.all(errors)).map(({ code }) => code))).toEqual(new Set(['RAFT_VERSION']))
    await cluster.clock.run(2) // Delivers the last messages.
    expect(cluster.clock.timerCount).toBe(0)
  })
})

describe('retry loops on the layers above a node', () => {
  async function process() {
    const processes = new EngineCluster(['a'])
    onTestFinished(() => processes.stop())
    const [own] = await processes.startAll()
    return { ...own!, processes }
  }

  it("a loop that polls a job's result with timeoutMs 0 lets timers run", async () => {
    const { cluster, processes } = await process()
    const job = await processes.settled(cluster.queue('mail').add(1))
    expect(await codesUntilTimer(processes.clock, () => job.result({ timeoutMs: 0 }))).toEqual(['RAFT_TIMEOUT'])
  })

  it('a loop of map.set on an overloaded node lets timers run', async () => {
    const { cluster, node, processes } = await process()
    await processes.settled(cluster.map('m').set('k', 0))
    node.reconfigure({ limits: { commandBytes: 1_024, uncommittedBytes: 1_024 } })
    fill(1, () => cluster.map('m').set('large', 'x'.repeat(600)))
    let attempts = 0
    const loop = async (): Promise<void> => {
      for (; attempts < MAX_ATTEMPTS; attempts++) await errorOf(cluster.map('m').set('k', 'x'.repeat(600)))
    }
    loop().catch(ignore)
    await settle()
    expect(attempts).toBe(BURST_ERRORS)
  })

  it('a loop of calls beyond the limit of a full lane lets timers run', async () => {
    const clock = new TestClock()
    const pacer = new Pacer({ clock, outageMs: 5_000 })
    const run = (weight: number) => pacer.run(weight, () => new Promise(ignore), FOREVER)
    fill(2, () => run(1_000_000))
    expect(await codesUntilTimer(clock, () => run(1))).toEqual(['RAFT_OVERLOADED'])
  })

  it('a loop of put on a ReplicatedLevel whose queue is full lets timers run', async () => {
    lower('queuedBytes', 0)
    const db = (await Driver.open()).level()
    await db.open()
    expect(await codesUntilTimer(systemClock, () => db.put('key', 'value'))).toEqual(['LEVEL_OVERLOADED'])
  })

  it.each(['new iterators', 'one iterator', 'one snapshot'] as const)(
    'a loop that reads %s of a ReplicatedLevel beyond the limit of open views lets timers run',
    async (source) => {
      const db = (await Driver.open()).level('db', { consistency: 'local' })
      await db.open()
      lower('views', 0)
      const iterators = [db.keys(), db.keys(), db.keys()]
      const snapshot = db.snapshot()
      const next = (): Promise<unknown> => {
        const iterator = iterators.pop()!
        return iterator.next().finally(() => iterators.push(iterator))
      }
      const calls = {
        'new iterators': () => db.keys().all(),
        'one iterator': next,
        'one snapshot': () => db.get('key', { snapshot }),
      }
      expect(await codesUntilTimer(systemClock, calls[source])).toEqual(['LEVEL_OVERLOADED'])
    },
  )
})
