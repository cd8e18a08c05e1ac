// Automatic membership under `openCluster`: which processes vote, and which are removed.
import { memoryStorage } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ALIVE_MS, ProcessCluster, GONE_MS, LONG_GONE_MS } from '../process-cluster.js'

const DISKLESS = { storage: undefined }
let sim: ProcessCluster

beforeEach(() => {
  sim = new ProcessCluster()
})
afterEach(() => sim.stop())

/** Returns a counter of the configuration changes that the process sees from now on. */
function changesAt(id: string): () => number {
  let count = 0
  sim.of(id).node.on('configuration', () => (count += 1))
  return () => count
}

describe('joining processes with a disk', () => {
  it('joining processes are promoted so that the number of voters grows to three and then to five', async () => {
    await sim.bootstrap(['a'])
    const counts: number[] = []
    for (const id of ['b', 'c', 'd', 'e', 'f', 'g']) {
      await sim.add(id)
      counts.push(sim.voters.length)
    }
    expect(counts).toEqual([1, 3, 3, 5, 5, 5])
    expect(sim.leader.health()).toMatchObject({ faultTolerance: 2, voters: 5, wanted: 5 })
    expect(sim.warnings).toEqual([])
  })

  it('a process is not promoted to voter if the cluster already has the configured number of voters, or if the process sets votes: false', async () => {
    await sim.bootstrap(['a'], () => ({ voters: 3 }))
    await sim.add('never', { voters: 3, votes: false })
    for (const id of ['b', 'c', 'd', 'e']) await sim.add(id, { voters: 3 })
    expect(sim.voters).toEqual(['a', 'b', 'c'])
  })

  it('seven initial voters all keep their votes unless the voters option is set lower', async () => {
    const ids = [...'abcdefg']
    await sim.bootstrap(ids)
    await sim.run(GONE_MS)
    expect(sim.voters).toEqual(ids)
    for (const id of ids) {
      await sim.close(id)
      await sim.add(id, { voters: 3 })
    }
    await sim.until(() => sim.voters.length === 3)
    expect(sim.warnings).toContainEqual(expect.stringMatching(/The option voters is not set here, and another in 'a'/))
  })

  it('votes are spread across zones so that a whole zone can fail', async () => {
    await sim.bootstrap(['a', 'b', 'c'], () => ({ zone: 'north', voters: 3 }))
    await sim.add('south', { zone: 'south', voters: 3 })
    await sim.add('west', { zone: 'west', voters: 3 })
    await sim.until(() => sim.voters.includes('south') && sim.voters.includes('west'))
    const changes = changesAt('south')
    await sim.run(GONE_MS)
    expect([sim.voters.length, changes()]).toEqual([3, 0])
  })

  it('restarting a process without its `zone` option removes the zone from its member metadata, and causes no further membership change', async () => {
    await sim.bootstrap(['a', 'b', 'c'], () => ({ zone: 'north' }))
    const [id = ''] = sim.followers
    await sim.close(id)
    await sim.add(id)
    const changes = changesAt(id)
    await sim.run(ALIVE_MS / 2)
    const { members } = sim.leader.node.status().configuration
    expect([members.find((member) => member.id === id)?.metadata, changes()]).toEqual([{ 'helios.votes': 'may' }, 0])
  })

  it("member tags are preserved when the application replaces the member's metadata", async () => {
    await sim.bootstrap(['a', 'b', 'c'], () => ({ zone: 'north' }))
    await sim.run(ALIVE_MS)
    const { members } = await sim.settled(sim.of('a').node.updateMember('b', { metadata: { rack: '7' } }))
    expect(members[1]?.metadata).toEqual({ 'helios.votes': 'may', 'helios.zone': 'north', rack: '7' })
  })
})

