// `forgetAbandonedCalls`: a session acknowledges the calls whose outcome is unknown, and still runs nothing twice or out of order.
import * as fc from 'fast-check'
import type { Session } from 'helios-raft'
import { afterEach, describe, expect, it } from 'vitest'
import { MAX_ANSWERS } from '../../../../src/node/replicated/session-table.js'
import { bytes, errorOf, type Sent, type TestNode } from '../../../support/test-cluster.js'
import { SessionCluster } from './session-cluster.js'
import { bySize } from '../../../support/test-size.js'

const FORGETTING = { forgetAbandonedCalls: true }

let cluster: SessionCluster
let follower: TestNode
let session: Session<Uint8Array, number>
afterEach(async () => cluster?.stop())

async function openOnFollower(options: object): Promise<void> {
  cluster = await new SessionCluster().start()
  follower = cluster.followers[0]!
  session = await cluster.open(follower, options)
}

/** Proposes 5 and lets the call time out by dropping messages of type `lost`. */
async function abandon(lost: 'proposeRequest' | 'proposeResponse'): Promise<Error & Record<string, unknown>> {
  cluster.network.isLost = ({ message }) => message.type === lost
  const error = await errorOf(cluster.settled(session.propose(bytes(5), { timeoutMs: 20 })))
  expect(error).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown', sequence: 1 })
  cluster.network.heal()
  return error
}

/** Proposes 1 `count` times and returns the error codes of the calls that fail. */
async function refusalsOf(count: number): Promise<unknown[]> {
  const calls = Array.from({ length: count }, () => session.propose(bytes(1)))
  const ends = await cluster.settled(Promise.allSettled(calls))
  return ends.flatMap((end) => (end.status === 'rejected' ? [end.reason.code] : []))
}

function deliver({ from, to, message }: Sent): void {
  cluster.network.inject(from, to, message)
}

const lastForward = (): Sent => cluster.network.sent.findLast(({ message }) => message.type === 'proposeRequest')!
const applied = (): number[] => cluster.machine(cluster.leader.id).calls.map(({ value }) => value)

describe.each([
  { fate: 'ran', lost: 'proposeResponse', ran: 1 },
  { fate: 'never reached the log', lost: 'proposeRequest', ran: 0 },
] as const)('after an abandoned call that $fate', ({ lost, ran }) => {
  it('by default, a session keeps the outcome of an abandoned call, and rejects commands once 1,024 responses are cached', {
    tags: 'slow',
  }, async () => {
    await openOnFollower({})
    await abandon(lost)
    expect(await refusalsOf(MAX_ANSWERS - ran)).toEqual([])
    expect(await refusalsOf(1)).toEqual(['RAFT_OVERLOADED'])
    const again = cluster.settled(session.propose(bytes(5), { sequence: 1 })).catch((error: unknown) => error)
    expect(await again).toMatchObject(ran === 1 ? { result: 5 } : { outcome: 'rejected' })
  })

  it('with forgetAbandonedCalls, a client session accepts more than 1,024 further commands after the client gave up on a call', {
    tags: 'slow',
  }, async () => {
    await openOnFollower(FORGETTING)
    await abandon(lost)
    expect(await refusalsOf(MAX_ANSWERS + 1)).toEqual([])
    await cluster.expectTotal(5 * ran + MAX_ANSWERS + 1)
  })

  it('with forgetAbandonedCalls, the error of a session call that the client gave up on does not advise a retry, though an immediate retry works', async () => {
    await openOnFollower(FORGETTING)
    expect((await abandon(lost)).message).not.toContain('propose it again')
    expect(await cluster.settled(session.propose(bytes(5), { sequence: 1 }))).toMatchObject({ result: 5 })
    await cluster.expectTotal(5)
  })

  it("with forgetAbandonedCalls, retrying a session call that the client gave up on fails with outcome 'unknown' once a later command has run", async () => {
    await openOnFollower(FORGETTING)
    await abandon(lost)
    await cluster.settled(session.propose(bytes(1)))
    const error = await errorOf(cluster.settled(session.propose(bytes(5), { sequence: 1 })))
    expect(error).toMatchObject({ code: 'RAFT_SESSION_EXPIRED', outcome: 'unknown' })
    await cluster.expectTotal(5 * ran + 1)
  })
})

