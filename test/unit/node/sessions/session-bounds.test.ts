// Sessions at their limits: invalid sequence numbers, too many responses, slow disks, full queues and failing codecs.
import { afterEach, describe, expect, it } from 'vitest'
import { bytes, errorOf } from '../../../support/test-cluster.js'
import { createSingleVoter } from '../single-voter.js'
import { SessionCluster } from './session-cluster.js'

let cluster: SessionCluster
afterEach(async () => cluster?.stop())

async function started(): Promise<void> {
  cluster = await new SessionCluster().start()
}

const open: SessionCluster['open'] = (node, options) => cluster.open(node, options)
const expectTotal = (total: number): Promise<void> => cluster.expectTotal(total)

describe('session limits', () => {
  it('a session rejects sequence numbers beyond MAX_SAFE_INTEGER before they reach the log', async () => {
    await started()
    const session = await open(cluster.followers[0]!)
    const last = Number.MAX_SAFE_INTEGER
    const many = session.proposeMany([bytes(1), bytes(1)], { sequence: last })
    expect(await errorOf(many)).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    await cluster.settled(session.propose(bytes(1), { sequence: last }))
    expect(await errorOf(session.propose(bytes(1)))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    await expectTotal(1)
  })

  it("session.proposeMany fails with outcome 'unknown' if any of its commands was applied", async () => {
    await started()
    const session = await open(cluster.leader, { id: 's' })
    const other = await open(cluster.leader, { id: 's' })
    await cluster.settled(session.propose(bytes(1), { sequence: 3 }))
    const list = other.proposeMany([bytes(1), bytes(1), bytes(1), bytes(1), bytes(1)], { sequence: 1 })
    expect(await errorOf(cluster.settled(list))).toMatchObject({ outcome: 'unknown' })
    await expectTotal(3)
  })

  it('a session retries automatically when its response cache is full, and rejects a batch that can never fit', async () => {
    const { node, clock } = createSingleVoter({
      codec: { encode: (value) => value, decode: (data) => data },
      resultCodec: { encode: () => new Uint8Array(20_000), decode: () => 1 },
    })
    await node.start()
    await clock.run(2_000)
    const opening = node.openSession()
    await clock.run(10)
    const session = await opening
    const proposed = Array.from({ length: 300 }, () => session.propose(bytes(1)))
    await clock.run(3_000)
    expect(await Promise.all(proposed)).toHaveLength(300)
    const list = Array.from({ length: 1_025 }, () => bytes(1))
    expect(await errorOf(session.proposeMany(list))).toMatchObject({ code: 'RAFT_TOO_LARGE' })
    await node.stop()
  })

  it("H36: aborting a batch of session commands that a full response cache interrupted gives outcome 'unknown', as the batch may be partly applied", async () => {
    const { node, clock, stateMachine } = createSingleVoter({
      resultCodec: { encode: (total) => new Uint8Array(total === 1 ? 10 : 600 * 1024), decode: () => 1 },
    })
    await node.start()
    await clock.run(2_000)
    const opening = node.openSession()
    await clock.run(10)
    const session = await opening
    const abort = new AbortController()
    const one = session.propose(bytes(1))
    const two = session.propose(bytes(2))
    const failed = errorOf(session.proposeMany([bytes(10), bytes(100)], { signal: abort.signal }))
    // By then acknowledgements have freed space, and the batch is about to be resent.
    void two.then(() => abort.abort())
    await clock.run(10)
    await one
    const error = await failed
    expect(stateMachine.total).toBe(13)
    expect(error).toMatchObject({ code: 'RAFT_ABORTED', outcome: 'unknown', sequence: 3 })
    expect(error.message).not.toContain('not applied')
    await node.stop()
  })

  it('a session does not resend a command that is already in the log, however long the commit takes', async () => {
    await started()
    const { leader } = cluster
    const session = await open(leader)
    for (const { id } of cluster.followers) cluster.store(id).isHeld = true
    const proposed = session.propose(bytes(1), { timeoutMs: 60_000 })
    const before = leader.status().lastIndex
    await cluster.clock.run(3_000)
    expect(leader.status().lastIndex).toBe(before + 1)
    for (const { id } of cluster.followers) {
      cluster.store(id).isHeld = false
      cluster.store(id).release()
    }
    await cluster.settled(proposed)
    await expectTotal(1)
  })

  it("commands queued in a session count against the node's limits.uncommittedBytes", async () => {
    cluster = await new SessionCluster({
      options: { limits: { commandBytes: 1_000, uncommittedBytes: 10_000 } },
    }).start()
    const [follower] = cluster.followers
    const session = await open(follower!)
    cluster.network.isolate(follower!.id)
    await cluster.runUntil(() => follower!.leader === null)
    const calls = Array.from({ length: 30 }, () => errorOf(session.propose(new Uint8Array(900), { timeoutMs: 50 })))
    expect(follower!.status()).toMatchObject({ pendingProposals: expect.any(Number) })
    expect(follower!.status().uncommittedBytes).toBeLessThanOrEqual(10_000)
    await cluster.clock.run(60)
    const codes = (await Promise.all(calls)).map(({ code }) => code)
    expect(codes.filter((code) => code === 'RAFT_OVERLOADED').length).toBeGreaterThan(15)
    expect(session.lastSequence).toBeLessThan(12)
    expect(follower!.status()).toMatchObject({ uncommittedBytes: 0, pendingProposals: 0 })
    cluster.network.heal()
    await cluster.settled(session.propose(bytes(1), { timeoutMs: 20_000 }), 20_000)
  })

  it('a session reports a result that resultCodec cannot decode, and keeps the response for a retry', async () => {
    let isBroken = true
    const decode = (data: Uint8Array): number => {
      if (isBroken) throw new Error('boom')
      return data[0] ?? 0
    }
    const { node, clock } = createSingleVoter({ resultCodec: { encode: (value) => bytes(value), decode } })
    await node.start()
    await clock.run(2_000)
    const settled = async <T>(promise: Promise<T>): Promise<T> => {
      promise.catch(() => undefined)
      await clock.run(20)
      return promise
    }
    const session = await settled(node.openSession())
    const error = await errorOf(settled(session.propose(bytes(7))))
    expect(error).toMatchObject({ code: 'RAFT_INVALID_OPTION', outcome: 'unknown', sequence: 1 })
    isBroken = false
    await settled(session.propose(bytes(1)))
    expect(await settled(session.propose(bytes(7), { sequence: 1 }))).toMatchObject({ result: 7 })
    await node.stop()
    expect(await errorOf(session.propose(bytes(1), { timeoutMs: Number.POSITIVE_INFINITY }))).toMatchObject({
      code: 'RAFT_STOPPED',
      outcome: 'rejected',
    })
  })
})
