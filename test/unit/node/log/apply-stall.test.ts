// Nodes whose state machine hangs: which node leads, what the node reports, and what happens to calls that an apply
// waits for.
import { afterEach, describe, expect, test } from 'vitest'
import type { BatchingSession } from '../../../../src/node/sessions/session.js'
import { bytes, errorOf, TestCluster, type TestClusterOptions, type TestNode } from '../../../support/test-cluster.js'

/** How long one apply may take: ten times the election timeout of test clusters. */
const LIMIT_MS = 1_500
/** The command whose apply blocks, on the nodes passed to `hang`, until the test releases it. */
const SLOW = 7

let cluster: TestCluster
let warnings: string[]
const begin = async (settings: TestClusterOptions = {}): Promise<TestCluster> => {
  warnings = []
  const warn = (fields: { readonly reason?: string }, message: string) => {
    if (message.startsWith('Slow')) warnings.push(`${message}: ${fields.reason ?? ''}`)
  }
  const logger = { debug: () => undefined, info: () => undefined, warn, error: () => undefined }
  cluster = new TestCluster({ ...settings, options: { logger, ...settings.options } })
  await cluster.start()
  return cluster
}
afterEach(() => cluster.stop())

/** Blocks every apply of `SLOW` on `nodes` until the returned function is called. */
function hang(...nodes: readonly TestNode[]): () => void {
  const releases: (() => void)[] = []
  for (const node of nodes) {
    cluster.machine(node.status().id).onApply = (value) => {
      if (value === SLOW) return new Promise((resolve) => void releases.push(resolve))
    }
  }
  return () => releases.forEach((release) => release())
}

/** Proposes `value`. Resolves to the error, or to null if the command was applied. */
const propose = (node: TestNode, value: number): Promise<unknown> =>
  node.propose(bytes(value), { timeoutMs: 60_000 }).then(
    () => null,
    (error: unknown) => error,
  )

describe('a leader whose apply hangs', () => {
  test('a leader whose apply hangs is replaced, and explains why it is not ready until the apply finishes', async () => {
    const { leader, clock } = await begin()
    const release = hang(leader)
    void propose(leader, SLOW)
    await clock.run(LIMIT_MS - 10)
    expect(leader.status()).toMatchObject({ role: 'leader', ready: true, explanation: null })
    expect(warnings).toEqual([])
    await clock.run(300)
    expect(cluster.leader.id).not.toBe(leader.id)
    expect(await cluster.settled(cluster.leader.propose(bytes(2)))).toMatchObject({ result: SLOW + 2 })
    expect(leader.status()).toMatchObject({ role: 'follower', ready: false })
    expect(leader.status().explanation).toMatch(/^The state machine has been applying entry 2 for 1[6-9]\d\d ms\. /)
    expect(warnings).toEqual([
      expect.stringMatching(/^Slow apply, still in progress: the state machine has been applying/),
    ])
    release()
    await cluster.runUntil(() => leader.status().lastApplied === cluster.leader.status().lastApplied)
    expect(leader.status().ready).toBe(true)
    expect(leader.status().explanation).toBeNull()
    expect(cluster.machine(leader.id).calls.map(({ value }) => value)).toEqual([SLOW, 2])
  })

  test('a leader stays in office and accepts commands when the same entry hangs on every node', {
    tags: 'slow',
  }, async () => {
    const { leader, clock } = await begin()
    const release = hang(...cluster.nodes.values())
    const slow = propose(leader, SLOW)
    await clock.run(20_000)
    expect(cluster.leader.id).toBe(leader.id)
    expect(leader.status()).toMatchObject({ currentTerm: 1, ready: false })
    expect(leader.status().explanation).toMatch(/remains the leader if they are stuck too\.$/)
    const next = propose(leader, 2)
    await clock.run(100)
    release()
    expect(await cluster.settled(slow)).toBeNull()
    expect(await cluster.settled(next)).toBeNull()
  })

  test('a leader with a slow state machine keeps its leadership as long as it has no backlog and each apply() finishes within the stall timeout', {
    tags: 'slow',
  }, async () => {
    const { leader } = await begin()
    cluster.machine(leader.id).onApply = () =>
      new Promise((resolve) => void cluster.clock.schedule(cluster.clock.now() + LIMIT_MS - 20, resolve))
    for (const value of [1, 2, 3, 4]) expect(await cluster.settled(propose(leader, value))).toBeNull()
    expect(leader.status()).toMatchObject({ role: 'leader', currentTerm: 1 })
    expect(warnings).toEqual([])
  })

  test('a process pause during an apply is not reported as a stuck apply (H105)', async () => {
    const { leader, clock } = await begin({ ids: ['a'] })
    const release = hang(leader)
    const slow = propose(leader, SLOW)
    await clock.run(100)
    clock.jump(10 * LIMIT_MS)
    clock.schedule(clock.now() + 20, release)
    expect(await cluster.settled(slow)).toBeNull()
    expect(warnings).toEqual([])
  })
})