describe('voters', () => {
  it('restarting a voter does not change the configuration', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.run(ALIVE_MS)
    const configuration = (): unknown => sim.leader.node.status().configuration
    const before = configuration()
    for (const id of ['a', 'b', 'c']) {
      await sim.close(id)
      await sim.run(ALIVE_MS)
      await sim.add(id)
      expect(configuration()).toEqual(before)
    }
    expect(sim.warnings).toEqual([])
  })

  it.each(['leads', 'follows'])(
    'when a voter that %s shuts down, a spare non-voter is promoted in its place before cluster.close() resolves',
    async (role) => {
      await sim.bootstrap(['a', 'b', 'c'])
      await sim.add('spare')
      const id = role === 'leads' ? sim.leader.node.id : sim.followers[0]!
      const beganAt = sim.clock.now()
      await sim.close(id)
      expect(sim.clock.now() - beganAt).toBeLessThan(200)
      expect(sim.voters).toEqual(['a', 'b', 'c', 'spare'].filter((each) => each !== id))
      await sim.until(() => sim.leader.health().faultTolerance === 1, 100)
    },
  )

  it('a closing voter stays up until its demotion is committed, since an election may still need its vote', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.add('spare')
    const { node } = sim.leader
    const [id = '', other = ''] = sim.followers
    node.on('configuration', ({ votersOutgoing }) => {
      if (votersOutgoing.length > 0) for (const from of [other, 'spare']) sim.network.cut(from, node.id)
    })
    const closing = sim.of(id).node
    // Keeps the process a voter after its `bye` command.
    sim.network.cut(node.id, 'spare')
    const closed = sim.of(id).close()
    await sim.run(10)
    expect(closing.status().suffrage).toBe('voter')
    sim.network.heal()
    await sim.run(170)
    expect(closing.status()).toMatchObject({ role: 'follower', suffrage: 'learner' })
    sim.network.heal()
    await sim.settled(closed)
  })

  it('a voter that is shutting down is replaced by a second spare non-voter if the preferred spare has just become unreachable', async () => {
    await sim.bootstrap(['a', 'b', 'c'], () => ({ voters: 3 }))
    for (const id of ['next', 'first']) await sim.add(id, { voters: 3 })
    const [id = ''] = sim.followers
    sim.cutOff('first')
    const beganAt = sim.clock.now()
    await sim.close(id)
    expect(sim.voters).toContain('next')
    expect(sim.clock.now() - beganAt).toBeLessThan(ALIVE_MS)
  })

  it('a closed voter stays in the configuration as a voter until another process joins to replace it', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.close('c')
    await sim.run(LONG_GONE_MS + ALIVE_MS)
    expect(sim.voters).toEqual(['a', 'b', 'c'])
    await sim.add('d')
    expect(sim.voters).toEqual(['a', 'b', 'd'])
  })

  it('a killed voter is replaced by a spare non-voter after a grace period for restarts, and is removed from the cluster much later', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.add('spare')
    const [id = ''] = sim.followers
    await sim.kill(id)
    await sim.run(GONE_MS - 200)
    expect(sim.voters).toContain(id)
    expect(sim.leader.health()).toMatchObject({ faultTolerance: 0, missing: [id] })
    await sim.run(400)
    expect(sim.voters).not.toContain(id)
    expect(sim.leader.health().faultTolerance).toBe(1)
    await sim.run(LONG_GONE_MS - GONE_MS - 500)
    expect(sim.members).toContain(id)
    await sim.run(ALIVE_MS)
    expect(sim.members).not.toContain(id)

    const back = await sim.add(id)
    expect(back.map('arrivals').has('spare')).toBe(true)
    expect([sim.members.includes(id), sim.voters.length]).toEqual([true, 3])
  })

  it('an initial member that was removed while partitioned rejoins without a restart', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const [id = ''] = sim.followers
    await sim.add('spare', { join: sim.leader.node.id })
    sim.cutOff(id)
    await sim.until(() => !sim.voters.includes(id))
    await sim.settled(sim.leader.node.removeMember(id))
    sim.network.heal()
    await sim.until(() => sim.members.includes(id))
  })

  it('a cluster that grew from three initial members to five voters returns to three voters after the two added processes close', async () => {
    await sim.bootstrap([...'abc'])
    for (const id of ['d', 'e']) await sim.add(id)
    for (const id of ['d', 'e']) await sim.close(id)
    await sim.run(GONE_MS - ALIVE_MS)
    expect(sim.voters).toHaveLength(5)
    await sim.run(2 * ALIVE_MS)
    expect(sim.voters).toEqual(['a', 'b', 'c'])
    for (const id of ['d', 'e']) await sim.add(id)
    expect(sim.leader.health()).toMatchObject({ voters: 5, faultTolerance: 2 })
  })

  it('a voter that restarts with an empty disk is immediately replaced by a spare non-voter, and rejoins as a new member', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.add('spare')
    const [id = ''] = sim.followers
    await sim.kill(id)
    const rejoined = await sim.open(id, { storage: memoryStorage() })
    await sim.until(() => !sim.voters.includes(id), ALIVE_MS)
    await sim.until(() => rejoined.health().ready)
    expect(rejoined.map('arrivals').has('spare')).toBe(true)
  })

  it('an initial member with a wiped disk rejoins the cluster even if it was removed before any leader had contacted it', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.kill('a')
    await sim.run(2 * ALIVE_MS)
    await sim.settled(sim.of('b').node.removeMember('a'))
    await sim.run(GONE_MS)
    const rejoined = await sim.open('a', { storage: memoryStorage() })
    await sim.until(() => rejoined.health().ready)
    expect(sim.voters).toEqual(['a', 'b', 'c'])
  })

  it('a voter restarted with votes: false is demoted', async () => {
    await sim.bootstrap(['a'])
    for (const id of ['b', 'c']) await sim.add(id)
    await sim.close('c')
    await sim.add('c', { votes: false })
    await sim.until(() => sim.voters.join() === 'a,b')
  })

  it("leadership moves to a voter whose `leadership` option is 'prefer', and away from a voter whose option is 'avoid'", async () => {
    await sim.bootstrap(
      ['a', 'b', 'c'],
      (id) => ({ a: { leadership: 'avoid' }, c: { leadership: 'prefer' } })[id] as object,
    )
    await sim.until(() => sim.leader.node.id === 'c')
    await sim.settled(sim.of('c').node.transferLeadership('a'))
    await sim.close('c')
    await sim.until(() => sim.leader.node.id === 'b')
    await sim.run(GONE_MS)
    expect(sim.leader.node.id).toBe('b')
  })
})

