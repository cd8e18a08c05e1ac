// What a running node does while it waits for a verdict, and after each kind of verdict.
import * as raft from 'helios-raft'
import { ManualClock } from 'helios-raft/testing'
import { describe, expect, it, vi } from 'vitest'
import { AGREED_STATE_MARKER } from '../../../../src/node/failures/markers.js'
import { bank, Cluster, DIVERGED, IDS, TIMEOUT_MS } from './bank-cluster.js'

const withoutVerdicts = (message: raft.Message) => (message.type === 'digestVerdict' ? null : message)

describe('a starting member', () => {
  it('a starting member holds back proposals, non-local reads, readiness and automatic snapshots until it has agreed', async () => {
    const cluster = await new Cluster().startAll()
    cluster.rewrite = withoutVerdicts
    const node = await cluster.restart('c', { snapshot: { everyEntries: 1 } })
    const answered = vi.fn()
    const calls = Promise.all([node.propose(0), cluster.read('c'), node.ready()].map((call) => call.then(answered)))
    await cluster.clock.run(2 * TIMEOUT_MS)
    expect(answered).not.toHaveBeenCalled()
    expect(node.status()).toMatchObject({ ready: false, comparison: 'pending', snapshotIndex: 0 })
    expect(node.status().explanation).toMatch(/waits until its state has been compared/)
    expect(await cluster.settled(cluster.read('c', { consistency: 'local' }))).toBe(1_000)

    cluster.rewrite = (message) => message
    await cluster.settled(calls)
    await cluster.settled(node.waitFor(({ snapshotIndex }) => snapshotIndex > 0))
    expect(cluster.lines).not.toContainEqual(expect.stringContaining('Serving before'))
  })

  it('serves after six election timeouts without a verdict, and logs that', async () => {
    const cluster = await new Cluster().startAll()
    cluster.rewrite = withoutVerdicts
    const node = await cluster.restart('c')
    await cluster.clock.run(5.5 * TIMEOUT_MS)
    expect(node.status().ready).toBe(false)
    await cluster.clock.run(TIMEOUT_MS)
    expect(node.status().ready).toBe(true)
    expect(cluster.lines).toContainEqual(expect.stringContaining('c: Serving before a comparison'))
  })

  it('a starting member is compared in a field that follows one that is too large', { tags: 'slow' }, async () => {
    const create = (rate: number) =>
      raft.createStateMachine({
        initialState: { file: new Uint8Array(6_000_000), cents: 0 },
        apply: (state, cents: number) => (state.cents += cents * rate),
      })
    const cluster = new Cluster()
    for (const id of IDS) await cluster.start(id, { stateMachine: create(1) })
    await cluster.settled(cluster.nodes['a']!.propose(1_000))
    await cluster.crash('c')
    await cluster.markersOf('c').write(AGREED_STATE_MARKER, null)
    const node = await cluster.start('c', { stateMachine: create(0.9) })
    await expect(cluster.settled(node.ready())).rejects.toThrow(/differs from the majority's in 'cents'/)
  })

  it('answers only the latest of the requests that have arrived during its replay', { tags: 'slow' }, async () => {
    const cluster = await new Cluster().startAll()
    let open = () => {}
    const gate = new Promise<void>((resolve) => (open = resolve))
    const slow = bank()
    const apply: typeof slow.apply = async (...args) => (await gate, slow.apply(...args))
    await cluster.restart('c', { stateMachine: { ...slow, apply } })
    await cluster.compare()
    await cluster.compare()
    let responseCount = 0
    cluster.rewrite = (message) => {
      if (message.type === 'digestResponse') responseCount += 1
      return message.type === 'digestCheckRequest' ? null : message
    }
    open()
    await cluster.clock.run(TIMEOUT_MS)
    expect(responseCount).toBe(1)
  })

  it('that is contradicted while a voter is down waits without a limit, and the leader keeps serving', {
    tags: 'slow',
  }, async () => {
    const cluster = await new Cluster().startAll()
    await cluster.settled(cluster.nodes['a']!.propose(10))
    await cluster.crash('b')
    await cluster.crash('c')
    await cluster.markersOf('c').write(AGREED_STATE_MARKER, null)
    const node = await cluster.start('c', { stateMachine: bank(0.9) })
    await cluster.compare()
    await expect(cluster.read('c')).rejects.toMatchObject(DIVERGED)
    expect(await cluster.settled(cluster.read('a'))).toBe(1_010)
    await cluster.start('b')
    await cluster.compare()
    expect(node.status().failure?.code).toBe('RAFT_DIVERGED')
  })
})

it('a contradicted member does not agree with another starting one while its objector is cut off', {
  tags: 'slow',
}, async () => {
  const cluster = await new Cluster().startAll()
  for (const id of ['b', 'c']) {
    await cluster.crash(id)
    await cluster.markersOf(id).write(AGREED_STATE_MARKER, null)
  }
  await cluster.start('b', { stateMachine: bank(0.9) })
  await cluster.compare()
  cluster.network.partition(['a'], ['b', 'c'])
  await cluster.start('c', { stateMachine: bank(0.9) })
  await cluster.compare()
  for (const id of ['b', 'c']) await expect(cluster.settled(cluster.read(id))).rejects.toMatchObject(DIVERGED)
  cluster.network.heal()
  await cluster.compare()
  for (const id of ['b', 'c']) await cluster.restart(id)
  await cluster.compare()
  for (const id of IDS) expect(await cluster.settled(cluster.read(id))).toBe(1_000)
})

describe('a split', () => {
  it('a split refuses proposals, sessions and non-local reads, and names the field, the causes and the way out', async () => {
    const cluster = await new Cluster().startAll()
    const session = await cluster.settled(cluster.nodes['a']!.openSession())
    await cluster.split()
    const message = expect.stringMatching(/in 'cents'.*a \| b \| c.*not deterministic.*repair-a-divergence/)
    for (const [id, node] of Object.entries(cluster.nodes)) {
      for (const call of [
        () => node.propose(1),
        () => node.openSession(),
        () => cluster.read(id, { consistency: 'lease' }),
      ]) {
        await expect(cluster.settled<unknown>(call())).rejects.toMatchObject({
          ...DIVERGED,
          outcome: 'rejected',
          message,
        })
      }
      expect(node.status()).toMatchObject({ ready: false, comparison: 'contradicted', explanation: message })
    }
    await expect(cluster.settled(session.propose(1))).rejects.toMatchObject(DIVERGED)
    expect(await cluster.settled(cluster.read('c', { consistency: 'local' }))).toBe(1_002)
  })

  it('a split ends the calls in progress, whose answers would come from the state in doubt', async () => {
    const cluster = await new Cluster().startAll()
    cluster.rewrite = (message) => (/^(propose|readIndex)Request$/.test(message.type) ? null : message)
    const patient = { timeoutMs: 60_000 }
    const calls = Promise.allSettled([cluster.nodes['b']!.propose(1, patient), cluster.read('b', patient)])
    await cluster.split()
    expect(await calls).toMatchObject([
      { reason: { ...DIVERGED, outcome: 'unknown', message: expect.stringContaining("in 'cents'") } },
      { reason: { ...DIVERGED, outcome: 'rejected' } },
    ])
  })

  it('a split leaves backups, snapshots, transfers and removals working, and a sole member serves again', {
    tags: 'slow',
  }, async () => {
    const cluster = await new Cluster().startAll()
    await cluster.split()
    const node = cluster.nodes['b']!
    const backUp = async () => {
      let sizeBytes = 0
      for await (const chunk of node.backup()) sizeBytes += chunk.length
      return sizeBytes
    }
    expect(await cluster.settled(backUp())).toBeGreaterThan(0)
    await cluster.settled(cluster.nodes['a']!.transferLeadership('b'))
    await cluster.settled(node.removeMember('a'))
    await cluster.compare()
    expect(node.status().comparison).toBe('contradicted')
    await cluster.settled(node.removeMember('c'))
    await cluster.clock.run(0)
    expect(node.status()).toMatchObject({ ready: true, divergence: null })
    expect(await cluster.settled(cluster.read('b'))).toBe(1_001)
  })

  it("in a window isn't ended by a new leader that has compared no window yet", { tags: 'slow' }, async () => {
    const create = (fill: number) =>
      raft.createStateMachine({
        initialState: { files: new Map(Array.from({ length: 8 }, (_, at) => [at, new Uint8Array(1e6).fill(fill)])) },
        apply: () => null,
      })
    const cluster = new Cluster(['a', 'b'])
    await cluster.start('a', { stateMachine: create(1) })
    const follower = await cluster.start('b', { stateMachine: create(2) })
    await cluster.settled(follower.waitFor(({ comparison }) => comparison === 'contradicted'))
    await cluster.crash('a')
    const outcomes = new Set<string>()
    cluster.rewrite = (message, to) => {
      if (message.type === 'digestVerdict') outcomes.add(message.outcome)
      return to === 'a' && message.type === 'requestVote' ? null : message
    }
    const leader = await cluster.start('a', { stateMachine: create(1) })
    await cluster.compare()
    expect(leader.isLeader).toBe(true)
    expect([...outcomes]).toEqual(['contradicted'])
    await expect(cluster.settled(follower.propose(1))).rejects.toMatchObject(DIVERGED)
  })

  it("a split isn't brought back by a member that has missed its end", { tags: 'slow' }, async () => {
    const cluster = await new Cluster().startAll()
    await cluster.start('d', { bootstrap: undefined })
    await cluster.settled(cluster.nodes['a']!.addMember({ id: 'd', address: 'd', suffrage: 'learner' }))
    await cluster.compare()
    await cluster.settled(cluster.nodes['a']!.propose(0))
    await cluster.split()
    cluster.rewrite = (message, to) => (to === 'd' ? null : message)
    for (const id of ['b', 'c']) cluster.states[id]!.cents = 1_000
    await cluster.compare()
    expect(cluster.nodes['d']!.status().comparison).toBe('contradicted')
    await cluster.crash('c')
    await cluster.crash('b')
    cluster.rewrite = (message) => message
    cluster.lines.length = 0
    await cluster.start('b')
    await cluster.compare()
    expect(cluster.lines).not.toContainEqual(expect.stringContaining('Refusing calls'))
    for (const id of ['a', 'b', 'd']) {
      expect(cluster.nodes[id]!.status()).toMatchObject({ ready: true, divergence: null })
    }
  })

  it("a split isn't ended by an older verdict that arrives late", { tags: 'slow' }, async () => {
    const cluster = await new Cluster().startAll()
    let agreed: raft.Message | undefined
    cluster.rewrite = (message, to) => (message.type === 'digestVerdict' && to === 'b' ? (agreed ??= message) : message)
    await cluster.compare()
    cluster.rewrite = (message) => message
    cluster.states['a']!.cents += 1
    cluster.states['c']!.cents += 2
    await cluster.compare()
    cluster.rewrite = (message, to) => (message.type === 'digestVerdict' && to === 'b' ? agreed! : message)
    await cluster.compare()
    expect(cluster.nodes['b']!.status().comparison).toBe('contradicted')
  })
})

describe('an outvoted member', { tags: 'slow' }, () => {
  it.each(['a', 'c'])(
    'an outvoted member is still explained by a restarted leader, until it agrees again (%s)',
    async (wrong) => {
      const cluster = await new Cluster().startAll()
      cluster.states[wrong]!.cents += 1
      await cluster.compare()
      const [one = '', other = ''] = IDS.filter((id) => id !== wrong)
      const node = await cluster.restart(one)
      await cluster.settled(node.ready())
      if (!node.isLeader) await cluster.settled(cluster.nodes[other]!.transferLeadership(one))
      await cluster.compare()
      expect(node.status().divergence).toMatchObject({ groups: [[one, other], [wrong]], fields: ['cents'] })
      await cluster.settled((await cluster.restart(wrong)).ready())
      await cluster.clock.run(TIMEOUT_MS)
      expect(IDS.map((id) => cluster.nodes[id]!.status().divergence)).toEqual([null, null, null])
    },
  )

  it('an outvoted member is compared again soon if its verdict is lost, and then stops (H74)', async () => {
    const cluster = await new Cluster().startAll()
    cluster.states['c']!.cents += 1
    cluster.rewrite = withoutVerdicts
    await cluster.settled(cluster.nodes['a']!.waitFor(({ divergence }) => divergence !== null))
    cluster.rewrite = (message) => message
    await cluster.clock.run(5 * TIMEOUT_MS)
    expect(cluster.nodes['c']!.status().role).toBe('failed')
  })

  it("answers no local read, and keeps its log from the leader's snapshot, if its replay differs again", async () => {
    const cluster = await new Cluster().startAll()
    await cluster.crash('c')
    const leader = cluster.nodes['a']!
    leader.reconfigure({ snapshot: { trailingEntries: 0 } })
    await cluster.settled(leader.propose(1))
    await cluster.compare()
    await cluster.settled(leader.takeSnapshot())
    let open = () => {}
    const gate = new Promise<void>((resolve) => (open = resolve))
    const slow = bank(0.9)
    const apply: typeof slow.apply = async (...args) => (await gate, slow.apply(...args))
    const node = await cluster.start('c', { stateMachine: { ...slow, apply } })
    const read = cluster.read('c', { consistency: 'local', timeoutMs: 60_000 }).catch((error: unknown) => error)
    await cluster.clock.run(4 * TIMEOUT_MS)
    open()
    expect(await cluster.settled(read)).toMatchObject({ code: 'RAFT_STOPPED' })
    expect(node.status().explanation).toMatch(/replaying its log gives another state.*'cents'/)
    await cluster.crash('c')
    expect(await cluster.storages['c']!.snapshotStore.latest()).toBeNull()
  })

  it("an outvoted member stays off if its snapshot is past the verdict, until it is started with 'report'", async () => {
    const cluster = await new Cluster().startAll()
    await cluster.passEarlyComparisons()
    cluster.states['c']!.cents += 1
    let verdict: raft.Message | undefined
    cluster.rewrite = (message, to) => {
      if (to !== 'c' || message.type !== 'digestVerdict') return message
      verdict ??= message
      return null
    }
    await cluster.clock.runUntil(() => verdict !== undefined, { stepMs: 10, withinMs: 20_000 })
    await cluster.settled(cluster.nodes['c']!.propose(1))
    await cluster.settled(cluster.nodes['c']!.takeSnapshot())
    cluster.rewrite = (message, to) => (to === 'c' && message.type === 'heartbeat' ? verdict! : message)
    await cluster.clock.run(TIMEOUT_MS / 2)
    cluster.rewrite = (message) => message
    await expect(cluster.restart('c')).rejects.toMatchObject({
      ...DIVERGED,
      message: expect.stringContaining('stays off'),
    })
    await cluster.settled((await cluster.restart('c', { onDivergence: 'report' })).ready())
    expect(await cluster.markersOf('c').read(AGREED_STATE_MARKER)).toBeNull()
  })
})

describe('the stored answer', () => {
  it('the stored answer is ignored with a warning if it is damaged', async () => {
    const cluster = await new Cluster(['a']).startAll()
    await cluster.crash('a')
    const text = await cluster.markersOf('a').read(AGREED_STATE_MARKER)
    await cluster.markersOf('a').write(
      AGREED_STATE_MARKER,
      text!.replace(/\d\]\]/, (digit) => (digit === '0]]' ? '1]]' : '0]]')),
    )
    await cluster.settled((await cluster.start('a')).ready())
    expect(cluster.lines).toContainEqual(expect.stringContaining('Stored answer damaged'))
  })

  it('the stored answer is ignored if it belongs to another log', async () => {
    const cluster = await new Cluster(['a']).startAll()
    const other = await new Cluster(['a']).startAll()
    await Promise.all([cluster.crash('a'), other.crash('a')])
    await cluster.markersOf('a').write(AGREED_STATE_MARKER, await other.markersOf('a').read(AGREED_STATE_MARKER))
    await cluster.settled((await cluster.start('a', { stateMachine: bank(0.9) })).ready())
    expect(cluster.states['a']!.cents).toBe(900)
  })

  it("the stored answer is written once for each index, and a failed write doesn't stop the node", {
    tags: 'slow',
  }, async () => {
    const cluster = await new Cluster().startAll()
    const write = vi.spyOn(cluster.markersOf('c'), 'write')
    await cluster.compare()
    expect(write).not.toHaveBeenCalled()
    write.mockRejectedValueOnce(new Error('no space left on device'))
    await cluster.settled(cluster.nodes['c']!.propose(1))
    await cluster.compare()
    await cluster.compare()
    expect(write).toHaveBeenCalledTimes(2)
    expect(cluster.lines).toEqual(["c: The majority's answer was not stored"])
  })

  it('the stored answer does not hold up the replay if an asynchronous digest hangs', async () => {
    const cluster = new Cluster(['a'])
    await cluster.settled(
      (await cluster.start('a', { stateMachine: { ...bank(), digest: async () => 'x' } })).propose(1),
    )
    await cluster.compare()
    const node = await cluster.restart('a', { stateMachine: { ...bank(), digest: () => new Promise(() => {}) } })
    await cluster.settled(node.ready())
    expect(cluster.lines).toContainEqual(expect.stringContaining('Digest failed'))
  })
})

