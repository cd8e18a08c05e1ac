// Tests session calls that are batched into one log entry: each keeps its own result, error, deadline and order.
import * as fc from 'fast-check'
import { decodeSessionEntry, jsonCodec } from 'helios-raft'
import { afterEach, describe, expect, it } from 'vitest'
import type { BatchingSession } from '../../../../src/node/sessions/session.js'
import { bytes, errorOf, type TestClusterOptions, type TestNode } from '../../../support/test-cluster.js'
import { SessionCluster } from './session-cluster.js'
import { bySize } from '../../../support/test-size.js'

let cluster: SessionCluster
let follower: TestNode
let session: BatchingSession<Uint8Array, number>
afterEach(async () => cluster?.stop())

async function openOnFollower(options: TestClusterOptions['options'] = {}): Promise<void> {
  cluster = await new SessionCluster({ options: { resultCodec: jsonCodec, ...options } }).start()
  follower = cluster.followers[0]!
  session = (await cluster.open(follower, { forgetAbandonedCalls: true })) as typeof session
}

const call = (value: number, options = {}) => session.proposeBatched(bytes(value), options)
const calls = (count: number) => Array.from({ length: count }, () => call(1))
const padded = (value: number, length: number) => session.proposeBatched(new Uint8Array(length).fill(value), {})
const applied = () => cluster.machine(cluster.leader.id).calls.map(({ value }) => value)

/** Returns how many commands each applied log entry had, in order. */
function batchSizes(): number[] {
  const indexes = cluster.machine(cluster.leader.id).calls.map(({ index }) => index)
  return [...new Set(indexes)].map((index) => indexes.filter((each) => each === index).length)
}