describe('a session with forgetAbandonedCalls', () => {
  it('a session command that the client gave up on still runs if its delayed message arrives before the next command', async () => {
    await openOnFollower(FORGETTING)
    await abandon('proposeRequest')
    deliver(lastForward())
    await cluster.settled(session.propose(bytes(1)))
    expect(applied()).toEqual([5, 1])
  })

  it("a session command that the client gave up on never runs if it reaches the log after the session's next command", async () => {
    await openOnFollower({ ...FORGETTING, id: 's' })
    // The leader itself would refuse a late forward, so the copy comes from another node.
    const elsewhere = await cluster.open(cluster.leader, { id: 's' })
    await abandon('proposeRequest')
    const { index } = await cluster.settled(session.propose(bytes(1)))
    expect(await errorOf(cluster.settled(elsewhere.propose(bytes(5))))).toMatchObject({ code: 'RAFT_SESSION_EXPIRED' })
    expect(cluster.leader.status().lastApplied).toBe(index + 1)
    expect(applied()).toEqual([1])
  })

  it('with forgetAbandonedCalls, session calls that were sent in the same batch as a timed-out call still get their results after responses are lost', {
    tags: 'slow',
  }, async () => {
    await openOnFollower(FORGETTING)
    cluster.network.isLost = ({ message }) => message.type === 'proposeResponse'
    const first = session.propose(bytes(1))
    const abandoned = errorOf(session.proposeMany([bytes(2), bytes(3)], { timeoutMs: 20 }))
    const last = session.propose(bytes(4))
    expect(await cluster.settled(abandoned)).toMatchObject({ outcome: 'unknown', sequence: 2 })
    // The response to the second attempt is lost too, so the third depends on what the table still has cached.
    const { lastIndex } = cluster.leader.status()
    await cluster.runUntil(() => cluster.leader.status().lastApplied === lastIndex + 2)
    cluster.network.heal()
    expect(await cluster.settled(Promise.all([first, last]))).toMatchObject([{ result: 1 }, { result: 10 }])
    expect(await refusalsOf(MAX_ANSWERS + 1)).toEqual([])
    await cluster.expectTotal(10 + MAX_ANSWERS + 1)
  })

  it("with forgetAbandonedCalls, a result that cannot be decoded does not stay in the session's response cache and block later commands", {
    tags: 'slow',
  }, async () => {
    let decoded = 0
    const decode = (): number => {
      if (decoded++ === 0) throw new Error('boom')
      return 0
    }
    cluster = await new SessionCluster({ options: { resultCodec: { encode: () => bytes(0), decode } } }).start()
    session = await cluster.open(cluster.leader, FORGETTING)
    expect(await refusalsOf(1)).toEqual(['RAFT_INVALID_OPTION'])
    expect(await refusalsOf(MAX_ANSWERS + 1)).toEqual([])
  })

  it('with forgetAbandonedCalls, a client session still accepts commands after 65,536 commands were each submitted twice and aborted', {
    tags: 'slow',
  }, async () => {
    await openOnFollower(FORGETTING)
    const commands = Array.from({ length: MAX_ANSWERS }, () => bytes(1))
    // The maximum number of sequence numbers that a session tracks, each tried twice.
    for (let sequence = 1; sequence <= 65_536; sequence += MAX_ANSWERS) {
      const abort = new AbortController()
      const calls = [1, 2].map(() => errorOf(session.proposeMany(commands, { sequence, signal: abort.signal })))
      abort.abort()
      await Promise.all(calls)
    }
    expect(await refusalsOf(1)).toEqual([])
  })

  it("with forgetAbandonedCalls and random faults, no session command runs twice or out of order, and a command reported as 'rejected' never runs", {
    tags: 'slow',
  }, async () => {
    const seen = new Set<string>()
    await fc.assert(
      fc.property(fc.array(ROUND, { minLength: 10, maxLength: 20 }), async (rounds) => {
        await openOnFollower(FORGETTING)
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
      { numRuns: bySize({ quick: 5, full: 25 }) },
    )
    expect([...seen].sort()).toEqual(['answered, ran', 'rejected, never ran', 'unknown, never ran', 'unknown, ran'])
  })
})

const FAULTS = {
  none: () => cluster.network.heal(),
  lostRequests: () => (cluster.network.isLost = ({ message }) => message.type === 'proposeRequest'),
  lostAnswers: () => (cluster.network.isLost = ({ message }) => message.type === 'proposeResponse'),
  leaderCutOff: () => cluster.network.isolate(follower.leader?.id ?? follower.id),
  lateCopies: () => cluster.network.sent.filter(({ message }) => message.type === 'proposeRequest').forEach(deliver),
}

const ROUND = fc.record({
  fault: fc.constantFrom(...(Object.keys(FAULTS) as (keyof typeof FAULTS)[])),
  /** One timeout for each call of the round. */
  timeoutsMs: fc.array(fc.constantFrom(20, 200, 2_000), { maxLength: 4 }),
  retries: fc.boolean(),
  lastsMs: fc.constantFrom(5, 50, 700),
})

type Round = typeof ROUND extends fc.Arbitrary<infer Value> ? Value : never

interface End {
  readonly value: number
  /** `answered`, or the outcome of the error. */
  readonly end: string
  readonly result?: number
}

/** Proposes 1, 2, 3 and so on, and retries some abandoned calls. Ends with a successful call on a healed network. */
async function play(rounds: readonly Round[]): Promise<readonly End[]> {
  const ends: Promise<End>[] = []
  const abandoned: { value: number; sequence: number }[] = []
  const propose = (value: number, options: object): void => {
    const end = session.propose(bytes(value), options).then(
      ({ result }) => ({ value, end: 'answered', result }),
      ({ outcome, sequence }) => {
        if (outcome === 'unknown') abandoned.push({ value, sequence })
        return { value, end: outcome }
      },
    )
    ends.push(end)
  }
  let last = 0
  for (const { fault, timeoutsMs, retries, lastsMs } of rounds) {
    FAULTS[fault]()
    const retried = retries ? abandoned.pop() : undefined
    if (retried !== undefined) propose(retried.value, { sequence: retried.sequence })
    for (const timeoutMs of timeoutsMs) propose(++last, { timeoutMs })
    await cluster.clock.run(lastsMs)
  }
  cluster.network.heal()
  await cluster.clock.run(1_000)
  propose(++last, { timeoutMs: 10_000 })
  return cluster.settled(Promise.all(ends))
}