describe('a clean stop', () => {
  it.each([
    { limit: 'half of transferMs', transferMs: 400, limitMs: 200 },
    { limit: 'as long as a comparison lasts', transferMs: 30_000, limitMs: 2.5 * TIMEOUT_MS },
  ])('waits for its comparison at most $limit', async ({ transferMs, limitMs }) => {
    const cluster = await new Cluster().startAll()
    await cluster.passEarlyComparisons()
    await cluster.settled(cluster.nodes['c']!.propose(1))
    cluster.rewrite = withoutVerdicts
    const beganAt = cluster.clock.now()
    await cluster.settled(cluster.nodes['c']!.stop({ transferMs }))
    expect(cluster.clock.now() - beganAt).toBeGreaterThanOrEqual(limitMs)
    expect(cluster.clock.now() - beganAt).toBeLessThan(limitMs + 50)
  })

  it("a clean stop doesn't take over leadership while it waits for its comparison", async () => {
    const cluster = await new Cluster().startAll()
    const leader = cluster.nodes['a']!
    const { currentTerm } = leader.status()
    await cluster.settled(cluster.nodes['c']!.propose(1))
    cluster.rewrite = withoutVerdicts
    const stopped = cluster.nodes['c']!.stop({ transferMs: 400 })
    await cluster.clock.run(10)
    await expect(cluster.settled(leader.transferLeadership('c'))).rejects.toMatchObject({ code: 'RAFT_TIMEOUT' })
    await cluster.settled(stopped)
    expect(leader.status()).toMatchObject({ role: 'leader', currentTerm })
  })

  it('a clean stop ends although a test no longer advances its clock', async () => {
    const clock = new ManualClock()
    const transport = new raft.MemoryNetwork().transport('a')
    const bootstrap = [{ id: 'a', address: 'a' }]
    const node = new raft.RaftNode({
      id: 'a',
      bootstrap,
      clock,
      stateMachine: bank(),
      transport,
      ...raft.memoryStorage(),
    })
    await clock.settle(node.start().then(() => node.propose(1)))
    await node.stop()
    expect(node.status().role).toBe('stopped')
  })
})
