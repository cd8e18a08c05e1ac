// Automatic membership under `openCluster`: which processes vote, and which are removed.
import { memoryStorage } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ALIVE_MS, Fleet, GONE_MS, LONG_GONE_MS } from './fleet.js'

const DISKLESS = { storage: undefined }
let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})
afterEach(() => fleet.stop())

/** Returns a counter of the configuration changes that the process sees from now on. */
function changesAt(id: string): () => number {
  let count = 0
  fleet.of(id).node.on('configuration', () => (count += 1))
  return () => count
}

describe('joining processes with a disk', () => {
  it('joining processes are promoted so that the number of voters grows to three and then to five', async () => {
    await fleet.found(['a'])
    const counts: number[] = []
    for (const id of ['b', 'c', 'd', 'e', 'f', 'g']) {
      await fleet.add(id)
      counts.push(fleet.voters.length)
    }
    expect(counts).toEqual([2, 3, 3, 5, 5, 5])
    expect(fleet.leader.health()).toMatchObject({ bears: 2, voters: 5, wanted: 5 })
    expect(fleet.warnings).toEqual([])
  })

  it('no process is promoted beyond the voters option, or if it has votes: false', async () => {
    await fleet.found(['a'], () => ({ voters: 3 }))
    await fleet.add('never', { voters: 3, votes: false })
    for (const id of ['b', 'c', 'd', 'e']) await fleet.add(id, { voters: 3 })
    expect(fleet.voters).toEqual(['a', 'b', 'c'])
  })

  it('seven initial voters all keep their votes unless the voters option is set lower', async () => {
    const ids = [...'abcdefg']
    await fleet.found(ids)
    await fleet.run(GONE_MS)
    expect(fleet.voters).toEqual(ids)
    for (const id of ids) {
      await fleet.close(id)
      await fleet.add(id, { voters: 3 })
    }
    await fleet.until(() => fleet.voters.length === 3)
    expect(fleet.warnings).toContainEqual(
      expect.stringMatching(/The option voters is not set here, and another in 'a'/),
    )
  })

  it('votes are spread across zones so that a whole zone can fail', async () => {
    await fleet.found(['a', 'b', 'c'], () => ({ zone: 'north', voters: 3 }))
    await fleet.add('south', { zone: 'south', voters: 3 })
    await fleet.add('west', { zone: 'west', voters: 3 })
    await fleet.until(() => fleet.voters.includes('south') && fleet.voters.includes('west'))
    const changes = changesAt('south')
    await fleet.run(GONE_MS)
    expect([fleet.voters.length, changes()]).toEqual([3, 0])
  })

  it('a member tag is removed when the process restarts without the option, with no further changes', async () => {
    await fleet.found(['a', 'b', 'c'], () => ({ zone: 'north' }))
    const [id = ''] = fleet.followers
    await fleet.close(id)
    await fleet.add(id)
    const changes = changesAt(id)
    await fleet.run(ALIVE_MS / 2)
    const { members } = fleet.leader.node.status().configuration
    expect([members.find((member) => member.id === id)?.metadata, changes()]).toEqual([{ 'helios.votes': 'may' }, 0])
  })

  it("member tags are preserved when the application replaces the member's metadata", async () => {
    await fleet.found(['a', 'b'], () => ({ zone: 'north' }))
    await fleet.run(ALIVE_MS)
    const { members } = await fleet.settled(fleet.of('a').node.updateMember('b', { metadata: { rack: '7' } }))
    expect(members[1]?.metadata).toEqual({ 'helios.votes': 'may', 'helios.zone': 'north', rack: '7' })
  })
})

