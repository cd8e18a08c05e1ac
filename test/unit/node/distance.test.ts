// Nodes that are far apart, or joined by a slow link.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { type FarCluster, GUIDE_TIMINGS, type Packet, startFarCluster } from '../../support/far-cluster.js'

const FAR = { ab: 2, ac: 150, bc: 150 }
const FOREVER = { timeoutMs: Number.POSITIVE_INFINITY }

const isForward = ({ message }: Packet, minBytes: number): boolean =>
  message.type === 'proposeRequest' && message.commands.some(({ length }) => length >= minBytes)

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'applied',
    ({ outcome }) => outcome,
  )

describe('a session', () => {
  it('a session sends a proposal once, although it takes 40 election timeouts to cross the link', async () => {
    const world = await startFarCluster()
    const session = await world.settled(world.node('c').openSession())
    world.rates['ca'] = 30_000
    expect(await world.settled(world.timed(session.propose(new Uint8Array(600_000), FOREVER)))).toBeLessThan(20_100)
    expect(world.sent.filter((packet) => isForward(packet, 600_000))).toHaveLength(1)
    // Probes follow after 0.5, 1.5, 3.5, 7.5 and 15.5 s.
    expect(world.sent.filter((packet) => isForward(packet, 0))).toHaveLength(1 + 1 + 5)
    expect(await world.settled(session.propose(1))).toMatchObject({ result: undefined })
  })

  it.each(['proposeRequest', 'proposeResponse'])(
    'a session resends its proposal once the answer to a probe shows that a %s was lost',
    async (type) => {
      const world = await startFarCluster({ roundTrips: FAR })
      const session = await world.settled(world.node('c').openSession())
      let lossCount = 1
      world.isLost = ({ message }) => message.type === type && lossCount-- > 0
      expect(await world.settled(world.timed(session.propose(1, FOREVER)))).toBe(500 + 2 * 152)
    },
  )

  it('a session doubles the wait between probes while they are lost too, up to 16 election timeouts', async () => {
    const world = await startFarCluster()
    const session = await world.settled(world.node('c').openSession())
    const from = world.clock.now()
    const sentAt = [] as number[]
    world.isLost = (packet) => isForward(packet, 0) && sentAt.push(world.clock.now() - from) <= 6
    await world.settled(session.propose(1, FOREVER))
    expect(sentAt.slice(0, 7)).toEqual([0, 500, 1_500, 3_500, 7_500, 15_500, 23_500])
  })

  it('a session resends a lost proposal although its later calls have used up limits.uncommittedBytes', async () => {
    for (const size of [214, 215, 216]) {
      const world = await startFarCluster({ node: { limits: { uncommittedBytes: 16_384, commandBytes: 4_096 } } })
      const session = await world.settled(world.node('c').openSession())
      let lossCount = 1
      world.isLost = (packet) => isForward(packet, 0) && lossCount-- > 0
      const outcomes = []
      for (let count = 0; count < 100; count++, await world.clock.run(1)) {
        outcomes.push(outcomeOf(session.propose(new Uint8Array(size), FOREVER)))
      }
      expect(new Set(await world.settled(Promise.all(outcomes)))).toEqual(new Set(['applied', 'rejected']))
    }
  })

  it.each([
    ['100 Mbit/s', 12_500_000, 2_000_000, 2 * 1024 * 1024],
    ['2 Mbit/s', 250_000, 200_000, 256 * 1024],
  ])('a session fits the size of its proposals to a link of %s', async (_, rate, least, most) => {
    const world = await startFarCluster({ roundTrips: { ac: 80 } })
    const session = await world.settled(world.node('c').openSession())
    world.rates['ca'] = rate
    await world.settled(
      Promise.all(Array.from({ length: 400 }, () => session.propose(new Uint8Array(16_000), FOREVER))),
    )
    const sizes = world.sent.map(({ message }) => (message.type === 'proposeRequest' ? message.commands.length : 0))
    expect(16_000 * Math.max(...sizes)).toBeGreaterThan(least)
    expect(16_000 * Math.max(...sizes)).toBeLessThan(most)
  })
})

