// How a call reaches the leader: in call order and at most once, although messages are lost and leaders change.
import { combine, type Message } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { SeededRandom } from '../../support/seeded-random.js'
import { Cluster, ELECTION_MS, IDS, isChannelMessage, PATIENT, track } from './cluster.js'
import { add, counter } from './counter.js'

const carriesEntries = (message: Message): boolean => message.type === 'appendEntries' && message.entries.length > 0
const oneTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1)

describe('the order of calls', () => {
  it.each(['a', 'b'])("the calls on member '%s' take effect in call order", async (id) => {
    const cluster = await Cluster.start()
    const calls = oneTo(500).map(() => track(cluster.calls(id).add!(1)))
    expect(await cluster.endings(...calls)).toEqual(oneTo(500))
  })

  it('a member has applied a call when it resolves there', async () => {
    const cluster = await Cluster.start()
    const seen = cluster.calls('b').add!(7).then(() => cluster.machine('b').state.count)
    expect(await cluster.settled(seen)).toBe(7)
  })

  it('calls that are made before the first election wait for it, and keep their order', async () => {
    const cluster = new Cluster()
    for (const id of IDS) await cluster.boot(id)
    const calls = oneTo(3).map(() => track(cluster.calls('b').add!(1, PATIENT)))
    expect(await cluster.endings(...calls)).toEqual([1, 2, 3])
  })

  it('a later call never overtakes one whose message was lost', async () => {
    const cluster = await Cluster.start()
    cluster.isLost = isChannelMessage
    const first = track(cluster.calls('b').add!(1))
    await cluster.clock.run(5)
    cluster.heal()
    const second = track(cluster.calls('b').add!(10))
    expect(await cluster.endings(first, second)).toEqual([1, 11])
  })

  it("calls reach the leader although a transport has reported an old connection's end after the new one", async () => {
    const cluster = await Cluster.start()
    cluster.locals.get('b')!.peerStatus('a', 'closed')
    const calls = oneTo(3).map(() => track(cluster.calls('b').add!(1)))
    expect(await cluster.endings(...calls)).toEqual([1, 2, 3])
  })

  it("a call that was lost and then aborted doesn't block the next one", async () => {
    const cluster = await Cluster.start()
    const abort = new AbortController()
    cluster.isLost = isChannelMessage
    const first = track(cluster.calls('b').add!(1, { signal: abort.signal }))
    await cluster.clock.run(5)
    cluster.heal()
    const second = track(cluster.calls('b').add!(10))
    await cluster.clock.run(5)
    abort.abort()
    expect(await cluster.endings(first, second)).toEqual(['RAFT_ABORTED unknown', 10])
  })

  it.each([1, 2, 3])('calls run once and in order among lost, repeated and late messages (seed %i)', async (seed) => {
    const cluster = await Cluster.start()
    const random = new SeededRandom(seed)
    cluster.delaysOf = (message) =>
      isChannelMessage(message) ? oneTo(random.below(3)).map(() => 1 + random.below(40)) : [1]
    const calls = []
    for (let count = 0; count < 60; count++) {
      calls.push(track(cluster.calls('b').add!(1, PATIENT)))
      await cluster.clock.run(random.below(20))
    }
    expect(await cluster.endings(...calls)).toEqual(oneTo(60))
    await cluster.expectEverywhere({ count: 60 })
  })

  it('a call whose refusal was lost is not sent to the next leader once a later call has run', async () => {
    let runs = 0
    const cluster = await Cluster.start(() =>
      counter({ add, largeAtFirst: (state) => (++runs === 1 ? 'x'.repeat(1_100_000) : add(state, 1)) }),
    )
    cluster.isLost = (message, from) => from === 'a' && isChannelMessage(message)
    const first = track(cluster.calls('b').largeAtFirst!(undefined, PATIENT))
    const second = track(cluster.calls('b').add!(10))
    await cluster.until(() => second.ending === 10)
    await cluster.crash('a')
    expect(await cluster.endings(first)).toEqual(['RAFT_LEADERSHIP_LOST rejected'])
    expect(runs).toBe(1)
  })

  it('calls that are sent again to a new leader run before later ones', async () => {
    const cluster = await Cluster.start()
    await cluster.crash('a')
    const calls = []
    while (calls.at(0)?.ending !== 1) {
      calls.push(track(cluster.calls('b').add!(1, PATIENT)))
      await cluster.clock.run(3)
    }
    expect(await cluster.endings(...calls)).toEqual(oneTo(calls.length))
  })
})