describe('a batch', () => {
  it('a session batches up to 256 calls from one event loop turn into a log entry, and each call gets its own result', async () => {
    await openOnFollower()
    const results = await cluster.settled(Promise.all(calls(600)))
    expect(results).toEqual(Array.from({ length: 600 }, (_, at) => at + 1))
    expect(batchSizes()).toEqual([256, 256, 88])
    await cluster.expectTotal(600)
  })

  it('a session batch with a single call is logged as a plain session command', async () => {
    await openOnFollower()
    expect(await cluster.settled(call(7))).toBe(7)
    const { data } = cluster.store(follower.id).entries.at(-1)!
    expect(data[0]).toBe(1)
    expect(decodeSessionEntry(data)).not.toHaveProperty('batch')
  })

  it('batched and unbatched calls of a session are applied in call order, and are forwarded in one message', async () => {
    await openOnFollower()
    const before = cluster.network.sent.length
    await cluster.settled(Promise.all([call(1), call(2), session.propose(bytes(3)), call(4), call(5)]))
    expect([applied(), batchSizes()]).toEqual([
      [1, 2, 3, 4, 5],
      [2, 1, 2],
    ])
    expect(cluster.network.sent.slice(before).filter(({ message }) => message.type === 'proposeRequest')).toHaveLength(
      1,
    )
  })

  it('a session puts concurrent callers into one batch even if they resume at different depths of the microtask queue', async () => {
    await openOnFollower()
    const caller = async (depth: number) => {
      for (let round = 0; round < 3; round++) {
        await call(1)
        for (let left = depth; left > 0; left--) await Promise.resolve()
      }
    }
    await cluster.settled(Promise.all([0, 10, 20].map(caller)))
    expect(batchSizes()).toEqual([3, 3, 3])
  })

  it('a session batch can fill commandBytes exactly, and only a command that exceeds the limit by itself is refused', async () => {
    await openOnFollower({ limits: { commandBytes: 1_000 } })
    const room = 1_000 - 27 - session.id.length
    const sizes = [400, room - 408, 400, room - 407, room + 1, room]
    const ends = await cluster.settled(Promise.allSettled(sizes.map((length, at) => padded(at + 1, length))))
    expect(ends.map((end) => (end.status === 'rejected' ? end.reason.code : 'ok'))).toEqual([
      'ok',
      'ok',
      'ok',
      'ok',
      'RAFT_TOO_LARGE',
      'ok',
    ])
    expect([applied(), batchSizes()]).toEqual([
      [1, 2, 3, 4, 6],
      [2, 1, 1, 1],
    ])
  })

  it("a session batch that exceeds the leader's lower size limit is split in order, and later batches are smaller", async () => {
    await openOnFollower()
    cluster.leader.reconfigure({ limits: { commandBytes: 4_000, snapshotChunkBytes: 4_000 } })
    const ends = await cluster.settled(
      Promise.allSettled([padded(1, 1_500), padded(2, 5_000), padded(3, 1_500), session.propose(bytes(4))]),
    )
    expect(ends).toMatchObject([
      { value: 1 },
      { reason: { code: 'RAFT_TOO_LARGE', outcome: 'rejected' } },
      { value: 4 },
      { value: { result: 8 } },
    ])
    await cluster.settled(Promise.all([5, 6, 7].map((value) => padded(value, 1_500))))
    expect([applied(), batchSizes()]).toEqual([
      [1, 3, 4, 5, 6, 7],
      [1, 1, 1, 2, 1],
    ])
  })

  it("a session adapts its batches to a leader's much lower size limit in few attempts, and returns to full batches under the next leader", {
    tags: 'slow',
  }, async () => {
    await openOnFollower()
    const { leader } = cluster
    leader.reconfigure({ limits: { commandBytes: 4_000, snapshotChunkBytes: 4_000 } })
    const burst = (count: number) => Promise.all(Array.from({ length: count }, () => padded(1, 300)))
    expect(await cluster.settled(burst(1_000))).toEqual(Array.from({ length: 1_000 }, (_, at) => at + 1))
    const requests = cluster.network.sent.filter(({ message }) => message.type === 'proposeRequest')
    expect(requests.length).toBeLessThan(150)
    await cluster.settled(leader.transferLeadership(cluster.followers.find((node) => node !== follower)!.id))
    await cluster.settled(call(1))
    await cluster.settled(burst(100))
    expect(batchSizes().at(-1)).toBe(100)
  })

  it("a session doesn't batch calls if its resultCodec can't encode a list", async () => {
    await openOnFollower({ resultCodec: { encode: (total) => bytes(total), decode: (data) => data[0]! } })
    expect(await cluster.settled(Promise.all(calls(3)))).toEqual([1, 2, 3])
    expect(batchSizes()).toEqual([1, 1, 1])
  })

  it("each batched call counts toward a session's limit of waiting calls, and stops counting when it is aborted", {
    tags: 'slow',
  }, async () => {
    await openOnFollower()
    const controller = new AbortController()
    const waiting = Array.from({ length: 65_536 }, () => call(1, { signal: controller.signal }))
    expect(() => call(1)).toThrow(/65536 calls wait in this session already/)
    const ended = Promise.allSettled(waiting)
    const { stackTraceLimit } = Error
    Error.stackTraceLimit = 0
    controller.abort()
    Error.stackTraceLimit = stackTraceLimit
    await ended
    expect(follower.status().uncommittedBytes).toBe(0)
    expect(await cluster.settled(call(2))).toBe(2)
  })

  it('applying a session batch yields to the event loop between slow commands, but no read sees a partly applied batch', async () => {
    await openOnFollower()
    const machine = cluster.machine(follower.id)
    const seen: number[] = []
    const reads: Promise<{ value: number }>[] = []
    machine.onApply = () => {
      cluster.clock.schedule(cluster.clock.now(), () => {
        seen.push(machine.total)
        reads.push(follower.read(() => machine.total, { consistency: 'local' }))
      })
      cluster.clock.jump(10)
    }
    expect(await cluster.settled(Promise.all(calls(3)))).toEqual([1, 2, 3])
    await cluster.clock.run(1)
    expect(seen).toEqual([1, 2, 3])
    expect(await cluster.settled(Promise.all(reads))).toMatchObject([{ value: 3 }, { value: 3 }, { value: 3 }])
  })

  it('a node that stops in the middle of a session batch applies none of the remaining commands (H109)', async () => {
    await openOnFollower()
    const machine = cluster.machine(follower.id)
    machine.onApply = () => cluster.clock.jump(10)
    const ended = Promise.allSettled(calls(200))
    await cluster.runUntil(() => machine.total > 0)
    await cluster.settled(follower.stop({ transferMs: 0 }))
    const totalAtStop = machine.total
    await cluster.settled(ended)
    await cluster.clock.run(3_000)
    expect(totalAtStop).toBeLessThan(200)
    expect(machine.total).toBe(totalAtStop)
  })

  it("each command of a session batch waits for the previous command's asynchronous apply", async () => {
    await openOnFollower()
    cluster.machine(follower.id).onApply = async () => {}
    expect(await cluster.settled(Promise.all([call(1), call(2), call(3)]))).toEqual([1, 3, 6])
  })

  it('each call in a session batch counts as one entry toward everyEntries and trailingEntries', async () => {
    await openOnFollower({ snapshot: { everyEntries: 50, trailingEntries: 25 } })
    const sendBatch = () => cluster.settled(Promise.all(calls(10)))
    for (let count = 0; count < 4; count++) await sendBatch()
    expect(follower.status().snapshotIndex).toBe(0)
    await sendBatch()
    await cluster.clock.run(200)
    const { snapshotIndex, firstIndex, lastIndex } = follower.status()
    expect([snapshotIndex, firstIndex]).toEqual([lastIndex, lastIndex - 2])
  })
})