describe('latency', () => {
  it.each([
    ['voter', { learners: '' }, 152],
    ['learner', { ids: 'abcd', learners: 'c', roundTrips: { ...FAR, ad: 2 } }, 152],
  ])('a write on a far %s takes one round trip to the leader, and one to its majority', async (_, layout, ms) => {
    const world = await startFarCluster({ roundTrips: FAR, node: GUIDE_TIMINGS, ...layout })
    for (let count = 0; count < 5; count++, await world.clock.run(170)) {
      expect(await world.settled(world.timed(world.node('c').propose(1)))).toBe(ms)
    }
  })

  it('a far member asks for a replica count four times while the first answer is on its way', async () => {
    const world = await startFarCluster({ learners: 'c' })
    for (let step = 1; step <= 10; step++, await world.clock.run(500)) world.roundTrips['ac'] = 60 * step
    const { index } = await world.settled(world.node('c').propose(1))
    expect(await world.settled(world.node('c').replicas(index, 2))).toBe(2)
    expect(world.sent.filter(({ message }) => message.type === 'replicasRequest')).toHaveLength(4)
  })

  it.each([600, 3_000])('a linearizable read on a member %i ms from the leader takes one round trip', async (ms) => {
    const world = await startFarCluster({ learners: 'c' })
    for (let step = 1; step <= 10; step++, await world.clock.run(500)) world.roundTrips['ac'] = (ms * step) / 10
    expect(await world.settled(world.timed(world.node('c').read(() => 1)))).toBeLessThan(ms + 5)
    expect(world.sent.filter(({ message }) => message.type === 'readIndexRequest').length).toBeLessThan(10)
  })
})

describe('a change of leader', () => {
  /** Proposes on `c` every 10 ms while `act` runs, and returns the distinct outcomes. */
  async function outcomesDuring(world: FarCluster, act: () => Promise<unknown>): Promise<Set<string>> {
    const calls: Promise<string>[] = []
    const propose = () => {
      calls.push(outcomeOf(world.node('c').propose(1, { timeoutMs: 20_000 })))
      timer = world.clock.schedule(world.clock.now() + 10, propose)
    }
    let timer = world.clock.schedule(0, propose)
    await world.clock.run(500)
    await world.settled(act())
    await world.clock.run(500)
    timer.cancel()
    return new Set(await world.settled(Promise.all(calls)))
  }

  it.each([
    ['one far member', FAR],
    ['three far regions', { ab: 30, ac: 80, bc: 150 }],
  ])('every write of a far member is applied while the leader stops gracefully, with %s', async (_, roundTrips) => {
    const world = await startFarCluster({ roundTrips, node: GUIDE_TIMINGS })
    expect(await outcomesDuring(world, () => world.node('a').stop())).toEqual(new Set(['applied']))
  })

  it.each([0, 100, 200])(
    'an idle leader hands over to the nearest voter, %i ms into a heartbeat interval',
    async (ms) => {
      const world = await startFarCluster({ roundTrips: { ab: 150, ac: 2, bc: 150 }, node: GUIDE_TIMINGS })
      await world.clock.run(ms)
      await world.settled(world.node('a').stop())
      expect(world.node('c').isLeader).toBe(true)
    },
  )

  it('a stopping leader answers a forward that takes several heartbeat intervals to cross the link', async () => {
    const world = await startFarCluster({ roundTrips: FAR, node: GUIDE_TIMINGS })
    world.rates['ca'] = 500_000
    const outcome = outcomeOf(world.node('c').propose(new Uint8Array(400_000)))
    await world.settled(world.node('a').stop())
    expect(await world.settled(outcome)).toBe('applied')
  })

  it.each([
    ['stops', (world: FarCluster) => world.node('a').stop()],
    ['transfers leadership', (world: FarCluster) => world.node('a').transferLeadership('b')],
  ])(
    'no outcome is unknown when the leader %s, even if a round trip exceeds two heartbeat intervals',
    async (_, act) => {
      const world = await startFarCluster({ roundTrips: { ab: 2, ac: 240, bc: 240 } })
      const outcomes = await outcomesDuring(world, () => act(world))
      expect(outcomes).toContain('applied')
      expect(outcomes).not.toContain('unknown')
    },
  )

  it('a node that has announced its stop does not take over when the leader asks it to', async () => {
    const world = await startFarCluster({ roundTrips: FAR, node: GUIDE_TIMINGS })
    const stopped = world.node('b').stop()
    await world.clock.run(10)
    await world.settled(Promise.allSettled([world.node('a').transferLeadership('b'), stopped]))
    expect(world.node('a').isLeader).toBe(true)
  })

  it.each([
    [30, 80],
    [80, 30],
    [150, 30],
  ])(
    'a failover takes one term if the followers are 150 ms apart, and %i and %i ms from the leader',
    async (ab, ac) => {
      const world = await startFarCluster({ roundTrips: { ab, ac, bc: 150 } })
      const term = world.node('a').status().currentTerm
      world.kill('a')
      await world.until(() => world.node('b').isLeader || world.node('c').isLeader)
      expect(world.node('b').status().currentTerm).toBe(term + 1)
    },
  )

  it.each(['abc', 'bac', 'bca'].flatMap((order) => [0, 1, 5, 40].map((gapMs) => [order, gapMs] as const)))(
    'nodes log no warning when all of them stop in the order %s, %i ms apart',
    async (order, gapMs) => {
      for (const layout of [{}, { roundTrips: FAR, node: GUIDE_TIMINGS }]) {
        const world = await startFarCluster(layout)
        world.warnings.length = 0
        await world.stop(order, gapMs)
        expect(world.warnings).toEqual([])
      }
    },
  )
})

