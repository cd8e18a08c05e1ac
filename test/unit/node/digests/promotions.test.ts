// A learner gets its vote only when it has applied the log, and its state has agreed with the voters'.
import * as raft from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { Counter } from '../../../support/counter.js'
import { bank, Cluster, DIVERGED, slowBank, TIMEOUT_MS } from './bank-cluster.js'

const member = (id: string) => ({ id, address: id })
const suffrageOf = (cluster: Cluster, id: string) =>
  cluster.nodes['a']!.status().configuration.members.find((each) => each.id === id)?.suffrage
const withDigest = (digest: (state: { cents: number }) => string | Promise<string>) =>
  raft.createStateMachine({
    initialState: { cents: 0 },
    apply: (state, cents: number) => (state.cents += cents),
    digest,
  })
const failingDigest = () =>
  withDigest(() => {
    throw new Error('no digest')
  })

async function writeMany(cluster: Cluster, count: number) {
  await cluster.settled(cluster.nodes['a']!.proposeMany(Array.from({ length: count }, () => 1)))
}

describe('a learner whose state differs', () => {
  it.each(['a', 'b'])(
    'a wrong learner stays a learner, and the voters keep serving, if %s is asked to add it',
    async (asked) => {
      const cluster = await new Cluster().startAll()
      await cluster.startNew('d', { stateMachine: bank(2) })

      await expect(cluster.settled(cluster.nodes[asked]!.addMember(member('d')))).rejects.toMatchObject({
        ...DIVERGED,
        message: expect.stringMatching(/^'d' stays a learner, because its state differs from the voters' in 'cents'/),
      })

      expect(suffrageOf(cluster, 'd')).toBe('learner')
      expect((await cluster.settled(cluster.nodes['a']!.propose(1))).result).toBe(1_001)
    },
  )

  it('a wrong learner does not take the majority of a lone voter', async () => {
    const cluster = await new Cluster(['a']).startAll()
    await cluster.startNew('b', { stateMachine: bank(2) })

    await expect(cluster.settled(cluster.nodes['a']!.addMember(member('b')))).rejects.toMatchObject(DIVERGED)

    expect((await cluster.settled(cluster.nodes['a']!.propose(1))).result).toBe(1_001)
  })

  it('a wrong learner keeps the other learners of its change from voting too', async () => {
    const cluster = await new Cluster().startAll()
    for (const id of ['d', 'e', 'f']) await cluster.startNew(id, { stateMachine: bank(id === 'f' ? 2 : 1) })

    const change = cluster.nodes['a']!.changeMembership(['d', 'e', 'f'].map(member))

    await expect(cluster.settled(change)).rejects.toMatchObject(DIVERGED)
    expect(['a', 'd', 'e', 'f'].map((id) => suffrageOf(cluster, id))).toEqual([
      'voter',
      'learner',
      'learner',
      'learner',
    ])
  })

  it('a wrong learner gets no vote by joining, and logs why', async () => {
    const cluster = await new Cluster().startAll()

    const node = await cluster.startNew('d', { stateMachine: bank(2), join: 'a', onDivergence: 'report' })
    await cluster.compare()

    expect(node.status().suffrage).toBe('learner')
    expect(cluster.lines).toContain('d: Not added to the cluster yet')
  })

  it('a wrong learner is compared again when it is promoted, although it has agreed before', async () => {
    const cluster = await new Cluster().startAll()
    await cluster.startNew('d')
    await cluster.settled(cluster.nodes['a']!.addMember({ ...member('d'), suffrage: 'learner' }))
    await cluster.settled(cluster.nodes['d']!.ready())
    cluster.states['d']!.cents += 1

    await expect(cluster.settled(cluster.nodes['a']!.promote('d'))).rejects.toMatchObject(DIVERGED)
  })

  it.each(['bc', 'c'])(
    "a wrong learner gets no vote for the leader's wrong state while the voters %s have a backlog",
    async (slow) => {
      const cluster = new Cluster()
      await cluster.startAll((id) => (slow.includes(id) ? { stateMachine: slowBank(cluster.clock, 30) } : {}))
      await cluster.passEarlyComparisons()
      await cluster.compare()
      await cluster.settled(cluster.nodes['a']!.proposeMany(Array.from({ length: 500 }, () => 0)))
      cluster.states['a']!.cents *= 2
      await cluster.startNew('d', { stateMachine: bank(2) })

      await expect(cluster.settled(cluster.nodes['a']!.addMember(member('d')))).rejects.toThrow()

      await cluster.compare()
      expect(await cluster.settled(cluster.read('b'))).toBe(1_000)
    },
  )

  it('a wrong learner is promoted with force', async () => {
    const cluster = await new Cluster().startAll()
    await cluster.startNew('d', { stateMachine: bank(2), onDivergence: 'report' })
    await expect(cluster.settled(cluster.nodes['a']!.addMember(member('d')))).rejects.toMatchObject(DIVERGED)

    await cluster.settled(cluster.nodes['a']!.promote('d', { force: true }))

    expect(suffrageOf(cluster, 'd')).toBe('voter')
  })

  it("a wrong learner is promoted under onDivergence: 'report'", async () => {
    const cluster = await new Cluster().startAll(() => ({ onDivergence: 'report' }))
    await cluster.startNew('d', { stateMachine: bank(2), onDivergence: 'report' })

    await cluster.settled(cluster.nodes['a']!.addMember(member('d')))

    expect(cluster.states['d']!.cents).toBe(2_000)
  })
})

describe('a learner that has not applied the log', () => {
  it.each(['a', 'b'])('a new member is awaited through a long replay, whose progress %s reports', async (asked) => {
    const cluster = await new Cluster().startAll()
    await writeMany(cluster, 100)
    await cluster.startNew('d', { stateMachine: slowBank(cluster.clock, TIMEOUT_MS) })
    const positions = new Set<number | undefined>()

    const onProgress: raft.MembershipOptions['onProgress'] = ({ lastApplied }) => void positions.add(lastApplied)
    await cluster.settled(cluster.nodes[asked]!.addMember(member('d'), { onProgress }))

    expect(cluster.states['d']!.cents).toBe(1_100)
    expect(positions.size).toBeGreaterThan(90)
  })

  it('H46: a new member stays a learner if its apply throws late in the replay', async () => {
    const cluster = await new Cluster(['a']).startAll()
    await writeMany(cluster, 10)
    await cluster.startNew('b', { stateMachine: slowBank(cluster.clock, 100, { throwsAt: 1_008 }) })

    await expect(cluster.settled(cluster.nodes['a']!.addMember(member('b')))).rejects.toMatchObject({
      code: 'RAFT_TIMEOUT',
      message: expect.stringMatching(
        /^'b' stays a learner.*its apply may have thrown.*It had applied \d+ of \d+ entries/,
      ),
    })

    expect((await cluster.settled(cluster.nodes['a']!.propose(1))).result).toBe(1_011)
  })

  it('a new member is named as the cause if it has stopped before the voters could confirm the change', async () => {
    const cluster = await new Cluster(['a']).startAll()
    await cluster.startNew('b')
    await cluster.settled(cluster.nodes['a']!.addMember({ ...member('b'), suffrage: 'learner' }))
    await cluster.compare()
    await cluster.crash('b')

    await expect(cluster.settled(cluster.nodes['a']!.promote('b'))).rejects.toMatchObject({
      code: 'RAFT_INVALID_CONFIGURATION',
      message: expect.stringMatching(/^'b' stays a learner, because it has stopped answering/),
    })
  })

  it('a new member stays a learner if it is restarted after each failed replay', async () => {
    const cluster = await new Cluster().startAll()
    await writeMany(cluster, 10)
    const optionsOf = () => ({ stateMachine: slowBank(cluster.clock, 100, { throwsAt: 1_008 }) })
    await cluster.startNew('d', optionsOf())
    let error: unknown
    cluster.nodes['a']!.addMember(member('d')).catch((thrown) => (error = thrown))

    for (let left = 4; left > 0; left--) {
      await cluster.clock.runUntil(() => cluster.nodes['d']!.status().role === 'failed', {
        stepMs: 50,
        withinMs: 5_000,
      })
      await cluster.startNew('d', optionsOf())
    }

    expect(error).toMatchObject({ code: 'RAFT_TIMEOUT', message: expect.stringContaining('keeps restarting') })
  })

  it('a new member stays a learner if its apply hangs, even in a state that is not compared', async () => {
    const cluster = await new Cluster(['a']).startAll(() => ({ stateMachine: new Counter() }))
    await cluster.startNew('b', { stateMachine: Object.assign(new Counter(), { apply: () => new Promise(() => {}) }) })

    const adding = cluster.nodes['a']!.addMember(member('b'))

    await expect(cluster.clock.settled(adding, { stepMs: 500, withinMs: 70_000 })).rejects.toMatchObject({
      code: 'RAFT_TIMEOUT',
      message: expect.stringContaining('applies no more entries'),
    })
  })

  it('a new member blocks neither an operator nor another new node, if it has asked to join by itself', async () => {
    const cluster = await new Cluster().startAll()
    await writeMany(cluster, 40)
    const join = (id: string) => cluster.startNew(id, { stateMachine: slowBank(cluster.clock, TIMEOUT_MS), join: 'a' })
    await join('d')
    await cluster.clock.run(4 * TIMEOUT_MS)

    await cluster.settled(cluster.nodes['b']!.removeMember('c'))
    await cluster.clock.run(4 * TIMEOUT_MS)
    await join('e')
    await cluster.clock.run(4 * TIMEOUT_MS)
    expect(['d', 'e'].map((id) => suffrageOf(cluster, id))).toEqual(['learner', 'learner'])

    await cluster.clock.run(55 * TIMEOUT_MS)
    expect(['d', 'e'].map((id) => suffrageOf(cluster, id))).toEqual(['voter', 'voter'])
  })

  it('a new member stays out if it is removed while it joins, and cannot be demoted meanwhile', async () => {
    const cluster = await new Cluster().startAll()
    await writeMany(cluster, 10)
    await cluster.startNew('d', { stateMachine: slowBank(cluster.clock, TIMEOUT_MS), join: 'a' })
    await cluster.clock.run(4 * TIMEOUT_MS)
    const leader = cluster.nodes['a']!
    const pending = { code: 'RAFT_CONFIGURATION_PENDING' }
    await expect(cluster.settled(leader.demote('d'))).rejects.toMatchObject(pending)
    await expect(cluster.settled(leader.changeMembership(['a', 'b'].map(member)))).rejects.toMatchObject(pending)

    await cluster.settled(leader.removeMember('d'))
    await cluster.compare()

    expect(suffrageOf(cluster, 'd')).toBeUndefined()
  })

  it('a new member is awaited by addMember after it has asked to join', async () => {
    const cluster = await new Cluster().startAll()
    await writeMany(cluster, 10)
    await cluster.startNew('d', { stateMachine: slowBank(cluster.clock, TIMEOUT_MS), join: 'a' })
    await cluster.clock.run(4 * TIMEOUT_MS)

    await cluster.settled(cluster.nodes['a']!.addMember(member('d')))

    expect([suffrageOf(cluster, 'd'), cluster.states['d']!.cents]).toEqual(['voter', 1_010])
  })

  it.each([
    ['a', 'a'],
    ['b', 'b'],
    ['b', 'c'],
  ])('a new member is promoted by force while a call on %s waits for it, if %s is asked', async (first, second) => {
    const cluster = await new Cluster().startAll()
    await writeMany(cluster, 100)
    await cluster.startNew('d', { stateMachine: slowBank(cluster.clock, TIMEOUT_MS) })
    const adding = cluster.nodes[first]!.addMember(member('d')).catch((error) => error)
    await cluster.clock.run(4 * TIMEOUT_MS)

    await cluster.settled(cluster.nodes[second]!.promote('d', { force: true }))

    expect(await adding).toMatchObject({ code: 'RAFT_ABORTED' })
    expect(suffrageOf(cluster, 'd')).toBe('voter')
    expect(cluster.states['d']!.cents).toBeLessThan(1_100)
  })
})

describe('a correct learner', () => {
  it('a correct learner is promoted within an election timeout', async () => {
    const cluster = await new Cluster().startAll()
    await cluster.startNew('d')
    const askedAt = cluster.clock.now()

    await cluster.settled(cluster.nodes['a']!.addMember(member('d')))

    expect(cluster.clock.now() - askedAt).toBeLessThan(TIMEOUT_MS)
  })

  it('a correct learner is promoted right after a burst of writes, although no time passes', async () => {
    const cluster = await new Cluster().startAll()
    await cluster.startNew('d')
    const settle = async (promise: Promise<unknown>) => {
      let isSettled = false
      void promise.then(() => (isSettled = true))
      for (let left = 100; left > 0 && !isSettled; left--) await cluster.clock.run(0)
      return isSettled
    }
    for (let left = 10; left > 0; left--) await settle(cluster.nodes['a']!.propose(1))

    expect(await settle(cluster.nodes['a']!.addMember(member('d')))).toBe(true)
  })

  it("a correct learner is promoted after the voters' long backlog", async () => {
    const cluster = new Cluster()
    await cluster.startAll(() => ({ stateMachine: slowBank(cluster.clock, 100) }))
    void cluster.nodes['a']!.proposeMany(
      Array.from({ length: 300 }, () => 1),
      { timeoutMs: 60_000 },
    )
    await cluster.clock.run(2 * TIMEOUT_MS)
    await cluster.startNew('d', { stateMachine: slowBank(cluster.clock, 100) })

    await cluster.settled(cluster.nodes['a']!.addMember(member('d')))

    expect(cluster.states['d']!.cents).toBe(1_300)
  })

  it('a correct learner is promoted if its first answer is partial, and its next one follows after a long backlog', async () => {
    const cluster = await new Cluster().startAll()
    await writeMany(cluster, 100)
    await cluster.startNew('d', { stateMachine: slowBank(cluster.clock, 200) })
    let answerCount = 0
    cluster.rewrite = (message, _, from) =>
      from === 'd' && message.type === 'digestResponse' && answerCount++ === 0
        ? { ...message, standing: 'partial' }
        : message
    const adding = cluster.nodes['a']!.addMember(member('d'))
    await cluster.clock.run(2 * TIMEOUT_MS)
    await writeMany(cluster, 100)

    await cluster.settled(adding)

    expect(cluster.states['d']!.cents).toBe(1_200)
  })

  it("a correct learner replaces a voter that answers no comparison, once it has the leader's state", async () => {
    const cluster = new Cluster(['a', 'b'])
    await cluster.startAll((id) => (id === 'a' ? { stateMachine: slowBank(cluster.clock, 100) } : {}))
    cluster.rewrite = (message, _, from) => (from === 'b' && message.type === 'digestResponse' ? null : message)
    // The leader's own backlog must not count as that voter's progress.
    const call = (): unknown => cluster.nodes['a']!.propose(1).then(call, () => {})
    for (let left = 5; left > 0; left--) call()
    await cluster.startNew('d')

    await cluster.settled(cluster.nodes['a']!.changeMembership(['a', 'd'].map(member)))

    expect(suffrageOf(cluster, 'd')).toBe('voter')
  })

  it("a correct learner is promoted soon with many large fields, even if it serves under 'report'", {
    tags: 'slow',
  }, async () => {
    const create = () => {
      const files = Array.from({ length: 14 }, (_, at) => [`file${at}`, new Uint8Array(6_000_000)])
      return raft.createStateMachine({ initialState: Object.fromEntries(files), apply() {} })
    }
    const cluster = await new Cluster(['a']).startAll(() => ({ stateMachine: create() }))
    await cluster.startNew('b', { stateMachine: create(), onDivergence: 'report' })
    const askedAt = cluster.clock.now()

    await cluster.settled(cluster.nodes['a']!.addMember(member('b')))

    expect(cluster.clock.now() - askedAt).toBeLessThan(TIMEOUT_MS)
  })

  it('a correct learner is promoted if its state is not compared, and no member stores an answer', async () => {
    const cluster = await new Cluster().startAll(() => ({ stateMachine: new Counter() }))
    await cluster.startNew('d', { stateMachine: new Counter() })

    await cluster.settled(cluster.nodes['a']!.addMember(member('d')))

    expect(await cluster.markersOf('d').read('agreed-state')).toBeNull()
  })

  it.each([
    ['throw', failingDigest],
    ['hang', () => withDigest(() => new Promise(() => {}))],
  ])("a correct learner is promoted while the voters' digests %s too", async (_, create) => {
    const cluster = await new Cluster().startAll(() => ({ stateMachine: create() }))
    await cluster.startNew('d', { stateMachine: create() })

    await cluster.settled(cluster.nodes['a']!.addMember(member('d')))

    expect(suffrageOf(cluster, 'd')).toBe('voter')
  })

  it('a correct learner stays a learner if only its own digest fails', async () => {
    const cluster = await new Cluster().startAll(() => ({ stateMachine: withDigest(({ cents }) => String(cents)) }))
    await cluster.startNew('d', { stateMachine: failingDigest() })

    await expect(cluster.settled(cluster.nodes['a']!.addMember(member('d')))).rejects.toMatchObject({
      code: 'RAFT_TIMEOUT',
      message: expect.stringContaining('its digest may fail'),
    })
  })
})

describe('while no state has a majority', () => {
  it("a learner with the leader's state is promoted", async () => {
    const cluster = await new Cluster().startAll()
    await cluster.split()
    await cluster.startNew('d')

    await cluster.settled(cluster.nodes['a']!.addMember(member('d')))

    expect(suffrageOf(cluster, 'd')).toBe('voter')
  })

  it('a learner with another state is refused', async () => {
    const cluster = await new Cluster().startAll()
    await cluster.split()
    await cluster.startNew('d', { stateMachine: bank(2) })

    await expect(cluster.settled(cluster.nodes['a']!.addMember(member('d')))).rejects.toMatchObject({
      ...DIVERGED,
      message: expect.stringContaining("differs from the leader's"),
    })
  })
})

describe('with a member of the previous protocol version', () => {
  /** Records each message to `old` that the previous release would refuse, and drops its progress reports. */
  function watchMessagesTo(cluster: Cluster, old: string) {
    const refused: raft.Message[] = []
    cluster.rewrite = (message, to, from) => {
      const isNewResponse =
        message.type === 'membershipResponse' &&
        ('lastApplied' in message || ['diverged', 'unchecked'].includes(message.outcome))
      if (to === old && (isNewResponse || message.type === 'digestProgress')) refused.push(message)
      return from === old && message.type === 'digestProgress' ? null : message
    }
    return refused
  }

  it('a caller gets the cause in a message that it can read', async () => {
    const cluster = await new Cluster().startAll((id) => ({ isPreviousRelease: id === 'b' }))
    const refused = watchMessagesTo(cluster, 'b')
    await cluster.startNew('d', { stateMachine: slowBank(cluster.clock, TIMEOUT_MS, { rate: 2 }) })

    await expect(cluster.settled(cluster.nodes['b']!.addMember(member('d')))).rejects.toMatchObject({
      code: 'RAFT_INVALID_CONFIGURATION',
      message: expect.stringContaining('its state differs'),
    })
    expect(refused).toEqual([])
  })

  it('a leader gets no progress reports', async () => {
    const cluster = await new Cluster().startAll((id) => ({ isPreviousRelease: id === 'a' }))
    const refused = watchMessagesTo(cluster, 'a')
    await writeMany(cluster, 10)
    await cluster.startNew('d', { stateMachine: slowBank(cluster.clock, 100) })

    await cluster.settled(cluster.nodes['a']!.addMember(member('d')))

    expect(refused).toEqual([])
  })

  it('a learner is promoted after a long replay, although it cannot report progress', async () => {
    const cluster = await new Cluster().startAll()
    watchMessagesTo(cluster, 'd')
    await writeMany(cluster, 60)
    await cluster.startNew('d', { stateMachine: slowBank(cluster.clock, TIMEOUT_MS), isPreviousRelease: true })

    await cluster.settled(cluster.nodes['a']!.addMember(member('d')))

    expect(cluster.states['d']!.cents).toBe(1_060)
  })
})
