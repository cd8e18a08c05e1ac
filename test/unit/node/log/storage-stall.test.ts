// Nodes whose disks hang (H87): which node leads, what the node reports, and when a write counts as stalled.
import { afterEach, describe, expect, test } from 'vitest'
import { StorageWatch } from '../../../../src/node/log/storage-watch.js'
import {
  bytes,
  errorOf,
  TestClock,
  TestCluster,
  type TestClusterOptions,
  TestLogStore,
  type TestNode,
} from '../../../support/test-cluster.js'
import { FakeRuntime } from '../../../support/fake-runtime.js'

interface Line {
  readonly fields: Readonly<Record<string, unknown>>
  readonly message: string
}

let cluster: TestCluster
let lines: Line[]
const begin = async (settings: TestClusterOptions = {}): Promise<TestCluster> => {
  lines = []
  const warn = (fields: object, message: string) => void lines.push({ fields: { ...fields }, message })
  const logger = { debug: () => undefined, info: () => undefined, warn, error: () => undefined }
  cluster = new TestCluster({ ...settings, options: { logger, ...settings.options } })
  return cluster.start()
}
afterEach(() => cluster.stop())

/** Blocks all further writes of `node`, then proposes a command and returns its promise. */
function hang(node: TestNode): Promise<unknown> {
  cluster.store(node.id).isHeld = true
  const proposed = node.propose(bytes(1), { timeoutMs: 60_000 })
  proposed.catch(() => undefined)
  return proposed
}

const stalls = (): Line[] => lines.filter(({ message }) => message.startsWith('Slow fsync, still in progress'))

describe('a leader whose disk hangs', () => {
  test('a leader whose disk hangs logs a warning and is replaced after 2 × electionTimeoutMs plus one election', async () => {
    const { leader, clock } = await begin()
    const proposed = hang(leader)
    await clock.run(299)
    expect(leader.status()).toMatchObject({ role: 'leader', explanation: null })
    await clock.run(40)
    expect(cluster.leader.id).not.toBe(leader.id)
    expect(leader.status()).toMatchObject({ role: 'follower', persistedIndex: 1 })
    expect(leader.status().explanation).toMatch(
      /^A log write has been in progress for 3\d\d ms: .*not start an election/,
    )
    expect(stalls()).toEqual([{ fields: { node: leader.id, tookMs: 300 }, message: 'Slow fsync, still in progress' }])
    const next = cluster.settled(cluster.leader.propose(bytes(2)))
    expect(await next).toMatchObject({ term: 2, result: 3 })
    await cluster.stop()
    expect(await errorOf(proposed)).toMatchObject({ outcome: 'unknown' })
  })

  test('a leader whose disk hangs transfers leadership immediately, despite holding a lease', async () => {
    const { leader, clock } = await begin({ options: { storageStallMs: 60 } })
    await cluster.settled(leader.read(() => 1, { consistency: 'lease' }))
    await cluster.runUntil(() => leader.status().leaseRemainingMs > 100)
    void hang(leader)
    await clock.run(70)
    expect(cluster.leader.id).not.toBe(leader.id)
  })

  test('a node recovers when its disk responds again, with no entry lost or applied twice', async () => {
    const { leader, clock } = await begin()
    const proposed = hang(leader)
    await clock.run(400)
    await cluster.settled(cluster.leader.propose(bytes(2)))
    const store = cluster.store(leader.id)
    store.isHeld = false
    store.release()
    await cluster.runUntil(() => leader.status().ready)
    expect(leader.status().explanation).toBeNull()
    expect(cluster.machine(leader.id).calls.map(({ value }) => value)).toEqual([1, 2])
    expect(await proposed).toMatchObject({ term: 1, result: 1 })
  })

  test.each([
    [['a'], /remains the leader, because no other node can take over: it is the only voter\.$/],
    [
      ['a', 'b'],
      /remains the leader, because no other node can take over: it hears no voter .*, or no quorum without itself\.$/,
    ],
  ])(
    'a leader with a hung disk and no possible successor keeps leading, logs a warning and explains why (voters %j)',
    async (ids, explanation) => {
      const { leader, clock } = await begin({ ids })
      void hang(leader)
      await clock.run(1_000)
      expect(leader.status().role).toBe('leader')
      expect(leader.status().explanation).toMatch(explanation)
      expect(stalls()).toMatchObject([
        { message: expect.stringMatching(/no other node can take over from this leader$/) },
      ])
    },
  )

  test('a leader with a hung disk and no possible successor still stops within the time limit', async () => {
    const { leader, clock } = await begin({ ids: ['a', 'b'] })
    void hang(leader)
    await clock.run(400)
    const since = clock.now()
    await cluster.settled(leader.stop())
    expect(clock.now() - since).toBeLessThanOrEqual(620)
  })
})

