// Two clients with one session id: neither gets the other's result, and a client's own retries raise no alarm.
import { MemoryLogStore, type Session } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { BatchingSession } from '../../../../src/node/sessions/session.js'
import { MAX_ANSWERS } from '../../../../src/node/replicated/session-table.js'
import { Adder, bytes, errorOf, type TestNode } from '../../../support/test-cluster.js'
import { SessionCluster } from './session-cluster.js'

const PATIENT = { timeoutMs: 20_000 }
const COLLISION = {
  code: 'RAFT_SESSION_EXPIRED',
  outcome: 'rejected',
  message: expect.stringMatching(/another client .*: give each client its own id/),
}

const compacting = () => ({ logStore: new MemoryLogStore(), snapshot: { trailingEntries: 0 } })

let cluster: SessionCluster
/** The node of `late`, which is a follower. */
let lateNode: TestNode
/** The client that uses a sequence first, on the other follower. */
let early: Session<Uint8Array, number>
let late: Session<Uint8Array, number>

beforeEach(async () => {
  cluster = await new SessionCluster({ perNode: { a: compacting(), b: compacting(), c: compacting() } }).start()
  lateNode = cluster.followers[0]!
  late = await cluster.open(lateNode, { id: 'payments' })
  early = await cluster.open(cluster.followers[1]!, { id: 'payments' })
})
afterEach(() => cluster.stop())

const settled = <T>(call: Promise<T>): Promise<T> => cluster.settled(call, PATIENT.timeoutMs)

function loseNextForward(): void {
  let count = 0
  cluster.network.isLost = ({ message }) => message.type === 'proposeRequest' && count++ === 0
}

/** Makes calls on `late`, and aborts them once they have been sent. */
async function abandon(count: number): Promise<void> {
  const abort = new AbortController()
  const calls = Array.from({ length: count }, () => errorOf(late.propose(bytes(10), { signal: abort.signal })))
  await cluster.clock.run(2)
  abort.abort()
  for (const { outcome } of await Promise.all(calls)) expect(outcome).toBe('unknown')
}

describe('a sequence that another client has used', () => {
  it('a call whose sequence another client has used is rejected, and offers no sequence for a retry', async () => {
    await settled(early.propose(bytes(1)))
    const error = await errorOf(settled(late.propose(bytes(10))))
    expect(error).toMatchObject(COLLISION)
    expect(error).not.toHaveProperty('sequence')
    await cluster.expectTotal(1)
  })

  it('only one of two simultaneous calls with the same sequence resolves', async () => {
    const calls = await settled(Promise.allSettled([early.propose(bytes(1)), late.propose(bytes(10))]))
    expect(calls).toMatchObject([{ value: { result: 1 } }, { reason: COLLISION }])
    await cluster.expectTotal(1)
  })

  it('each pipelined call is rejected or resolved by its own sequence', async () => {
    await settled(early.propose(bytes(1)))
    const calls = await settled(Promise.allSettled([late.propose(bytes(10)), late.propose(bytes(20))]))
    expect(calls).toMatchObject([{ reason: COLLISION }, { value: { result: 21 } }])
  })

  it("a proposeMany that collides in part has the outcome 'unknown', and offers no sequence for a retry", async () => {
    await settled(early.propose(bytes(1)))
    const error = await errorOf(settled(late.proposeMany([bytes(10), bytes(20)])))
    expect(error).toMatchObject({ ...COLLISION, outcome: 'unknown' })
    expect(error).not.toHaveProperty('sequence')
    await cluster.expectTotal(21)
  })

  it('all calls of a batch are rejected if its entry collides', async () => {
    await settled(early.propose(bytes(1)))
    const batching = late as BatchingSession<Uint8Array, number>
    const calls = [10, 20].map((value) => batching.proposeBatched(bytes(value), {}))
    expect(await settled(Promise.allSettled(calls))).toMatchObject([{ reason: COLLISION }, { reason: COLLISION }])
    await cluster.expectTotal(1)
  })

  it('a client that has fallen behind the acknowledgements is advised to use its own id', async () => {
    for (const value of [1, 2]) await settled(early.propose(bytes(value)))
    expect(await errorOf(settled(late.propose(bytes(10))))).toMatchObject({
      ...COLLISION,
      message: expect.stringMatching(/was acknowledged.* give each client its own id/),
    })
  })
})