describe('voters', () => {
  it('restarting a voter does not change the configuration', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.run(ALIVE_MS)
    const configuration = (): unknown => fleet.leader.node.status().configuration
    const before = configuration()
    for (const id of ['a', 'b', 'c']) {
      await fleet.close(id)
      await fleet.run(ALIVE_MS)
      await fleet.add(id)
      expect(configuration()).toEqual(before)
    }
    expect(fleet.warnings).toEqual([])
  })

  it.each(['leads', 'follows'])('a voter that %s passes its vote to a spare before close resolves', async (role) => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.add('spare')
    const id = role === 'leads' ? fleet.leader.node.id : fleet.followers[0]!
    const beganAt = fleet.clock.now()
    await fleet.close(id)
    expect(fleet.clock.now() - beganAt).toBeLessThan(200)
    expect(fleet.voters).toEqual(['a', 'b', 'c', 'spare'].filter((each) => each !== id))
    await fleet.until(() => fleet.leader.health().bears === 1, 100)
  })

  it('a closing voter stays up until its demotion is committed, since an election may still need its vote', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.add('spare')
    const { node } = fleet.leader
    const [id = '', other = ''] = fleet.followers
    node.on('configuration', ({ votersOutgoing }) => {
      if (votersOutgoing.length > 0) for (const from of [other, 'spare']) fleet.network.cut(from, node.id)
    })
    const closing = fleet.of(id).node
    // Keeps the process a voter after its `bye` command.
    fleet.network.cut(node.id, 'spare')
    const closed = fleet.of(id).close()
    await fleet.run(10)
    expect(closing.status().suffrage).toBe('voter')
    fleet.network.heal()
    await fleet.run(170)
    expect(closing.status()).toMatchObject({ role: 'follower', suffrage: 'learner' })
    fleet.network.heal()
    await fleet.settled(closed)
  })

  it('a closing voter passes its vote to the next spare if the first has just failed', async () => {
    await fleet.found(['a', 'b', 'c'], () => ({ voters: 3 }))
    for (const id of ['next', 'first']) await fleet.add(id, { voters: 3 })
    const [id = ''] = fleet.followers
    fleet.cutOff('first')
    const beganAt = fleet.clock.now()
    await fleet.close(id)
    expect(fleet.voters).toContain('next')
    expect(fleet.clock.now() - beganAt).toBeLessThan(ALIVE_MS)
  })

  it('a voter that closed without a spare remains a voter until a spare joins', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.close('c')
    await fleet.run(LONG_GONE_MS + ALIVE_MS)
    expect(fleet.voters).toEqual(['a', 'b', 'c'])
    await fleet.add('d')
    expect(fleet.voters).toEqual(['a', 'b', 'd'])
  })

  it('a killed voter is replaced after the restart grace period, and removed much later', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.add('spare')
    const [id = ''] = fleet.followers
    await fleet.kill(id)
    await fleet.run(GONE_MS - 200)
    expect(fleet.voters).toContain(id)
    expect(fleet.leader.health()).toMatchObject({ bears: 0, missing: [id] })
    await fleet.run(400)
    expect(fleet.voters).not.toContain(id)
    expect(fleet.leader.health().bears).toBe(1)
    await fleet.run(LONG_GONE_MS - GONE_MS - 500)
    expect(fleet.members).toContain(id)
    await fleet.run(ALIVE_MS)
    expect(fleet.members).not.toContain(id)

    const back = await fleet.add(id)
    expect(back.map('arrivals').has('spare')).toBe(true)
    expect([fleet.members.includes(id), fleet.voters.length]).toEqual([true, 3])
  })

  it('an initial member that was removed while partitioned rejoins without a restart', async () => {
    await fleet.found(['a', 'b', 'c'])
    const [id = ''] = fleet.followers
    await fleet.add('spare', { join: fleet.leader.node.id })
    fleet.cutOff(id)
    await fleet.until(() => !fleet.voters.includes(id))
    await fleet.settled(fleet.leader.node.removeMember(id))
    fleet.network.heal()
    await fleet.until(() => fleet.members.includes(id))
  })

  it('five voters shrink to three only after two have been down for a long time', async () => {
    await fleet.found([...'abcde'])
    const gone = fleet.followers.slice(0, 2)
    for (const id of gone) await fleet.kill(id)
    await fleet.run(LONG_GONE_MS - ALIVE_MS)
    expect(fleet.voters).toHaveLength(5)
    await fleet.run(2 * ALIVE_MS)
    expect(fleet.leader.health()).toMatchObject({ voters: 3, bears: 1 })
    for (const id of gone) await fleet.add(id)
    expect(fleet.leader.health()).toMatchObject({ voters: 5, bears: 2 })
  })

  it('five voters shrink to three sooner if two were closed gracefully', async () => {
    await fleet.found([...'abcde'])
    for (const id of ['d', 'e']) await fleet.close(id)
    await fleet.run(GONE_MS - ALIVE_MS)
    expect(fleet.voters).toHaveLength(5)
    await fleet.run(2 * ALIVE_MS)
    expect(fleet.voters).toEqual(['a', 'b', 'c'])
  })

  it('a voter that returns without its disk is replaced by a spare immediately and rejoins as a new member', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.add('spare')
    const [id = ''] = fleet.followers
    await fleet.kill(id)
    const anew = await fleet.open(id, { storage: memoryStorage() })
    await fleet.until(() => !fleet.voters.includes(id), ALIVE_MS)
    await fleet.until(() => anew.health().ready)
    expect(anew.map('arrivals').has('spare')).toBe(true)
  })

  it('a wiped initial member rejoins even if it was removed before any leader contacted it', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.kill('a')
    await fleet.run(2 * ALIVE_MS)
    await fleet.settled(fleet.of('b').node.removeMember('a'))
    await fleet.run(GONE_MS)
    const anew = await fleet.open('a', { storage: memoryStorage() })
    await fleet.until(() => anew.health().ready)
    expect(fleet.voters).toEqual(['a', 'b', 'c'])
  })

  it('a voter restarted with votes: false is demoted', async () => {
    await fleet.found(['a'])
    for (const id of ['b', 'c']) await fleet.add(id)
    await fleet.close('c')
    await fleet.add('c', { votes: false })
    await fleet.until(() => fleet.voters.join() === 'a,b')
  })

  it("leadership moves to a voter with leadership 'prefer', and away from one with 'avoid'", async () => {
    await fleet.found(['a', 'b', 'c'], (id) => ({ a: { leads: 'seldom' }, c: { leads: 'rather' } })[id] as object)
    await fleet.until(() => fleet.leader.node.id === 'c')
    await fleet.settled(fleet.of('c').node.transferLeadership('a'))
    await fleet.close('c')
    await fleet.until(() => fleet.leader.node.id === 'b')
    await fleet.run(GONE_MS)
    expect(fleet.leader.node.id).toBe('b')
  })
})