describe('a call of a batch that ends early', () => {
  it('a batched call that times out before any leader has seen the batch is rejected, and the other calls are sent without it', async () => {
    await openOnFollower()
    cluster.network.isolate(follower.id)
    await cluster.runUntil(() => follower.leader === null)
    const first = call(1)
    const short = errorOf(call(2, { timeoutMs: 20 }))
    const last = call(3)
    expect(await cluster.settled(short)).toMatchObject({ code: 'RAFT_NO_LEADER', outcome: 'rejected' })
    cluster.network.heal()
    expect(await cluster.settled(Promise.all([first, last]))).toEqual([1, 4])
  })

  it('a batched call that times out after the batch was sent has an unknown outcome, and the other calls still get their results', async () => {
    await openOnFollower()
    cluster.network.isLost = ({ message }) => message.type === 'proposeResponse'
    const short = errorOf(call(1, { timeoutMs: 20 }))
    const second = call(2)
    const third = call(3)
    expect(await cluster.settled(short)).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown' })
    cluster.network.heal()
    expect(await cluster.settled(Promise.all([second, third]))).toEqual([3, 6])
    await cluster.expectTotal(6)
  })

  it('a batched session call fails with RAFT_STOPPED when the node stops', async () => {
    await openOnFollower()
    cluster.network.isolate(follower.id)
    const errors = Promise.all(calls(2).map(errorOf))
    await cluster.settled(follower.stop())
    expect(await errors).toMatchObject([{ code: 'RAFT_STOPPED' }, { code: 'RAFT_STOPPED' }])
  })

  it("under random faults, no batched session command runs twice or out of order, and one reported as 'rejected' never runs", async () => {
    const seen = new Set<string>()
    await fc.assert(
      fc.property(fc.array(ROUND, { minLength: 10, maxLength: 16 }), async (rounds) => {
        await openOnFollower()
        const ends = await play(rounds)
        const values = applied()
        expect(values).toEqual([...new Set(values)].sort((a, b) => a - b))
        for (const { value, end, result } of ends) {
          const at = values.indexOf(value)
          if (end === 'answered') expect(result).toBe(values.slice(0, at + 1).reduce((sum, each) => sum + each, 0))
          if (end === 'rejected') expect(at).toBe(-1)
          seen.add(`${end}, ${at === -1 ? 'never ran' : 'ran'}`)
        }
        await cluster.stop()
      }),
      { numRuns: bySize({ quick: 3, full: 15 }) },
    )
    expect([...seen].sort()).toEqual(['answered, ran', 'rejected, never ran', 'unknown, never ran', 'unknown, ran'])
  })
})

const FAULTS = {
  none: () => cluster.network.heal(),
  lostRequests: () => (cluster.network.isLost = ({ message }) => message.type === 'proposeRequest'),
  lostAnswers: () => (cluster.network.isLost = ({ message }) => message.type === 'proposeResponse'),
  leaderCutOff: () => cluster.network.isolate(follower.leader?.id ?? follower.id),
  lateCopies: () => {
    for (const { from, to, message } of [...cluster.network.sent]) {
      if (message.type === 'proposeRequest') cluster.network.inject(from, to, message)
    }
  },
}

const ROUND = fc.record({
  fault: fc.constantFrom(...(Object.keys(FAULTS) as (keyof typeof FAULTS)[])),
  calls: fc.array(
    fc.record({ timeoutMs: fc.constantFrom(20, 200, 2_000), isAlone: fc.nat(4).map((roll) => roll === 0) }),
    { maxLength: 8 },
  ),
  lastsMs: fc.constantFrom(5, 50, 700),
})

/** Proposes 1, 2, 3 and so on, and ends with a successful call on a healed network. */
async function play(rounds: readonly (typeof ROUND extends fc.Arbitrary<infer Round> ? Round : never)[]) {
  const ends: Promise<{ value: number; end: string; result?: number }>[] = []
  const propose = (timeoutMs: number, isAlone: boolean): void => {
    const value = ends.length + 1
    const proposed = isAlone
      ? session.propose(bytes(value), { timeoutMs }).then(({ result }) => result)
      : call(value, { timeoutMs })
    ends.push(
      proposed.then(
        (result) => ({ value, end: 'answered', result }),
        ({ outcome }) => ({ value, end: outcome }),
      ),
    )
  }
  for (const round of rounds) {
    FAULTS[round.fault]()
    for (const { timeoutMs, isAlone } of round.calls) propose(timeoutMs, isAlone)
    await cluster.clock.run(round.lastsMs)
  }
  cluster.network.heal()
  await cluster.clock.run(1_000)
  propose(10_000, false)
  return cluster.settled(Promise.all(ends))
}
