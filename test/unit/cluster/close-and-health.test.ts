// Behaviour and warnings of `close()`, with and without `leave`, and the result of `health()`.
import { RaftNode } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { ALIVE_MS, Fleet, GONE_MS } from './fleet.js'

const DISKLESS = { storage: undefined }
let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})
afterEach(() => fleet.stop())

describe('close', () => {
  it('close warns and names the affected voters if it makes the cluster lose quorum', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.close('b')
    expect(fleet.warnings).toEqual([])
    await fleet.close('c')
    const text = "c: After this 1 of 3 voters is left, and nothing can be written: 'b' is down. Start 'b' or 'c' again"
    expect(fleet.warnings).toContain(text)
  })

  it.each(['an earlier write', 'the bye command'])(
    'close passes the vote to a spare promptly even if %s was lost in transit',
    async (lost) => {
      await fleet.found(['a', 'b', 'c'])
      await fleet.add('spare')
      const [id = ''] = fleet.followers
      const cluster = fleet.of(id)
      fleet.network.cut(id, fleet.leader.node.id)
      const written = lost === 'the bye command' ? undefined : cluster.map('last').set('words', true)
      await fleet.run(10)
      const closed = cluster.close()
      await fleet.run(10)
      fleet.network.heal()
      // Well before the session's own retry.
      await fleet.until(() => !fleet.voters.includes(id), 400)
      await fleet.settled(Promise.all([written, closed]))
      expect(fleet.leader.map('last').has('words')).toBe(written !== undefined)
    },
  )

  it("close notifies the cluster even if the process's `hello` command is still unacknowledged", async () => {
    await fleet.found(['a', 'b', 'c'])
    const opens = vi.spyOn(RaftNode.prototype, 'openSession')
    opens.mockImplementationOnce(async function (this: RaftNode, options) {
      opens.mockRestore()
      const session = await this.openSession(options)
      fleet.network.cut(fleet.leader.node.id, 'late')
      return session
    })
    const late = await fleet.open('late')
    await fleet.run(100)
    const closed = late.close()
    fleet.network.heal()
    await fleet.settled(closed)
    // A process that merely went silent would remain a member twenty times as long.
    await fleet.run(GONE_MS + ALIVE_MS)
    expect(fleet.members).toEqual(['a', 'b', 'c'])
  })

  it('a process promoted while closing gives up its vote, so the only other voter can still commit', async () => {
    await fleet.found(['a'])
    const { node } = fleet.of('a')
    const change = node.changeMembership.bind(node)
    const held = vi.spyOn(node, 'changeMembership').mockRejectedValue(new Error('not yet'))
    await fleet.add('b')
    const closed = fleet.of('b').close()
    await fleet.settled(Promise.all([change(held.mock.lastCall?.[0] ?? []), closed]))
    await fleet.settled(fleet.of('a').map('m').set('k', 1))
    expect(fleet.voters).toEqual(['a'])
  })

  it('close on a follower warns about quorum loss even before it has noticed that a voter was killed', async () => {
    await fleet.found(['a', 'b', 'c'])
    const [killed = '', closed = ''] = fleet.followers
    await fleet.kill(killed)
    await fleet.close(closed)
    expect(fleet.warnings).toContainEqual(expect.stringMatching(`^${closed}: After this 1 of 3 .* '${killed}' is down`))
  })

  it('close rejects unknown options, and rejects leave after the cluster was already closed', async () => {
    await fleet.found(['a', 'b', 'c'])
    const cluster = fleet.of('c')
    await expect(cluster.close({ leav: true } as never)).rejects.toThrow("unknown option of close 'leav'")
    await expect(cluster.close(true as never)).rejects.toThrow('write close({ leave: true })')
    await fleet.close('c', 'SIGTERM' as never)
    await expect(cluster.close({ leave: true })).rejects.toThrow("call node.removeMember('c')")
  })

  it('close({ leave: true }) removes the member, unless it is the last voter', async () => {
    await fleet.found(['a', 'b', 'c'])
    for (const id of ['a', 'b']) await fleet.close(id, { leave: true })
    await fleet.settled(fleet.of('c').map('m').set('k', 1))
    expect(fleet.members).toEqual(['c'])
    await expect(fleet.close('c', { leave: true })).rejects.toThrow("'c' can't leave: it is the last voter")
  })

  it('close({ leave: true }) is rejected and closes nothing if the remaining voters would have no quorum', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.close('b')
    await fleet.run(100)
    await expect(fleet.close('c', { leave: true })).rejects.toThrow("would have no majority while 'b' is down")
    await fleet.settled(fleet.of('c').map('m').set('k', 1))
  })
})

describe('health', () => {
  it('health() returns the same text on every process', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.add('pod', DISKLESS)
    const texts = (): readonly string[] => [...new Set([...fleet.running.values()].map((each) => each.health().text))]
    expect(texts()).toEqual(['3 of 3 voters answer: one more may fail'])
    const [id = '', other = ''] = fleet.followers
    await fleet.kill(id)
    await fleet.run(ALIVE_MS)
    expect(texts()).toEqual([`2 of 3 voters answer: none may fail. Missing: '${id}'`])
    await fleet.kill(other)
    await fleet.run(ALIVE_MS)
    expect(fleet.of('pod').health()).toMatchObject({ bears: -1, ready: false })
  })

  it('health() also counts the outgoing voters during joint consensus', async () => {
    await fleet.found(['a', 'b', 'c'], () => ({ voters: 3 }))
    await fleet.add('spare', { voters: 3 })
    const { leader } = fleet
    const [killed = ''] = fleet.followers
    await fleet.kill(killed)
    // Prevents the membership change from being committed.
    const change = leader.node.changeMembership.bind(leader.node)
    leader.node.changeMembership = (...call) => {
      fleet.network.cut(fleet.followers[0] ?? '', leader.node.id)
      return change(...call)
    }
    await fleet.until(() => leader.node.status().configuration.votersOutgoing.length > 0)
    const text = `2 of 3 voters answer: none may fail. Missing: '${killed}'`
    expect(leader.health()).toMatchObject({ bears: 0, missing: [killed], text })
  })

  it('health().ready stays true during a leader change', async () => {
    await fleet.found(['a', 'b', 'c'])
    const pod = await fleet.add('pod', DISKLESS)
    expect(pod.health().ready).toBe(true)
    await fleet.kill(fleet.leader.node.id)
    const seen = new Set<boolean>()
    await fleet.until(() => seen.add(pod.health().ready) && fleet.leader.health().bears === 0)
    expect([...seen]).toEqual([true])
  })

  it('a process becomes ready only once the cluster can tolerate a failure, and then stays ready', async () => {
    await fleet.found([...'abcde'])
    for (const id of ['c', 'd']) await fleet.close(id)
    await fleet.close('e')
    const back = await fleet.add('e')
    expect([back.health().ready, fleet.of('a').health().ready]).toEqual([false, true])
    await fleet.add('d')
    expect(back.health().ready).toBe(true)
  })
})