describe('rolling deployments with new process ids', () => {
  it.each([
    ['start one, then stop one', [1, -1, 1, -1, 1, -1]],
    ['stop one, then start one', [-1, 1, -1, 1, -1, 1]],
    ['start all, then stop all', [1, 1, 1, -1, -1, -1]],
  ])('a rolling deployment (%s) fails no write and leaves no stale members', async (_, steps) => {
    await fleet.found(['a', 'b', 'c'])
    let serial = 0
    for (let round = 0; round < 6; round++) {
      for (const step of steps) {
        if (step === 1) await fleet.add(`pod-${(serial += 1)}`)
        else await fleet.close([...fleet.running.keys()][0]!)
        await fleet.settled([...fleet.running.values()][0]!.map('m').set('k', serial))
      }
    }
    await fleet.run(GONE_MS + 2 * ALIVE_MS)
    expect([fleet.voters, fleet.members]).toEqual([[...fleet.running.keys()], [...fleet.running.keys()]])
    expect(fleet.warnings).toEqual([])
  })

  it('a finished rollout leaves three voters, so the next one can begin by stopping a process', async () => {
    await fleet.found(['a', 'b', 'c'])
    for (const id of ['d', 'e', 'f']) await fleet.add(id)
    for (const id of ['a', 'b', 'c']) await fleet.close(id)
    await fleet.close('d')
    await fleet.add('g')
    expect(fleet.voters).toEqual(['e', 'f', 'g'])
  })

  it('the cluster survives all five voters closing simultaneously when five spares exist', async () => {
    await fleet.found([...'abcde'])
    for (const id of [...'fghij']) await fleet.add(id)
    await Promise.all([...'abcde'].map((id) => fleet.close(id)))
    await fleet.until(() => fleet.leader.health().bears === 2, ALIVE_MS)
  })

  it('the cluster survives six of nine processes closing simultaneously', async () => {
    await fleet.found(['a', 'b', 'c'])
    for (const id of [...'defghi']) await fleet.add(id)
    await Promise.all([...'abchie'].map((id) => fleet.close(id)))
    await fleet.settled(fleet.of('d').map('m').set('k', 1))
    await fleet.run(GONE_MS + 2 * ALIVE_MS)
    expect(fleet.voters).toEqual(['d', 'f', 'g'])
  })
})

