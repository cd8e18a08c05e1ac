// Behaviour and warnings of `close()`, with and without `leave`, and the result of `health()`.
import { RaftNode } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { ALIVE_MS, ProcessCluster, GONE_MS } from '../process-cluster.js'

const DISKLESS = { storage: undefined }
let sim: ProcessCluster

beforeEach(() => {
  sim = new ProcessCluster()
})
afterEach(() => sim.stop())

describe('close', () => {
  it('cluster.close() logs a warning that names the voters to restart if closing this process costs the cluster its quorum', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.close('b')
    expect(sim.warnings).toEqual([])
    await sim.close('c')
    const text = "c: After this 1 of 3 voters is left, and nothing can be written: 'b' is down. Start 'b' or 'c' again"
    expect(sim.warnings).toContain(text)
  })

  it.each(['an earlier write', 'the bye command'])(
    'a voter that is shutting down is promptly replaced by a spare non-voter, even if the network lost %s',
    async (lost) => {
      await sim.bootstrap(['a', 'b', 'c'])
      await sim.add('spare')
      const [id = ''] = sim.followers
      const cluster = sim.of(id)
      sim.network.cut(id, sim.leader.node.id)
      const written = lost === 'the bye command' ? undefined : cluster.map('last').set('words', true)
      await sim.run(10)
      const closed = cluster.close()
      await sim.run(10)
      sim.network.heal()
      // Well before the session's own retry.
      await sim.until(() => !sim.voters.includes(id), 400)
      await sim.settled(Promise.all([written, closed]))
      expect(sim.leader.map('last').has('words')).toBe(written !== undefined)
    },
  )

  it("cluster.close() deregisters the process even if the leader has not yet acknowledged the process's registration", async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const opens = vi.spyOn(RaftNode.prototype, 'openSession')
    opens.mockImplementationOnce(async function (this: RaftNode, options) {
      opens.mockRestore()
      const session = await this.openSession(options)
      sim.network.cut(sim.leader.node.id, 'late')
      return session
    })
    const late = await sim.open('late')
    await sim.run(100)
    const closed = late.close()
    sim.network.heal()
    await sim.settled(closed)
    // A process that merely went silent would remain a member twenty times as long.
    await sim.run(GONE_MS + ALIVE_MS)
    expect(sim.members).toEqual(['a', 'b', 'c'])
  })

  it('cluster.close() on a follower warns about quorum loss even if another voter was killed only a moment earlier', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const [killed = '', closed = ''] = sim.followers
    await sim.kill(killed)
    await sim.close(closed)
    expect(sim.warnings).toContainEqual(expect.stringMatching(`^${closed}: After this 1 of 3 .* '${killed}' is down`))
  })

  it('cluster.close() logs no warning about a voter that has just restarted and is still registering', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const [restarted = '', closed = ''] = sim.followers
    await sim.close(restarted)
    await sim.open(restarted)
    await sim.close(closed)
    expect(sim.warnings).toEqual([])
  })

  it('close rejects unknown options, and rejects leave after the cluster was already closed', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const cluster = sim.of('c')
    await expect(cluster.close({ leav: true } as never)).rejects.toThrow("unknown option of close 'leav'")
    await expect(cluster.close(true as never)).rejects.toThrow('write close({ leave: true })')
    await sim.close('c', 'SIGTERM' as never)
    await expect(cluster.close({ leave: true })).rejects.toThrow("call node.removeMember('c')")
  })

  it('close({ leave: true }) removes the member, unless it is the last voter', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    for (const id of ['a', 'b']) await sim.close(id, { leave: true })
    await sim.settled(sim.of('c').map('m').set('k', 1))
    expect(sim.members).toEqual(['c'])
    await expect(sim.close('c', { leave: true })).rejects.toThrow("'c' can't leave: it is the last voter")
  })

  it('cluster.close({ leave: true }) is rejected, and the process keeps running, if the remaining voters would have no quorum', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.close('b')
    await sim.run(100)
    await expect(sim.close('c', { leave: true })).rejects.toThrow("would have no majority while 'b' is down")
    await sim.settled(sim.of('c').map('m').set('k', 1))
  })

  it.each([0, 200, 400])(
    'a leaving process whose task ends %i ms after the leader was killed keeps its vote, and restores the majority when it is reopened',
    async (ms) => {
      await sim.bootstrap(['a', 'b', 'c'])
      const [leaving = '', staying = ''] = sim.followers
      let endTask: (() => void) | undefined
      sim.of(leaving).lead('role', () => new Promise<void>((resolve) => (endTask = resolve)))
      await sim.until(() => endTask !== undefined)
      const refused = expect(sim.of(leaving).close({ leave: true })).rejects.toThrow(`start '${leaving}' again`)
      await sim.until(() => sim.of(leaving).health().isClosing === true)
      await sim.kill(sim.leader.node.id)
      await sim.run(ms)
      endTask?.()
      await sim.settled(refused)
      await sim.open(leaving)
      await sim.settled(sim.of(staying).map('m').set('k', 1))
      expect(sim.voters).toEqual(['a', 'b', 'c'])
    },
  )
})

