// Tests a cluster that gets more commands than it can apply: it refuses some calls early, and finishes the others.
// @module-tag slow
import type { RaftError } from 'helios-raft'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { SharedChunks } from '../../../../src/codec/shared-chunks.js'
import { errorOf, TestCluster, type TestNode } from '../../../support/test-cluster.js'

const KIB = 1024
const MIB = 1024 * KIB
const COMMAND = new Uint8Array(128 * KIB)
/** The number of commands that fill `limits.uncommittedBytes`. */
const FULL_COUNT = 64

let cluster: TestCluster
let applyMs = 0
afterEach(() => {
  vi.restoreAllMocks()
  return cluster.stop()
})

/** Starts a cluster in which each `apply` takes `applyMs`. */
async function begin(firstApplyMs: number, uncommittedBytes = FULL_COUNT * COMMAND.length): Promise<void> {
  cluster = await new TestCluster({ options: { limits: { uncommittedBytes } } }).start()
  applyMs = firstApplyMs
  const { clock } = cluster
  for (const machine of cluster.machines.values()) {
    machine.onApply = () => new Promise((resolve) => clock.schedule(clock.now() + applyMs, resolve))
  }
}

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error: RaftError) => error.code,
  )

/** Makes 50 calls a second, and counts the outcomes that arrive meanwhile. */
async function flood(
  client: Pick<TestNode, 'propose'>,
  forMs: number,
  command = COMMAND,
): Promise<Record<string, number>> {
  const counts: Record<string, number> = {}
  for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += 20) {
    void outcomeOf(client.propose(command)).then((outcome) => (counts[outcome] = (counts[outcome] ?? 0) + 1))
    await cluster.clock.run(20)
  }
  return { ...counts }
}

/** Makes `count` calls at once, and returns their distinct outcomes. */
async function burst(node: TestNode, count: number, timeoutMs = 5_000): Promise<Set<string>> {
  const calls = Array.from({ length: count }, () => outcomeOf(node.propose(COMMAND, { timeoutMs })))
  return new Set(await cluster.clock.settled(Promise.all(calls), { stepMs: 50, withinMs: timeoutMs + 100 }))
}

describe('a cluster that needs longer than the default timeout for a full queue', () => {
  test.each([
    ['the leader', false],
    ['the leader', true],
    ['a follower', false],
    ['a follower', true],
  ])('finishes calls at its full speed under ten times as many on %s (session: %s)', async (where, isSession) => {
    await begin(200)
    const node = where === 'the leader' ? cluster.leader : cluster.followers[0]!
    const client = isSession ? await cluster.settled(node.openSession({ forgetAbandonedCalls: true })) : node
    await flood(client, 20_000)
    const counts = await flood(client, 10_000)
    expect(Object.keys(counts).sort()).toEqual(['RAFT_OVERLOADED', 'ok'])
    // It applies 50 commands in that time, and the calls of the last seconds are still pending.
    expect(counts.ok).toBeGreaterThanOrEqual(30)
  })

  test('admits a full queue with long timeouts, and further calls, as long as it has refused none', async () => {
    await begin(200)
    const first = Array.from({ length: FULL_COUNT - 8 }, () => cluster.leader.propose(COMMAND, { timeoutMs: 20_000 }))
    await cluster.clock.run(4_000)
    expect(await burst(cluster.leader, 8, 20_000)).toEqual(new Set(['ok']))
    await Promise.all(first)
  })

  test('admits a full queue again once the overload has ended', async () => {
    await begin(200)
    await flood(cluster.leader, 5_000)
    await cluster.clock.run(15_000)
    expect(await burst(cluster.leader, FULL_COUNT, 20_000)).toEqual(new Set(['ok']))
  })

  test.each([
    ['a long election timeout', { applyMs: 200, commandBytes: COMMAND.length, electionTimeoutMs: 5_000 }],
    ['small commands', { applyMs: 200, commandBytes: 16 * KIB, electionTimeoutMs: 1_000 }],
  ])('finishes calls with %s', async (_, given) => {
    await begin(given.applyMs, FULL_COUNT * given.commandBytes)
    for (const node of cluster.nodes.values()) node.reconfigure({ electionTimeoutMs: given.electionTimeoutMs })
    const command = new Uint8Array(given.commandBytes)
    await flood(cluster.leader, 30_000, command)
    expect((await flood(cluster.leader, 10_000, command)).ok).toBeGreaterThanOrEqual(30)
  })

  test('admits whole bursts soon after it has become fast again, although it refuses a part of each until then', async () => {
    await begin(200)
    await flood(cluster.leader, 20_000)
    applyMs = 0
    const rounds: Promise<string[]>[] = []
    for (let round = 0; round < 6; round++) {
      rounds.push(Promise.all(Array.from({ length: 32 }, () => outcomeOf(cluster.leader.propose(COMMAND)))))
      await cluster.clock.run(1_250)
    }
    expect(await rounds[0]).toContain('RAFT_OVERLOADED')
    expect(new Set(await rounds[5])).toEqual(new Set(['ok']))
  })

  test('admits a call whose timeout is longer than the queue, while it refuses those with the default', async () => {
    await begin(200)
    const { leader } = cluster
    const session = await cluster.settled(leader.openSession())
    await flood(leader, 20_000)
    const calls = [undefined, { timeoutMs: 20_000 }].flatMap((options) =>
      [leader, leader, session].map((client) => outcomeOf(client.propose(COMMAND, options))),
    )
    const outcomes = await cluster.clock.settled(Promise.all(calls), { stepMs: 50, withinMs: 20_000 })
    expect(outcomes.slice(1)).toEqual(['RAFT_OVERLOADED', 'RAFT_OVERLOADED', 'ok', 'ok', 'ok'])
  })

  test('stops refusing callers that wait 3 s for each call, once the overload has ended', async () => {
    await begin(200)
    await flood(cluster.leader, 5_000)
    let outcomes = new Set<string>()
    const work = async (): Promise<void> => {
      for (let outcome = ''; outcome !== 'RAFT_STOPPED'; outcomes.add(outcome)) {
        outcome = await outcomeOf(cluster.leader.propose(COMMAND))
      }
    }
    for (let worker = 0; worker < 15; worker++) void work()
    await cluster.clock.run(20_000)
    outcomes = new Set()
    await cluster.clock.run(10_000)
    expect(outcomes).toEqual(new Set(['ok']))
  })

  test('names the lower limit in its refusals, and admits a larger batch after writable()', async () => {
    await begin(200)
    const { leader } = cluster
    await flood(leader, 5_000)
    // A period of 1.25 s applies six or seven commands, and the limit is 3.5 s of that.
    const limitOf = (count: number) => Math.floor(count * COMMAND.length * 4 * 0.7)
    expect((await errorOf(leader.propose(COMMAND))).message).toContain(`only ${limitOf(6)} are admitted`)
    await cluster.clock.settled(leader.writable(), { stepMs: 20, withinMs: 20_000 })
    expect(leader.status().uncommittedBytes).toBeLessThan(limitOf(7) / 2)
    expect(await cluster.settled(leader.proposeMany(Array(15).fill(COMMAND)))).toHaveLength(15)
  })
})