describe('diskless processes', () => {
  it('a diskless process uses locks and maps, never votes, and leaves the membership on close', async () => {
    await fleet.found(['a'])
    const pod = await fleet.add('pod', DISKLESS)
    const holder = await fleet.settled(pod.lock('one').run({}, () => pod.lock('one').holder?.id))
    expect([holder, fleet.voters, pod.health().ready]).toEqual(['pod', ['a'], true])
    await fleet.close('pod')
    expect(fleet.members).toEqual(['a'])
  })

  it('a diskless process drops an unresponsive leader as a voter does, and holds its proposals for the next', async () => {
    await fleet.found(['a', 'b', 'c'])
    const { node } = await fleet.add('pod', DISKLESS)
    fleet.cutOff('pod')
    // Up to two election timeouts plus one tick, because a learner sets no timer for that deadline.
    await fleet.run(600)
    expect(node.status().leader).toBeNull()
    const tick = { part: 'cluster', command: ['tick'] }
    const refused = node.propose(tick, { timeoutMs: 50 }).catch((error: unknown) => error)
    const kept = node.propose(tick)
    expect(await fleet.settled(refused)).toMatchObject({ code: 'RAFT_NO_LEADER', outcome: 'rejected' })
    fleet.network.heal()
    await fleet.settled(kept)
  })

  it('twenty diskless processes can join and close concurrently', async () => {
    await fleet.found(['a', 'b', 'c'])
    const ids = Array.from({ length: 20 }, (_, at) => `pod-${at}`)
    await Promise.all(ids.map((id) => fleet.open(id, { ...DISKLESS, join: 'b' })))
    await fleet.until(() => ids.every((id) => fleet.of(id).health().ready), 3_000)
    await Promise.all(ids.map((id) => fleet.close(id)))
    expect([fleet.members, fleet.warnings]).toEqual([['a', 'b', 'c'], []])
  })

  it('a diskless process is removed while partitioned, and rejoins automatically with its metadata', async () => {
    await fleet.found(['a', 'b', 'c'])
    const pod = await fleet.add('pod', DISKLESS)
    await fleet.settled(pod.node.updateMember('pod', { metadata: { rack: '7' } }))
    fleet.cutOff('pod')
    await fleet.run(GONE_MS + ALIVE_MS)
    expect(fleet.members).toEqual(['a', 'b', 'c'])
    fleet.network.heal()
    await fleet.until(() => pod.health().ready)
    await fleet.settled(pod.map('m').set('k', 1))
    expect(pod.node.status().configuration.members[3]?.metadata).toEqual({ 'helios.votes': 'diskless', rack: '7' })
  })

  it('a diskless process also rejoins if it learned of its removal during a one-way partition', async () => {
    await fleet.found(['a', 'b', 'c'])
    const pod = await fleet.add('pod', DISKLESS)
    for (const id of ['a', 'b', 'c']) fleet.network.cut('pod', id)
    await fleet.until(() => !fleet.members.includes('pod'))
    await fleet.run(ALIVE_MS)
    fleet.network.heal()
    await fleet.until(() => pod.health().ready)
  })
})

describe('manually removed processes', () => {
  it('a manually removed process stays out of the cluster until it restarts', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.settled(fleet.of('a').node.removeMember('c'))
    await fleet.run(2 * GONE_MS)
    expect(fleet.members).toEqual(['a', 'b'])
    await fleet.close('c')
    await fleet.open('c')
    await fleet.until(() => fleet.voters.length === 3)
  })
})