describe('rolling deployments with new process ids', () => {
  it.each([
    ['start one, then stop one', [1, -1, 1, -1, 1, -1]],
    ['stop one, then start one', [-1, 1, -1, 1, -1, 1]],
    ['start all, then stop all', [1, 1, 1, -1, -1, -1]],
  ])('a rolling deployment (%s) causes no failed write and leaves no stale members', async (_, steps) => {
    await sim.bootstrap(['a', 'b', 'c'])
    let serial = 0
    for (let round = 0; round < 6; round++) {
      for (const step of steps) {
        if (step === 1) await sim.add(`pod-${(serial += 1)}`)
        else await sim.close([...sim.running.keys()][0]!)
        await sim.settled([...sim.running.values()][0]!.map('m').set('k', serial))
      }
    }
    await sim.run(GONE_MS + 2 * ALIVE_MS)
    expect([sim.voters, sim.members]).toEqual([[...sim.running.keys()], [...sim.running.keys()]])
    expect(sim.warnings).toEqual([])
  })

  it('a finished rollout leaves three voters, so the next rollout can safely begin by stopping a process', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    for (const id of ['d', 'e', 'f']) await sim.add(id)
    for (const id of ['a', 'b', 'c']) await sim.close(id)
    await sim.close('d')
    await sim.add('g')
    expect(sim.voters).toEqual(['e', 'f', 'g'])
  })

  it('the cluster survives all five voters closing simultaneously when five spares exist', async () => {
    await sim.bootstrap([...'abcde'])
    for (const id of [...'fghij']) await sim.add(id)
    await Promise.all([...'abcde'].map((id) => sim.close(id)))
    await sim.until(() => sim.leader.health().faultTolerance === 2, ALIVE_MS)
  })

  it('the cluster survives six of nine processes closing simultaneously', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    for (const id of [...'defghi']) await sim.add(id)
    await Promise.all([...'abchie'].map((id) => sim.close(id)))
    await sim.settled(sim.of('d').map('m').set('k', 1))
    await sim.run(GONE_MS + 2 * ALIVE_MS)
    expect(sim.voters).toEqual(['d', 'f', 'g'])
  })
})