describe('storageStallMs', () => {
  /** Returns the time from the start of a write until a single-node leader warns of the stall. */
  async function warnsAfter(node: TestNode, change: () => void = () => undefined): Promise<number> {
    const since = cluster.clock.now()
    void hang(node)
    await cluster.clock.run(20)
    change()
    await cluster.runUntil(() => stalls().length > 0)
    return cluster.clock.now() - since
  }

  test('storageStallMs defaults to twice the current electionTimeoutMs', async () => {
    const { leader } = await begin({ ids: ['a'] })
    expect(await warnsAfter(leader, () => leader.reconfigure({ electionTimeoutMs: 200 }))).toBe(400)
  })

  test('an explicitly set disk stall timeout (storageStallMs) does not follow electionTimeoutMs, and can be reconfigured during a disk write', async () => {
    const { leader } = await begin({ ids: ['a'], options: { storageStallMs: 1_000 } })
    leader.reconfigure({ electionTimeoutMs: 200 })
    expect(await warnsAfter(leader, () => leader.reconfigure({ storageStallMs: 70 }))).toBe(70)
  })
})

describe('StorageWatch', () => {
  function watched() {
    const clock = new TestClock()
    const runtime = new FakeRuntime({ clock, storageStallMs: 100, heartbeatIntervalMs: 50 })
    return { clock, watch: new StorageWatch(runtime), stalled: runtime.pushed }
  }

  test('StorageWatch reports each stalled write once, and uses one timer for all writes', async () => {
    const { clock, watch, stalled } = watched()
    for (let write = 0; write < 50; write++) {
      watch.began(clock.now())
      await clock.run(99)
      expect(clock.timerCount).toBe(1)
      watch.ended(clock.now(), 99)
    }
    expect(stalled).toEqual([])
    watch.began(clock.now())
    await clock.run(1_000)
    expect(stalled).toEqual([{ type: 'storageStalled', tookMs: 100, limitMs: 100 }])
    watch.close()
    expect(clock.timerCount).toBe(0)
  })

  test.each([
    [[], /raise UV_THREADPOOL_SIZE/],
    [[], /both levelStorage and a LevelState.*use walStorage/],
    [['The log has no threads.'], /^The log has no threads\. Check the disk/],
  ])(
    "the warning about a slow write names the disk and the thread pool, after the store's warnings %j",
    async (warnings, advice) => {
      const clock = new TestClock()
      const logStore = Object.assign(new TestLogStore(), {
        storePlace: { warnings, lost: new Promise<Error>(() => {}) },
      })
      const runtime = new FakeRuntime({ clock, logStore })
      const reports: unknown[] = []
      runtime.report = (_, text, fields) => void reports.push([text, fields])
      await clock.run(5_000)
      new StorageWatch(runtime).ended(clock.now(), 4_000)
      expect(reports).toEqual([['Slow fsync', { tookMs: 4_000, advice: expect.stringMatching(advice) }]])
    },
  )

  test('StorageWatch reports no stall for a write that completed during a process pause (H105)', async () => {
    const { clock, watch, stalled } = watched()
    watch.began(clock.now())
    clock.jump(3_000)
    clock.schedule(0, () => watch.ended(clock.now(), 3_000))
    await clock.run(10)
    expect(stalled).toEqual([])
  })
})