describe('after a collision', () => {
  beforeEach(async () => {
    await settled(early.propose(bytes(1)))
    await errorOf(settled(late.propose(bytes(10))))
  })

  it('a session that has collided numbers no further calls, and the other client continues', async () => {
    expect(await errorOf(settled(late.propose(bytes(10))))).toMatchObject(COLLISION)
    expect(await settled(early.propose(bytes(2)))).toMatchObject({ result: 3 })
  })

  it("a session that has collided accepts an explicit sequence, and doesn't release the other client's result", async () => {
    expect(await settled(late.propose(bytes(20), { sequence: 2 }))).toMatchObject({ result: 21 })
    expect(await settled(early.propose(bytes(1), { sequence: 1 }))).toMatchObject({ result: 1 })
  })

  it.each([{ id: 'payments-2' }, {}])('a client that has collided continues after openSession(%j)', async (options) => {
    const own = await cluster.open(lateNode, options)
    expect(await settled(own.propose(bytes(10)))).toMatchObject({ result: 11 })
  })
})

describe('a collision during a retry', () => {
  it('a resent call rejects an answer that its node had applied before the call', async () => {
    await settled(early.propose(bytes(1)))
    await cluster.expectTotal(1)
    loseNextForward()
    expect(await errorOf(settled(late.propose(bytes(10), PATIENT)))).toMatchObject(COLLISION)
  })

  it('a resent call rejects an answer from a later term than that of its lost attempt', async () => {
    const { leader } = cluster
    cluster.network.isolate(leader.id)
    const calls = [early.propose(bytes(1), PATIENT), late.propose(bytes(10), PATIENT)]
    const outcomes = await settled(Promise.allSettled(calls))
    expect(outcomes.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: COLLISION }])
  })

  it("a retry with the sequence of a timeout's error rejects an answer that precedes the first call", async () => {
    await settled(early.propose(bytes(1)))
    await cluster.expectTotal(1)
    loseNextForward()
    expect(await errorOf(settled(late.propose(bytes(10), { timeoutMs: 20 })))).toMatchObject({ sequence: 1 })
    expect(await errorOf(settled(late.propose(bytes(10), { sequence: 1 })))).toMatchObject(COLLISION)
  })

  it.each([
    [MAX_ANSWERS - 1, 'rejected'],
    [MAX_ANSWERS, 'fulfilled'],
  ])('a retry that collides after %i later abandoned calls is %s', async (count, status) => {
    await settled(early.propose(bytes(1)))
    await cluster.expectTotal(1)
    cluster.network.isLost = ({ message }) => message.type === 'proposeRequest'
    await abandon(1)
    // One proposal holds at most 256 calls, and only those have an unknown outcome.
    for (let left = count; left > 0; left -= 256) await abandon(Math.min(left, 256))
    cluster.network.heal()
    const [retry] = await settled(Promise.allSettled([late.propose(bytes(10), { sequence: 1, ...PATIENT })]))
    expect(retry.status).toBe(status)
  })
})

