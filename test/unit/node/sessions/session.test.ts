// Client sessions (§8) on real nodes, with a network and clock that the test controls.
import { bytesCodec, type Codec } from 'helios-raft'
import { afterEach, describe, expect, it } from 'vitest'
import { Adder, bytes, errorOf } from '../../../support/test-cluster.js'
import { createSingleVoter } from '../single-voter.js'
import { SessionCluster } from './session-cluster.js'
import { SingleNodeServer } from '../single-node-server.js'

let cluster: SessionCluster
afterEach(async () => cluster?.stop())

async function started(): Promise<void> {
  cluster = await new SessionCluster().start()
}

const open: SessionCluster['open'] = (node, options) => cluster.open(node, options)
const expectTotal = (total: number): Promise<void> => cluster.expectTotal(total)

describe('session.propose', () => {
  it('a session numbers its commands from 1 and resolves each one, on the leader or a follower', async () => {
    await started()
    for (const node of [cluster.leader, cluster.followers[0]!]) {
      const session = await open(node)
      expect(session.lastSequence).toBe(0)
      const before = cluster.leader.status().commitIndex
      const proposed = await cluster.settled(Promise.all([1, 2, 3].map((value) => session.propose(bytes(value)))))
      expect(proposed.map(({ index }) => index)).toEqual([before + 1, before + 2, before + 3])
      expect(session.lastSequence).toBe(3)
      expect(await cluster.settled(session.proposeMany([bytes(4), bytes(5)]))).toHaveLength(2)
      expect(session.lastSequence).toBe(5)
    }
    await expectTotal(30)
  })

  it('a session on a follower forwards the commands of one event loop turn in one message, and each gets its own result', async () => {
    await started()
    const [follower] = cluster.followers
    const session = await open(follower!)
    let requests = 0
    cluster.network.isLost = ({ message }) => {
      if (message.type === 'proposeRequest') requests += 1
      return false
    }
    const proposed = await cluster.settled(Promise.all([1, 2, 3].map((value) => session.propose(bytes(value)))))
    expect(proposed.map(({ result }) => result)).toEqual([1, 3, 6])
    expect(requests).toBe(1)
  })

  it('a session command that repeats a sequence number returns the original response and is not applied again', async () => {
    await started()
    const session = await open(cluster.leader)
    const first = await cluster.settled(session.propose(bytes(7)))
    expect(await cluster.settled(session.propose(bytes(7), { sequence: 1 }))).toEqual(first)
    await expectTotal(7)
  })

  it('a session retries automatically while there is no leader, and the command is applied once', async () => {
    await started()
    const [follower] = cluster.followers
    const session = await open(follower!)
    cluster.network.isolate(cluster.leader.id)
    const proposed = session.propose(bytes(5), { timeoutMs: 20_000 })
    await cluster.clock.run(400)
    cluster.network.heal()
    await cluster.settled(proposed, 20_000)
    await expectTotal(5)
  })

  it('a session on a follower resends a command that was lost on the way to the leader, without waiting for a new term', async () => {
    await started()
    const [follower] = cluster.followers
    const session = await open(follower!)
    const { currentTerm } = follower!.status()
    let lost = 0
    cluster.network.isLost = ({ message }) => message.type === 'proposeRequest' && lost++ === 0
    await cluster.settled(session.propose(bytes(5)))
    expect(lost).toBeGreaterThan(1)
    await expectTotal(5)
    expect(follower!.status().currentTerm).toBe(currentTerm)
  })

  it('a command that is resent after a lost response is applied only once', async () => {
    await started()
    const [follower] = cluster.followers
    const session = await open(follower!)
    let refused = 0
    cluster.network.isLost = ({ message }) => message.type === 'proposeResponse' && refused++ < 1
    const { index } = await cluster.settled(session.propose(bytes(5)))
    await expectTotal(5)
    expect(cluster.leader.status().lastIndex).toBeGreaterThan(index)
  })

  // Hazard: H114
  it("a session call that times out has outcome 'unknown' and gives the sequence number to retry with", async () => {
    await started()
    const { leader } = cluster
    const session = await open(leader)
    cluster.network.isolate(leader.id)
    const failed = errorOf(session.propose(bytes(5), { timeoutMs: 50 }))
    await cluster.clock.run(60)
    const error = await failed
    expect(error).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown', retryable: false, sequence: 1 })
    expect(error.message).toMatch(/may or may not be applied; to learn its outcome, propose it again with sequence 1$/)
    cluster.network.heal()
    const { sequence } = error as unknown as { sequence: number }
    const { result } = await cluster.settled(session.propose(bytes(5), { sequence, timeoutMs: 20_000 }), 20_000)
    expect(result).toBe(5)
    await expectTotal(5)
  })

  it("the error for a session command that is too large doesn't advise a retry", async () => {
    await started()
    const session = await open(cluster.leader)
    const error = await cluster.settled(errorOf(session.propose(new Uint8Array(2 ** 21), { sequence: 1 })))
    expect(error.code).toBe('RAFT_TOO_LARGE')
    expect(error.message).not.toContain('propose it again')
  })

  it("a session command that times out before it is sent, for lack of a leader, fails as 'rejected' and retryable", async () => {
    await started()
    const [follower] = cluster.followers
    const session = await open(follower!)
    cluster.network.isolate(follower!.id)
    await cluster.runUntil(() => follower!.leader === null)
    const failed = errorOf(session.propose(bytes(5), { timeoutMs: 50 }))
    await cluster.clock.run(60)
    expect(await failed).toMatchObject({ code: 'RAFT_NO_LEADER', outcome: 'rejected', retryable: true })
  })

  it('a session command that is aborted or times out while queued is left out of the batch that is sent later', async () => {
    await started()
    const [follower] = cluster.followers
    const session = await open(follower!)
    cluster.network.isolate(follower!.id)
    await cluster.runUntil(() => follower!.leader === null)
    // The first command is sent alone. The others are batched once it has settled.
    const head = new AbortController()
    const abort = new AbortController()
    const gone = errorOf(session.propose(bytes(40), { signal: head.signal }))
    const first = session.propose(bytes(1), { timeoutMs: 60_000 })
    const rejected = errorOf(session.propose(bytes(10), { timeoutMs: 50 }))
    const aborted = errorOf(session.propose(bytes(20), { timeoutMs: 60_000, signal: abort.signal }))
    const last = session.propose(bytes(2), { timeoutMs: 60_000 })
    head.abort()
    await cluster.clock.run(5)
    abort.abort()
    await cluster.clock.run(60)
    expect(await gone).toMatchObject({ code: 'RAFT_ABORTED', outcome: 'rejected' })
    expect(await aborted).toMatchObject({ code: 'RAFT_ABORTED', outcome: 'rejected' })
    expect(await rejected).toMatchObject({ code: 'RAFT_NO_LEADER', outcome: 'rejected' })
    cluster.network.heal()
    await cluster.settled(Promise.all([first, last]), 60_000)
    await expectTotal(3)
  })

  it("if a session command's first attempt had outcome 'unknown', a retry that fails before it is sent also reports 'unknown', not 'rejected'", async () => {
    await started()
    const [follower] = cluster.followers
    const session = await open(follower!)
    // The forward is delivered, but no response reaches the follower.
    cluster.network.isLost = ({ to }) => to === follower!.id
    const first = errorOf(session.propose(bytes(5), { timeoutMs: 50 }))
    await cluster.clock.run(60)
    expect(await first).toMatchObject({ outcome: 'unknown', sequence: 1 })
    await cluster.runUntil(() => follower!.leader === null)
    const second = errorOf(session.propose(bytes(5), { sequence: 1, timeoutMs: 50 }))
    await cluster.clock.run(60)
    expect(await second).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown', sequence: 1 })
    const signal = AbortSignal.abort()
    const third = errorOf(session.propose(bytes(5), { sequence: 1, signal }))
    expect(await third).toMatchObject({ code: 'RAFT_ABORTED', outcome: 'unknown', sequence: 1 })
    expect(await errorOf(session.propose(bytes(5), { signal }))).toMatchObject({ outcome: 'rejected' })
    cluster.network.isLost = () => false
    await cluster.settled(session.propose(bytes(5), { sequence: 1, timeoutMs: 20_000 }), 20_000)
    await expectTotal(5)
  })

  // Hazard: H73
  it('a session keeps the response of a command with an unknown outcome, even after later commands complete', async () => {
    await started()
    const { leader } = cluster
    const session = await open(leader)
    cluster.network.isolate(leader.id)
    const failed = errorOf(session.propose(bytes(5), { timeoutMs: 20 }))
    await cluster.clock.run(40)
    expect(await failed).toMatchObject({ outcome: 'unknown', sequence: 1 })
    cluster.network.heal()
    for (let count = 0; count < 3; count++) await cluster.settled(session.propose(bytes(1)))
    const { result } = await cluster.settled(session.propose(bytes(5), { sequence: 1 }))
    expect(result).toBe(5)
    await expectTotal(8)
  })

  it('a later session command never overtakes one that is being retried', async () => {
    await started()
    const [follower] = cluster.followers
    const session = await open(follower!)
    cluster.network.isolate(cluster.leader.id)
    const proposed = Array.from({ length: 20 }, (_, at) => session.propose(bytes(at + 1), { timeoutMs: 60_000 }))
    await cluster.clock.run(300)
    cluster.network.heal()
    await cluster.settled(Promise.all(proposed), 60_000)
    const machine = cluster.machine(follower!.id)
    expect(machine.calls.map(({ value }) => value)).toEqual(Array.from({ length: 20 }, (_, at) => at + 1))
  })

  it('a session command is rejected and not applied if a higher sequence number already ran', async () => {
    await started()
    const session = await open(cluster.leader, { id: 's' })
    const other = await open(cluster.leader, { id: 's' })
    await cluster.settled(session.propose(bytes(1), { sequence: 9 }))
    const error = await errorOf(cluster.settled(other.propose(bytes(2), { sequence: 4 })))
    expect(error).toMatchObject({ code: 'RAFT_SESSION_EXPIRED', outcome: 'rejected' })
    await expectTotal(1)
  })

  it('a pending session call fails with RAFT_ABORTED on abort and RAFT_STOPPED on stop()', async () => {
    await started()
    const { leader } = cluster
    const session = await open(leader)
    cluster.network.isolate(leader.id)
    const abort = new AbortController()
    const aborted = errorOf(session.propose(bytes(1), { signal: abort.signal }))
    const stopped = errorOf(session.propose(bytes(2), { timeoutMs: Number.POSITIVE_INFINITY }))
    await cluster.clock.run(5)
    abort.abort()
    expect(await aborted).toMatchObject({ code: 'RAFT_ABORTED', outcome: 'unknown', sequence: 1 })
    await leader.stop({ transferMs: 0 })
    expect(await stopped).toMatchObject({ code: 'RAFT_STOPPED' })
  })

  it('a session command with ifTerm is rejected in another term, without a retry', async () => {
    await started()
    const session = await open(cluster.leader)
    const error = await errorOf(cluster.settled(session.propose(bytes(1), { ifTerm: 99 })))
    expect(error).toMatchObject({ code: 'RAFT_LEADERSHIP_LOST', outcome: 'rejected', retryable: false })
    await cluster.settled(session.propose(bytes(2), { ifTerm: cluster.leader.status().currentTerm }))
    await expectTotal(2)
  })

  it('openSession, propose and acknowledge reject invalid arguments', async () => {
    await started()
    const session = await open(cluster.leader)
    for (const options of [{ sequence: 0 }, { sequence: 1.5 }, { ifTerm: -1 }, { sequense: 1 }]) {
      expect(await errorOf(session.propose(bytes(1), options as object))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    }
    for (const options of [{ id: '' }, { id: 'x'.repeat(129) }, { id: '\ud800' }, { ttlMs: 0 }, { ttlMs: Infinity }]) {
      expect(await errorOf(cluster.leader.openSession(options))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    }
    const error = await errorOf(cluster.leader.openSession({ forgetAbandonedCalls: 'yes' as never }))
    expect(error.message).toMatch(/forgetAbandonedCalls is .*yes.*: use true or false/)
    expect(() => session.acknowledge(1)).toThrow(/from 0 to the last one, 0/)
    await expectTotal(0)
  })
})

describe('openSession', () => {
  it('a session resumed on another node returns the cached response for an earlier command', async () => {
    await started()
    const session = await open(cluster.leader, { id: 'checkout-7' })
    const first = await cluster.settled(session.propose(bytes(7)))
    const resumed = await open(cluster.followers[0]!, { id: 'checkout-7' })
    expect(resumed.lastSequence).toBe(1)
    expect(await cluster.settled(resumed.propose(bytes(7), { sequence: 1 }))).toEqual(first)
    await cluster.settled(resumed.propose(bytes(1)))
    expect(resumed.lastSequence).toBe(2)
    await expectTotal(8)
  })

  it('a client that resumes a session does not release cached responses that only the previous client received', async () => {
    await started()
    const session = await open(cluster.leader, { id: 's' })
    const first = await cluster.settled(session.propose(bytes(7)))
    const resumed = await open(cluster.followers[0]!, { id: 's' })
    for (let count = 0; count < 3; count++) await cluster.settled(resumed.propose(bytes(1)))
    expect(await cluster.settled(session.propose(bytes(7), { sequence: 1 }))).toEqual(first)
    resumed.acknowledge(1)
    await cluster.settled(resumed.propose(bytes(1)))
    expect(await errorOf(cluster.settled(session.propose(bytes(7), { sequence: 1 })))).toMatchObject({
      code: 'RAFT_SESSION_EXPIRED',
      outcome: 'unknown',
    })
    await expectTotal(11)
  })

  it('openSession generates ids that are unique across nodes and calls', async () => {
    await started()
    const ids = new Set<string>()
    for (const node of cluster.nodes.values()) for (let at = 0; at < 2; at++) ids.add((await open(node)).id)
    expect(ids.size).toBe(6)
  })

  it('a session expires after its TTL, and openSession with the same id then starts a new one', async () => {
    await started()
    const session = await open(cluster.leader, { id: 's', ttlMs: 1_000 })
    await cluster.settled(session.propose(bytes(1)))
    await cluster.clock.run(1_500)
    expect(await errorOf(cluster.settled(session.propose(bytes(2))))).toMatchObject({
      code: 'RAFT_SESSION_EXPIRED',
      outcome: 'rejected',
    })
    const again = await open(cluster.leader, { id: 's', ttlMs: 1_000 })
    expect(again.lastSequence).toBe(0)
    expect(await errorOf(cluster.settled(session.propose(bytes(3))))).toMatchObject({ code: 'RAFT_SESSION_EXPIRED' })
    const old = { id: 's', openedAt: session.openedAt }
    expect(await errorOf(cluster.settled(cluster.leader.openSession(old)))).toMatchObject({
      code: 'RAFT_SESSION_EXPIRED',
    })
    const same = await open(cluster.leader, { id: 's', openedAt: again.openedAt })
    await cluster.settled(same.propose(bytes(4)))
    await expectTotal(5)
  })

  it('session.close() ends the session after its earlier commands complete', async () => {
    await started()
    const session = await open(cluster.leader, { id: 's' })
    const last = session.propose(bytes(1))
    await cluster.settled(session.close())
    await last
    expect(await errorOf(session.propose(bytes(2)))).toMatchObject({ code: 'RAFT_SESSION_EXPIRED' })
    expect((await open(cluster.leader, { id: 's' })).lastSequence).toBe(0)
  })
})

describe('cached session responses', () => {
  it('a client session frees each cached response once the client has received it, so thousands of commands do not fill the cache', {
    tags: 'slow',
  }, async () => {
    const { node, clock } = createSingleVoter()
    await node.start()
    await clock.run(2_000)
    const opening = node.openSession()
    await clock.run(10)
    const session = await opening
    const proposed = Array.from({ length: 3_000 }, () => session.propose(bytes(1)))
    await clock.run(1_000)
    expect((await Promise.all(proposed)).at(-1)).toMatchObject({ result: 3_000 })
    await node.stop()
  })

  it('cached session responses survive a snapshot and a restart from it (H51)', async () => {
    const server = await new SingleNodeServer({ snapshot: { everyEntries: 1_000, trailingEntries: 0 } }).start()
    const session = await server.settled(server.node.openSession({ id: 's' }))
    const first = await server.settled(session.propose(bytes(7)))
    await server.settled(server.node.takeSnapshot())
    await server.restart()
    const resumed = await server.settled(server.node.openSession({ id: 's' }))
    expect(resumed.lastSequence).toBe(1)
    expect(await server.settled(resumed.propose(bytes(7), { sequence: 1 }))).toEqual(first)
    expect(server.machine.values).toEqual([7])
    await server.node.stop()
  })

  it("a session command's result that resultCodec cannot encode is returned to the original caller, but a retry of the command gets an error", async () => {
    const given = new Date(0)
    const { node, session, settled } = await begin([given], { resultCodec: bytesCodec as unknown as Codec<number> })
    expect((await settled(session.propose(bytes(1)))).result).toStrictEqual(given)
    const error = await errorOf(settled(session.propose(bytes(1), { sequence: 1 })))
    expect(error).toMatchObject({ code: 'RAFT_INVALID_OPTION', outcome: 'unknown', sequence: 1 })
    expect(error.message).toMatch(/was applied at index \d+, but its result was not kept/)
    await node.stop()
  })
})

/** Opens a session on a node whose state machine returns `results` in order. */
async function begin(results: unknown[], options: { resultCodec?: Codec<number> | undefined }) {
  const stateMachine = Object.assign(new Adder(), { apply: () => results.shift() as number }) as Adder
  const { node, clock } = createSingleVoter({ stateMachine, ...options })
  await node.start()
  await clock.run(2_000)
  const settled = async <T>(promise: Promise<T>): Promise<T> => {
    promise.catch(() => undefined)
    await clock.run(20)
    return promise
  }
  return { node, settled, session: await settled(node.openSession()) }
}