describe('diskless processes', () => {
  it('a process without a data directory can use locks, never becomes a voter, and is removed from the cluster when it closes', async () => {
    await sim.bootstrap(['a'])
    const pod = await sim.add('pod', DISKLESS)
    const holder = await sim.settled(pod.lock('one').run({}, () => pod.lock('one').holder?.id))
    expect([holder, sim.voters, pod.health().ready]).toEqual(['pod', ['a'], true])
    await sim.close('pod')
    expect(sim.members).toEqual(['a'])
  })

  it('a diskless process stops following an unresponsive leader, and queues its proposals until it has a leader again', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const { node } = await sim.add('pod', DISKLESS)
    sim.cutOff('pod')
    // Up to two election timeouts plus one tick, because a learner sets no timer for that deadline.
    await sim.run(600)
    expect(node.status().leader).toBeNull()
    const tick = { part: 'cluster', command: ['tick'] }
    const refused = node.propose(tick, { timeoutMs: 50 }).catch((error: unknown) => error)
    const kept = node.propose(tick)
    expect(await sim.settled(refused)).toMatchObject({ code: 'RAFT_NO_LEADER', outcome: 'rejected' })
    sim.network.heal()
    await sim.settled(kept)
  })

  it('twenty diskless processes can join and close concurrently', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const ids = Array.from({ length: 20 }, (_, at) => `pod-${at}`)
    await Promise.all(ids.map((id) => sim.open(id, { ...DISKLESS, join: 'b' })))
    await sim.until(() => ids.every((id) => sim.of(id).health().ready), 3_000)
    await Promise.all(ids.map((id) => sim.close(id)))
    expect([sim.members, sim.warnings]).toEqual([['a', 'b', 'c'], []])
  })

  it('a diskless process that was removed from the cluster during a partition rejoins automatically and keeps its metadata', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const pod = await sim.add('pod', DISKLESS)
    await sim.settled(pod.node.updateMember('pod', { metadata: { rack: '7' } }))
    sim.cutOff('pod')
    await sim.run(GONE_MS + ALIVE_MS)
    expect(sim.members).toEqual(['a', 'b', 'c'])
    sim.network.heal()
    await sim.until(() => pod.health().ready)
    await sim.settled(pod.map('m').set('k', 1))
    expect(pod.node.status().configuration.members[3]?.metadata).toEqual({ 'helios.votes': 'diskless', rack: '7' })
  })

  it('a diskless process rejoins automatically even if it was told of its removal while it could receive messages but not send them', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const pod = await sim.add('pod', DISKLESS)
    for (const id of ['a', 'b', 'c']) sim.network.cut('pod', id)
    await sim.until(() => !sim.members.includes('pod'))
    await sim.run(ALIVE_MS)
    sim.network.heal()
    await sim.until(() => pod.health().ready)
  })
})

describe('manually removed processes', () => {
  it('a manually removed process stays out of the cluster until it restarts', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.settled(sim.of('a').node.removeMember('c'))
    await sim.run(2 * GONE_MS)
    expect(sim.members).toEqual(['a', 'b'])
    await sim.close('c')
    await sim.open('c')
    await sim.until(() => sim.voters.length === 3)
  })
})