describe('a sequence that another client uses while the call is in doubt', () => {
  async function timeOut(commands: Uint8Array[]): Promise<void> {
    loseNextForward()
    expect(await errorOf(settled(late.proposeMany(commands, { timeoutMs: 20 })))).toMatchObject({ sequence: 1 })
  }

  it('a resent call rejects the answer to another command from the term of its lost attempt', async () => {
    loseNextForward()
    const call = errorOf(late.propose(bytes(10), PATIENT))
    await cluster.clock.run(2)
    await settled(early.propose(bytes(1)))
    expect(await settled(call)).toMatchObject(COLLISION)
    await cluster.expectTotal(1)
  })

  it("a retry with the sequence of a timeout's error rejects the answer to another command", async () => {
    await timeOut([bytes(10)])
    await settled(early.propose(bytes(1)))
    const error = await errorOf(settled(late.propose(bytes(10), { sequence: 1 })))
    expect(error).toMatchObject({ ...COLLISION, outcome: 'unknown' })
    expect(error).not.toHaveProperty('sequence')
    await cluster.expectTotal(1)
  })

  it('each command of a retried proposeMany is compared with its own answer', async () => {
    await timeOut([bytes(10), bytes(20)])
    await settled(early.proposeMany([bytes(10), bytes(2)]))
    const retry = late.proposeMany([bytes(10), bytes(20)], { sequence: 1 })
    expect(await errorOf(settled(retry))).toMatchObject({ ...COLLISION, outcome: 'unknown' })
  })

  it('a snapshot that the node takes meanwhile hides no collision', async () => {
    await timeOut([bytes(10)])
    await settled(lateNode.takeSnapshot())
    await settled(early.propose(bytes(1)))
    expect(await errorOf(settled(late.propose(bytes(10), { sequence: 1 })))).toMatchObject({ code: COLLISION.code })
  })

  it('a retry with a changed command raises no alarm, nor does a later one with the original', async () => {
    await timeOut([bytes(10)])
    const changed = await settled(late.propose(bytes(11), { sequence: 1 }))
    expect(await settled(late.propose(bytes(10), { sequence: 1 }))).toEqual(changed)
  })

  it('a sequence that the caller chose gets the earlier result, whatever its command', async () => {
    loseNextForward()
    await errorOf(settled(late.propose(bytes(10), { sequence: 1, timeoutMs: 20 })))
    const first = await settled(early.propose(bytes(1), { sequence: 1 }))
    expect(await settled(late.propose(bytes(10), { sequence: 1 }))).toEqual(first)
  })

  it("a retry through another node raises no alarm if beforePropose adds each node's own value", async () => {
    await cluster.stop()
    const stamping = (stamp: number) => ({
      stateMachine: Object.assign(new Adder(), { beforePropose: ([value]: Uint8Array) => bytes(value! + stamp) }),
    })
    cluster = await new SessionCluster({ perNode: { a: stamping(1), b: stamping(2), c: stamping(3) } }).start()
    late = await cluster.open(cluster.followers[0]!, { id: 'payments' })
    await timeOut([bytes(10)])
    const resumed = await cluster.open(cluster.followers[1]!, { id: 'payments' })
    const elsewhere = await settled(resumed.propose(bytes(10), { sequence: 1 }))
    expect(await settled(late.propose(bytes(10), { sequence: 1 }))).toEqual(elsewhere)
  })
})

describe('a call whose entry a snapshot has replaced', () => {
  /** Makes `late`'s node learn the index of its call, but catch up from a snapshot. */
  async function catchUpBySnapshot(propose: () => Promise<unknown>[]): Promise<PromiseSettledResult<unknown>[]> {
    cluster.network.isLost = ({ to, message }) => to === lateNode.id && message.type !== 'proposeResponse'
    const calls = Promise.allSettled(propose())
    // The leader keeps its log for a follower until that has been silent for a while.
    await cluster.clock.run(2_000)
    await settled(cluster.leader.takeSnapshot())
    cluster.network.heal()
    const outcomes = await settled(calls)
    expect(cluster.network.sent.map(({ message }) => message.type)).toContain('installSnapshot')
    return outcomes
  }

  it('a call that is resent after a snapshot gets the answer of its own entry', async () => {
    const calls = await catchUpBySnapshot(() => [late.propose(bytes(10), PATIENT)])
    expect(calls).toMatchObject([{ value: { result: 10 } }])
  })

  it('a call that is resent after a snapshot rejects the answer of another entry', async () => {
    const calls = await catchUpBySnapshot(() => [early.propose(bytes(1)), late.propose(bytes(10), PATIENT)])
    expect(calls).toMatchObject([{ value: { result: 1 } }, { reason: COLLISION }])
  })
})

describe("a client's own retry", () => {
  it('a call that is resent to a new leader gets the answer of its attempt in the previous term', async () => {
    const { leader } = cluster
    const { currentTerm } = leader.status()
    cluster.network.isLost = ({ message }) => message.type === 'proposeResponse'
    const call = late.proposeMany([bytes(1), bytes(2)], PATIENT)
    await cluster.runUntil(() => cluster.machine(lateNode.id).total === 3)
    cluster.network.isolate(leader.id)
    expect(await settled(call)).toMatchObject([
      { result: 1, term: currentTerm },
      { result: 3, term: currentTerm },
    ])
  })

  it('a retry gets the answer of a retry through another node, in a later term', async () => {
    loseNextForward()
    expect(await errorOf(settled(late.propose(bytes(10), { timeoutMs: 20 })))).toMatchObject({ sequence: 1 })
    await settled(cluster.leader.transferLeadership(lateNode.id))
    const elsewhere = await settled(early.propose(bytes(10), { sequence: 1, ...PATIENT }))
    expect(await settled(late.propose(bytes(10), { sequence: 1 }))).toEqual(elsewhere)
    expect(await settled(late.propose(bytes(1)))).toMatchObject({ result: 11 })
  })
})