test('a cluster that applies a full queue within the default timeout keeps its whole limit under overload', async () => {
  await begin(60)
  const counts = await flood(cluster.leader, 8_000)
  expect(Object.keys(counts).sort()).toEqual(['RAFT_OVERLOADED', 'ok'])
  expect(cluster.leader.status().uncommittedBytes).toBeGreaterThanOrEqual((FULL_COUNT - 1) * COMMAND.length)
})

test('a follower that fills up without a leader keeps its whole limit', async () => {
  await begin(1)
  const follower = cluster.followers[0]!
  cluster.network.isolate(follower.id)
  await flood(follower, 12_000)
  expect(follower.status().uncommittedBytes).toBeGreaterThanOrEqual((FULL_COUNT - 1) * COMMAND.length)
})

test('a node applies a backlog within limits.uncommittedBytes without reading it back from its store', async () => {
  await begin(5, 32 * MIB)
  expect(await burst(cluster.leader, 200)).toEqual(new Set(['ok']))
  for (const store of cluster.stores.values()) expect(store.log).toEqual([])
})

test('a follower forwards one large command at a time to a full leader, and more once it accepts them', async () => {
  await begin(1_000)
  const follower = cluster.followers[0]!
  const countForwardedAtOnce = async (): Promise<number> => {
    cluster.network.sent.length = 0
    const done = burst(follower, 16)
    await cluster.clock.run(0)
    const forwards = cluster.network.sent.flatMap(({ message }) =>
      message.type === 'proposeRequest' ? message.commands : [],
    )
    await done
    return forwards.length
  }
  const filling = cluster.leader.proposeMany(Array(FULL_COUNT).fill(COMMAND))
  await cluster.clock.run(0)
  expect([await countForwardedAtOnce(), await countForwardedAtOnce()]).toEqual([16, 1])
  applyMs = 1
  await cluster.settled(filling)
  await cluster.clock.run(3_000)
  expect([await countForwardedAtOnce(), await countForwardedAtOnce()]).toEqual([1, 16])
})

test('a full node refuses a large command without copying it, and still reports one that is too large', async () => {
  await begin(1)
  const { leader } = cluster
  const session = await cluster.settled(leader.openSession())
  const filling = leader.proposeMany(Array(FULL_COUNT).fill(COMMAND))
  const copy = vi.spyOn(SharedChunks.prototype, 'copy')
  expect(await outcomeOf(leader.propose(COMMAND))).toBe('RAFT_OVERLOADED')
  expect(await errorOf(session.propose(COMMAND))).toMatchObject({ code: 'RAFT_OVERLOADED', outcome: 'rejected' })
  expect(await errorOf(session.propose(COMMAND, { sequence: 1 }))).toMatchObject({ outcome: 'unknown', sequence: 1 })
  expect(copy).not.toHaveBeenCalled()
  expect(await outcomeOf(leader.propose(new Uint8Array(MIB + 1)))).toBe('RAFT_TOO_LARGE')
  await cluster.settled(filling)
  await cluster.settled(leader.propose(COMMAND))
  expect(copy).toHaveBeenCalledOnce()
})

test('a full node still reports a closed session and an aborted call for a large command', async () => {
  await begin(1)
  const { leader } = cluster
  const [closed, open] = await cluster.settled(Promise.all([leader.openSession(), leader.openSession()]))
  await cluster.settled(closed.close())
  const filling = leader.proposeMany(Array(FULL_COUNT).fill(COMMAND))
  expect(await outcomeOf(closed.propose(COMMAND))).toBe('RAFT_SESSION_EXPIRED')
  expect(await outcomeOf(open.propose(COMMAND, { signal: AbortSignal.abort() }))).toBe('RAFT_ABORTED')
  await cluster.settled(filling)
})
