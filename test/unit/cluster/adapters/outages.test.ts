// The session and rate-limit stores when their process loses the cluster, or the cluster its leader, in virtual time.
// @module-tag slow
import { promisify } from 'node:util'
import { RaftError } from 'helios-raft'
import { type OutageOptions, rateLimitStore, sessionStore } from 'helios-raft/cluster'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { EngineCluster, type Process } from '../engine-cluster.js'

const RULE = { limit: 5, windowMs: 3_600_000 }
const WAIT_MS = 3_000
let sim: EngineCluster
let warnings: string[]

beforeEach(async () => {
  warnings = []
  const warn = (_: object, text: string): void => void warnings.push(text)
  sim = new EngineCluster(undefined, { logger: { debug() {}, info() {}, warn, error: warn } })
  await sim.startAll()
})
afterEach(() => sim.stop())

/** Returns the calls of both stores by name. They concern the login session 'id' and the rate-limit key 'ada'. */
function callsIn({ cluster }: Process, options?: OutageOptions) {
  const sessions = sessionStore(cluster, options)
  const limiter = rateLimitStore(cluster, 'api', options)
  let page = 0
  return {
    get: () => promisify(sessions.get)('id'),
    set: () => promisify<string, object, void>(sessions.set)('id', { user: 'ada', page: ++page }),
    destroy: () => promisify<string, void>(sessions.destroy)('id'),
    length: () => promisify(sessions.length)(),
    clear: () => promisify<void>(sessions.clear)(),
    take: () => limiter.take('ada', RULE),
    takeNew: () => limiter.take(`key ${++page}`, RULE),
    count: () => limiter.get('ada'),
    decrement: () => limiter.decrement('ada'),
    resetKey: () => limiter.resetKey('ada'),
  }
}

/** Returns the call's error code, or 'ok', and the virtual time that it took. */
async function outcomeOf(call: () => Promise<unknown>): Promise<{ code: string; ms: number }> {
  const startedAt = sim.clock.now()
  const code = await call().then(
    () => 'ok',
    (error: RaftError) => error.code,
  )
  return { code, ms: sim.clock.now() - startedAt }
}

async function cutOffAfterUse(options?: OutageOptions) {
  const lost = sim.followers[0]!
  const calls = callsIn(lost, options)
  await sim.settled(Promise.all([calls.set(), calls.take()]))
  sim.cutOff(lost)
  return { lost, calls }
}