describe('health', () => {
  it('cluster.health() returns the same status text in every process, before and after a voter is killed', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.add('pod', DISKLESS)
    const texts = (): readonly string[] => [...new Set([...sim.running.values()].map((each) => each.health().text))]
    expect(texts()).toEqual(['3 of 3 voters answer: one more may fail'])
    const [id = '', other = ''] = sim.followers
    await sim.kill(id)
    await sim.run(ALIVE_MS)
    expect(texts()).toEqual([`2 of 3 voters answer: none may fail. Missing: '${id}'`])
    await sim.kill(other)
    await sim.run(ALIVE_MS)
    expect(sim.of('pod').health()).toMatchObject({ faultTolerance: -1, ready: false })
  })

  it('health() names the zone that holds a majority of the votes, until the votes are spread', async () => {
    await sim.bootstrap(['a', 'b', 'c'], (id) => ({ zone: id === 'c' ? 'south' : 'north' }))
    await sim.run(ALIVE_MS)
    const text =
      "3 of 3 voters answer: one more may fail. Zone 'north' holds a majority of the votes: writes stop if it fails"
    expect(sim.of('c').health()).toMatchObject({ majorityZone: 'north', text })
    await sim.add('d', { zone: 'west' })
    await sim.until(() => sim.of('c').health().majorityZone === undefined)
  })

  it('health() also counts the outgoing voters during joint consensus', async () => {
    await sim.bootstrap(['a', 'b', 'c'], () => ({ voters: 3 }))
    await sim.add('spare', { voters: 3 })
    const { leader } = sim
    const [killed = ''] = sim.followers
    await sim.kill(killed)
    // Prevents the membership change from being committed.
    const change = leader.node.changeMembership.bind(leader.node)
    leader.node.changeMembership = (members, options) => {
      sim.network.cut(sim.followers[0] ?? '', leader.node.id)
      // The spare's check would wait for the voter that is cut off.
      return change(members, { ...options, force: true })
    }
    await sim.until(() => leader.node.status().configuration.votersOutgoing.length > 0)
    const text = `2 of 3 voters answer: none may fail. Missing: '${killed}'`
    expect(leader.health()).toMatchObject({ faultTolerance: 0, missing: [killed], text })
  })

  it('health().ready stays true during a leader change', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const pod = await sim.add('pod', DISKLESS)
    expect(pod.health().ready).toBe(true)
    await sim.kill(sim.leader.node.id)
    const seen = new Set<boolean>()
    await sim.until(() => seen.add(pod.health().ready) && sim.leader.health().faultTolerance === 0)
    expect([...seen]).toEqual([true])
  })

  it('a starting process reports health().ready only once the cluster can tolerate a failure, while an already ready process stays ready', async () => {
    await sim.bootstrap([...'abcde'])
    for (const id of ['c', 'd']) await sim.close(id)
    await sim.close('e')
    const back = await sim.add('e')
    expect([back.health().ready, sim.of('a').health().ready]).toEqual([false, true])
    await sim.add('d')
    expect(back.health().ready).toBe(true)
  })
})