describe('retransmission within a term', () => {
  // Hazard: H133
  it('a request that is sent again during a slow commit runs once', async () => {
    let runs = 0
    const cluster = await Cluster.start(() => counter({ add: (state) => (runs++, add(state, 1)) }))
    let sentCount = 0
    cluster.isLost = (message, from) => {
      if (from === 'b' && message.type === 'channelBatch') sentCount += message.items.length
      return carriesEntries(message)
    }
    const call = track(cluster.calls('b').add!())
    await cluster.until(() => sentCount >= 2)
    await cluster.clock.run(5)
    cluster.heal()
    expect(await cluster.endings(call)).toEqual([1])
    await cluster.expectEverywhere({ count: 1 })
    expect(runs).toBe(1)
  })

  it('a lost refusal is repeated, and its transaction is not run again', async () => {
    let runs = 0
    const cluster = await Cluster.start(() => counter({ large: () => (runs++, 'x'.repeat(1_100_000)) }))
    cluster.isLost = (message, from) => from === 'a' && isChannelMessage(message)
    const call = track(cluster.calls('b').large!())
    await cluster.clock.run(20)
    expect([runs, call.ending]).toEqual([1, 'pending'])
    cluster.heal()
    expect(await cluster.endings(call)).toEqual(['RAFT_TOO_LARGE rejected'])
    expect(runs).toBe(1)
  })

  it("a lost request for the first batch of a leader's term is repeated", async () => {
    const cluster = await Cluster.start(() => combine({ counter: counter() }))
    cluster.isLost = isChannelMessage
    const call = track(cluster.machine('b').parts.counter.through(cluster.node('b')).add(1))
    await cluster.clock.run(20)
    cluster.heal()
    expect(await cluster.endings(call)).toEqual([1])
  })

  it("a restarted member with the same seed is not answered by its previous incarnation's outcomes", async () => {
    const cluster = await Cluster.start()
    expect(await cluster.call('b', 'add', 1)).toBe(1)
    await cluster.crash('b')
    await cluster.boot('b')
    expect(await cluster.call('b', 'add', 10)).toBe(11)
  })
})

describe('a change of leader', () => {
  it('a call whose batch the new leader has is answered from the log, and runs once', async () => {
    const cluster = await Cluster.start()
    cluster.isLost = (message, _, to) => to === 'a' && !isChannelMessage(message)
    const call = track(cluster.calls('b').add!(1, PATIENT))
    await cluster.clock.run(20)
    await cluster.crash('a')
    expect(call.ending).toBe('pending')
    expect(await cluster.endings(call)).toEqual([1])
    await cluster.expectEverywhere({ count: 1 })
  })

  it.each(['a', 'b'])("a call on '%s' whose batch is lost with the leadership runs on the next leader", async (id) => {
    const cluster = await Cluster.start()
    cluster.isLost = (_, from) => from === 'a'
    const call = track(cluster.calls(id).add!(1, PATIENT))
    await cluster.until(() => cluster.node('b').isLeader || cluster.node('c').isLeader)
    cluster.heal()
    expect(await cluster.endings(call)).toEqual([1])
    await cluster.expectEverywhere({ count: 1 })
  })

  // Hazard: H134
  it('a call that deposes its leaders is sent again only once, and then rejected', async () => {
    const runners: string[] = []
    const cluster: Cluster = await Cluster.start((id) =>
      counter({
        depose(state) {
          runners.push(id)
          cluster.isolate(id)
          state.count += 1
        },
      }),
    )
    const call = track(cluster.calls('b').depose!(undefined, PATIENT))
    for (const count of [1, 2]) {
      await cluster.until(() => runners.length === count)
      await cluster.until(() => IDS.some((id) => id !== runners.at(-1) && cluster.node(id).isLeader))
      await cluster.clock.run(20)
      if (runners.length === count) cluster.heal()
    }
    expect(await cluster.endings(call)).toEqual(['RAFT_LEADERSHIP_LOST rejected'])
    expect(runners).toHaveLength(2)
    await cluster.expectEverywhere({ count: 0 })
  })

  it('a request that reaches its leader in a later term is dropped', async () => {
    const cluster = await Cluster.start()
    cluster.delaysOf = (message) => (isChannelMessage(message) ? [2 * ELECTION_MS] : [1])
    const call = track(cluster.calls('b').add!(1, PATIENT))
    await cluster.clock.run(5)
    await cluster.lead('b')
    expect(await cluster.endings(call)).toEqual([1])
    await cluster.lead('a')
    await cluster.clock.run(2 * ELECTION_MS)
    await cluster.expectEverywhere({ count: 1 })
  })

  it('a leadership transfer under load fails no call, and keeps their order', async () => {
    const cluster = await Cluster.start(() => counter({ next: (state, id) => (state[id] = (state[id] ?? 0) + 1) }))
    const calls = IDS.map(() => [] as ReturnType<typeof track>[])
    let transfer = Promise.resolve()
    for (let round = 0; round < 40; round++) {
      if (round === 10) transfer = cluster.node('a').transferLeadership('c')
      for (const [at, id] of IDS.entries()) calls[at]!.push(track(cluster.calls(id).next!(id)))
      await cluster.clock.run(1)
    }
    await cluster.settled(transfer)
    for (const ofMember of calls) expect(await cluster.endings(...ofMember)).toEqual(oneTo(40))
  })

  it('a member whose program never calls `through` leads the calls of the others', async () => {
    const cluster = await Cluster.start()
    await cluster.lead('c')
    expect(await cluster.call('a', 'add', 2)).toBe(2)
  })

  it('a learner can call', async () => {
    const cluster = await Cluster.start()
    await cluster.call('a', 'add', 1)
    await cluster.boot('d', undefined, { bootstrap: undefined })
    await cluster.settled(cluster.node('a').addMember({ id: 'd', address: 'd', suffrage: 'learner' }))
    expect(await cluster.call('d', 'add', 1)).toBe(2)
  })
})