describe('a process that is cut off', () => {
  it('a cut-off process neither accepts a login session nor allows a request, and logs why', async () => {
    const { calls } = await cutOffAfterUse()
    await sim.settled(callsIn(sim.leader).destroy())
    for (const call of [calls.get, calls.take]) {
      const { code, ms } = await sim.settled(outcomeOf(call))
      expect(code).toMatch(/^RAFT_(NO_LEADER|TIMEOUT)$/)
      expect(ms).toBeCloseTo(WAIT_MS, -2)
    }
    expect(warnings.filter((text) => text.includes('fail in this process until'))).toHaveLength(2)
  })

  it('all calls of a store fail at once after one has timed out, for as long as the outage lasts', async () => {
    const { calls } = await cutOffAfterUse()
    await sim.settled(Promise.allSettled([calls.get(), calls.take()]))
    for (const pauseMs of [0, 12_000]) {
      await sim.run(pauseMs)
      for (const [name, call] of Object.entries(calls)) {
        expect([name, await sim.settled(outcomeOf(call))]).toEqual([name, { code: 'RAFT_NO_LEADER', ms: 0 }])
      }
    }
  })

  it("a request doesn't wait for its key's command in flight once another call has timed out", async () => {
    const { calls } = await cutOffAfterUse()
    const first = outcomeOf(calls.takeNew)
    await sim.run(WAIT_MS - 500)
    const inFlight = outcomeOf(calls.take)
    await sim.settled(first)
    expect(await sim.settled(outcomeOf(calls.take))).toEqual({ code: 'RAFT_NO_LEADER', ms: 0 })
    await sim.settled(inFlight)
  })

  it.each(['get', 'take'] as const)(
    'a loop that retries %s without a pause succeeds within a second after the outage',
    async (name) => {
      const { lost, calls } = await cutOffAfterUse()
      await sim.settled(outcomeOf(calls[name]))
      await sim.run(6_000)
      sim.heal(lost)
      const retry = async (): Promise<void> => {
        for (let left = 5_000; left > 0; left--) if ((await outcomeOf(calls[name])).code === 'ok') return
        throw new Error('the loop starved the cluster')
      }
      const { code, ms } = await sim.settled(outcomeOf(retry))
      expect(code).toBe('ok')
      expect(ms).toBeLessThan(1_000)
    },
  )

  it('a rate limit recovers from an outage although the state version is too low for one of its rules', async () => {
    await sim.stop()
    sim = new EngineCluster()
    sim.maxVersion = 3
    await sim.startAll()
    const { lost, calls } = await cutOffAfterUse()
    const block = () => rateLimitStore(lost.cluster, 'api').take('bob', { ...RULE, blockMs: 1_000 })
    await sim.settled(Promise.allSettled([block(), calls.takeNew()]))
    sim.heal(lost)
    await sim.run(3_000)
    expect((await sim.settled(outcomeOf(calls.takeNew))).code).toBe('ok')
    expect((await sim.settled(outcomeOf(block))).code).toBe('RAFT_VERSION')
  })

  it('resetKey rejects in a cut-off process even with failOpen, before and after the breaker opens', async () => {
    const { calls } = await cutOffAfterUse({ failOpen: true })
    expect((await sim.settled(outcomeOf(calls.resetKey))).code).toMatch(/^RAFT_(NO_LEADER|TIMEOUT)$/)
    expect(await sim.settled(outcomeOf(calls.take))).toEqual({ code: 'ok', ms: 0 })
    expect(await sim.settled(outcomeOf(calls.resetKey))).toEqual({ code: 'RAFT_NO_LEADER', ms: 0 })
  })
})

describe('a cluster that keeps its majority', () => {
  it.each<[string, (leader: Process) => unknown]>([
    ['is killed', (leader) => sim.kill(leader)],
    ['is cut off', (leader) => sim.cutOff(leader)],
    ['hands over', ({ node }) => void node.transferLeadership()],
    ['closes', ({ cluster }) => void cluster.close()],
  ])('no call of a store fails when the leader %s', async (_, change) => {
    const { leader, followers } = sim
    const stores = followers.map((process) => callsIn(process))
    const calls = stores.flatMap(({ get, set, takeNew, count, resetKey }) => [get, set, takeNew, count, resetKey])
    const outcomes: ReturnType<typeof outcomeOf>[] = []
    for (let round = 0; round < 20; round++) {
      outcomes.push(...calls.map(outcomeOf))
      if (round === 2) await change(leader)
      await sim.run(100)
    }
    const codes = (await sim.settled(Promise.all(outcomes))).map(({ code }) => code)
    expect(followers).toContain(sim.leader)
    expect(new Set(codes)).toEqual(new Set(['ok']))
  })

  it('a breaker that an election has opened closes within half a second of that election', async () => {
    const { get, takeNew } = callsIn(sim.followers[0]!, { waitMs: 20 })
    const codes = async () => (await Promise.all([get, takeNew].map(outcomeOf))).map(({ code }) => code)
    await sim.kill(sim.leader)
    expect(await sim.settled(codes())).not.toContain('ok')
    await sim.runUntil(() => [...sim.processes.values()].some(({ node }) => node.isLeader))
    await sim.run(500)
    expect(await sim.settled(codes())).toEqual(['ok', 'ok'])
  })

  it("a call that is refused for a reason of its own doesn't fail the store's next call", async () => {
    const { take } = callsIn(sim.leader)
    vi.spyOn(sim.leader.engine, 'propose').mockRejectedValueOnce(new RaftError('RAFT_OVERLOADED', 'too many calls'))
    const twice = async () => [(await outcomeOf(take)).code, (await outcomeOf(take)).code]
    expect(await sim.settled(twice())).toEqual(['RAFT_OVERLOADED', 'ok'])
  })
})