describe('a poor link', () => {
  /** Restarts `c` once it lacks 12 MB of entries, and returns how long it takes to catch up, in ms. */
  async function catchUp(world: FarCluster, meanwhile: () => unknown): Promise<number> {
    const leader = world.node('a')
    await world.settled(world.node('c').stop())
    await world.settled(leader.proposeMany(Array.from({ length: 600 }, () => new Uint8Array(20_000))))
    const { lastIndex } = leader.status()
    const from = world.clock.now()
    await world.settled(world.start('c'))
    await meanwhile()
    await world.until(() => world.node('c').status().lastApplied >= lastIndex)
    return world.clock.now() - from
  }

  it.each([2, 80])(
    'a member %i ms away catches up through a slow uplink with a deep queue, and deposes no leader',
    async (ms) => {
      const world = await startFarCluster({ roundTrips: { ac: ms } })
      const { currentTerm } = world.node('a').status()
      // The link needs 9.6 s.
      expect(await catchUp(world, () => (world.uplinks['a'] = 1_250_000))).toBeLessThan(11_500)
      expect(world.node('a').status()).toMatchObject({ role: 'leader', currentTerm })
      expect(world.warnings).toEqual([])
    },
  )

  it('a member catches up without filling an uplink that steady writes use to 60 %', async () => {
    const world = await startFarCluster({ roundTrips: { ac: 40 } })
    const times: Promise<number>[] = []
    const write = () => {
      times.push(world.timed(world.node('a').propose(new Uint8Array(15_000))))
      timer = world.clock.schedule(world.clock.now() + 40, write)
    }
    let timer = { cancel() {} }
    await catchUp(world, () => ((world.uplinks['a'] = 1_250_000), write()))
    timer.cancel()
    expect(Math.max(...(await world.settled(Promise.all(times))))).toBeLessThan(500)
  })

  it.each([150, 600])(
    'a member %i ms away catches up on 12 MB within ten round trips if the link is fast',
    async (ms) => {
      const world = await startFarCluster({ roundTrips: { ac: ms }, node: GUIDE_TIMINGS })
      expect(await catchUp(world, () => {})).toBeLessThan(10 * ms)
    },
  )

  it('a member keeps catching up quickly after its round trip has risen from 20 to 150 ms', async () => {
    const world = await startFarCluster({ roundTrips: { ac: 20 } })
    const raiseDelay = async () => {
      await world.until(() => world.node('c').status().lastIndex > 10)
      world.roundTrips['ac'] = 150
    }
    expect(await catchUp(world, raiseDelay)).toBeLessThan(4_000)
  })

  it('a new leader names the start of its term in every append until the peer has acknowledged it (H131)', async () => {
    const world = await startFarCluster({ roundTrips: FAR })
    world.isLost = ({ to, message }) => to === 'c' && message.type === 'appendEntries' && message.entries.length > 0
    await world.lead('b')
    const lastAppend = () => world.sent.findLast(({ to, message }) => to === 'c' && message.type === 'appendEntries')
    const { lastIndex } = world.node('b').status()
    await world.until(() => (lastAppend()!.message as { prevLogIndex: number }).prevLogIndex === lastIndex)
    expect(lastAppend()!.message).toHaveProperty('prevTermTimestamp')
    world.isLost = () => false
    await world.settled(world.node('c').propose(1))
    await world.settled(world.node('c').propose(2))
    expect(lastAppend()!.message).not.toHaveProperty('prevTermTimestamp')
  })

  it('a connection that dies silently and is replaced causes no warning about the MTU', async () => {
    const world = await startFarCluster({ roundTrips: FAR })
    world.isLost = ({ to, message }) => to === 'c' && message.type === 'appendEntries'
    const { index } = await world.settled(world.node('a').propose(new Uint8Array(10_000)))
    await world.clock.run(7_000)
    world.isLost = () => false
    world.disconnect('a', 'c')
    await world.until(() => world.node('c').status().lastApplied >= index)
    await world.clock.run(2_000)
    expect(world.warnings).toEqual(['a: Peer unreachable'])
  })
})