describe('calls that wait for an apply', () => {
  test('a call that times out during a slow apply names the entry being applied in its error, even before any stall warning', async () => {
    const { leader, clock } = await begin()
    hang(leader)
    const proposed = errorOf(leader.propose(bytes(SLOW), { timeoutMs: LIMIT_MS - 100 }))
    await clock.run(100)
    const read = errorOf(leader.read(() => 1, { consistency: 'local', timeoutMs: LIMIT_MS - 200 }))
    await clock.run(LIMIT_MS - 150)
    expect(warnings).toEqual([])
    for (const { message } of await Promise.all([proposed, read])) {
      expect(message).toMatch(/the state machine has been applying entry 2 for 1[34]\d\d ms/)
    }
  })

  test('stop() logs a warning about calls that are still waiting for an apply', async () => {
    const reasons: unknown[] = []
    const warn = (fields: { readonly reason?: string }, message: string) => {
      if (message === 'Stopping with calls unanswered') reasons.push(fields.reason)
    }
    const logger = { debug: () => undefined, info: () => undefined, warn, error: () => undefined }
    const { leader } = await begin({ options: { logger } })
    hang(leader)
    const failed = errorOf(leader.propose(bytes(SLOW), { timeoutMs: 60_000 }))
    await cluster.settled(leader.stop({ transferMs: 1_000 }))
    expect(await failed).toMatchObject({ code: 'RAFT_STOPPED' })
    expect(reasons).toEqual([
      expect.stringMatching(/the command waited at index 2 .*; the state machine has been applying entry 2 for /),
    ])
  })
})

describe('a call made from inside apply', () => {
  test('a proposal awaited inside apply fails with a RAFT_TIMEOUT that explains the deadlock', async () => {
    const { leader } = await begin({ ids: ['a'] })
    let inner: Promise<unknown> = Promise.resolve()
    cluster.machine('a').onApply = async (value) => {
      if (value === SLOW) await (inner = propose(leader, 2))
    }
    expect(await cluster.settled(propose(leader, SLOW))).toBeNull()
    expect(await inner).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown' })
    expect(await errorOf(inner.then((error) => Promise.reject(error)))).toMatchObject({
      message: expect.stringMatching(/made from an apply on this node that is still running/),
    })
  })

  test('a proposal made inside apply succeeds if apply does not await it', async () => {
    const { leader } = await begin()
    let inner: Promise<unknown> = Promise.resolve()
    cluster.machine(leader.id).onApply = (value) => {
      if (value === SLOW) inner = propose(leader, 2)
    }
    expect(await cluster.settled(propose(leader, SLOW))).toBeNull()
    expect(await cluster.settled(inner)).toBeNull()
  })

  test('a proposal made outside a hanging apply is not failed as reentrant', async () => {
    const { leader, clock } = await begin({ ids: ['a'] })
    const release = hang(leader)
    const slow = propose(leader, SLOW)
    await clock.run(10)
    const other = propose(leader, 2)
    await clock.run(2 * LIMIT_MS)
    release()
    expect(await cluster.settled(Promise.all([slow, other]))).toEqual([null, null])
  })
})

describe('an entry with several commands', () => {
  /**
   * Proposes the values in one entry. On the leader, applying the value `SLOW` hangs, and every other value takes a
   * tenth of the stall timeout.
   */
  async function proposeBatch(values: readonly number[]): Promise<Promise<number>[]> {
    const { leader, clock } = cluster
    const session = (await cluster.settled(leader.openSession())) as BatchingSession<Uint8Array, number>
    cluster.machine(leader.id).onApply = (value) =>
      new Promise((resolve) => void (value !== SLOW && clock.schedule(clock.now() + LIMIT_MS / 10, resolve)))
    return values.map((value) => session.proposeBatched(bytes(value), { timeoutMs: 60_000 }))
  }

  test("a batched entry doesn't count as an apply stall if each of its commands finishes in time, however long they take together", async () => {
    const { leader } = await begin()
    const results = await cluster.settled(Promise.all(await proposeBatch(Array.from({ length: 20 }, () => 1))))
    expect(new Set(cluster.machine(leader.id).calls.map(({ index }) => index)).size).toBe(1)
    expect([results.at(-1), warnings, cluster.leader.id]).toEqual([20, [], leader.id])
  })

  test('a batched entry counts as an apply stall if one of its commands hangs', async () => {
    const { leader, clock } = await begin()
    void Promise.allSettled(await proposeBatch([1, 1, SLOW, 1]))
    await clock.run(LIMIT_MS + 700)
    expect(warnings).toEqual([expect.stringMatching(/^Slow apply, still in progress/)])
    expect(cluster.leader.id).not.toBe(leader.id)
  })
})
