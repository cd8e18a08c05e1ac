// Tests that a cluster reduces its number of voters only when the operator asks for that, and logs a warning when it
// does.
import { presets } from 'helios-raft'
import { memoryStorage } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ALIVE_MS, GONE_MS, LONG_GONE_MS, ProcessCluster } from '../process-cluster.js'

const SHRINKS = { shrinkOnClose: true }
let sim: ProcessCluster

beforeEach(() => {
  sim = new ProcessCluster()
})
afterEach(() => sim.stop())

const write = (id: string, key = 'k'): Promise<unknown> => sim.settled(sim.of(id).map('m').set(key, id))
const votersAt = (id: string): number => sim.of(id).health().voters
const sizeWarnings = (): readonly string[] => sim.warnings.filter((text) => /votes? now/.test(text))

describe('without shrinkOnClose', () => {
  it.each([undefined, 3])(
    'no confirmed write is lost when one voter crashes, a second closes much later, and the third is lost with its disk (voters: %s)',
    async (voters) => {
      await sim.bootstrap(['a', 'b', 'c'], () => ({ voters }))
      await sim.kill('c')
      await write('a', 'confirmed')
      await sim.run(5 * ALIVE_MS)
      await sim.close('b')
      await expect(write('a', 'on one disk')).rejects.toMatchObject({ name: 'RaftError' })
      await sim.kill('a')
      for (const id of ['b', 'c']) await sim.open(id, { voters })
      await write('c')
      expect(sim.of('c').map('m').has('confirmed')).toBe(true)
    },
  )

  it.each([
    ['listed', 5 * ALIVE_MS],
    ['grown', 200],
    ['grown', 5 * ALIVE_MS],
  ])(
    'a %s cluster of three whose processes are stopped %i ms apart can restart without the process that stopped last',
    async (kind, pauseMs) => {
      await (kind === 'listed' ? sim.bootstrap(['a', 'b', 'c']) : sim.grow(['a', 'b', 'c']))
      for (const id of ['a', 'b', 'c']) {
        await sim.close(id)
        await sim.run(pauseMs)
      }
      for (const id of ['a', 'b']) await sim.open(id)
      await write('b')
    },
  )

  it.each(['members', 'voters'])(
    'a cluster whose option %s sets five voters can restart without the last two processes after being stopped one process at a time',
    async (option) => {
      const options = option === 'voters' ? { voters: 5 } : {}
      await (option === 'voters' ? sim.grow([...'abcde'], options) : sim.bootstrap([...'abcde']))
      for (const id of 'abcde') {
        await sim.close(id)
        await sim.run(GONE_MS + ALIVE_MS)
      }
      for (const id of 'abc') await sim.open(id, options)
      await write('a')
    },
  )

  it('a cluster that grew to five voters without the option voters shrinks to three when two close, and logs a warning', async () => {
    await sim.grow([...'abcde'])
    for (const id of 'de') await sim.close(id)
    await sim.run(GONE_MS + ALIVE_MS)
    expect(votersAt('a')).toBe(3)
    expect(sim.warnings).toContainEqual(expect.stringContaining('a majority of only 3 disks'))
  })

  it('two of five voters that crashed keep their votes until they are excluded', async () => {
    await sim.grow([...'abcde'])
    for (const id of 'de') await sim.kill(id)
    await sim.run(LONG_GONE_MS + ALIVE_MS)
    expect(sim.voters).toHaveLength(5)
    for (const id of 'de') await sim.settled(sim.of('a').exclude(id))
    expect(sim.voters).toEqual(['a', 'b', 'c'])
  })

  it('a rolling deployment that kills and replaces each of three processes ends with three voters, and tolerates a failure', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    for (const [old = '', fresh = ''] of ['ad', 'be', 'cf']) {
      const cluster = await sim.open(fresh)
      await sim.until(() => cluster.health().ready)
      await sim.kill(old)
      await sim.run(ALIVE_MS)
    }
    await sim.run(GONE_MS + ALIVE_MS)
    expect(sim.voters).toEqual(['d', 'e', 'f'])
    expect(sim.leader.health().faultTolerance).toBe(1)
  })

  it('one of two voters keeps its vote when it closes, and warns that writes stop', async () => {
    await sim.bootstrap(['a', 'b'])
    await sim.close('a')
    expect(votersAt('b')).toBe(2)
    expect(sim.warnings).toContainEqual(expect.stringMatching(/^a: .*nothing can be written until 'a' is back/))
  })

  it('if the option members lists two processes, a demoted one is promoted again after its restart, so that writes are stored on two disks', async () => {
    await sim.bootstrap(['a', 'b'])
    await sim.makeLeader('a')
    // Demote 'b' as an earlier release would when one of two voters closes. Every rolling upgrade from such a release
    // leads to this configuration.
    await sim.settled(sim.of('a').node.demote('b'))
    await sim.close('b')
    await sim.add('b')
    expect(sim.voters).toEqual(['a', 'b'])
  })

  it('a process that replaces one of two initial members stays a non-voter until the remaining voter closes and hands over to it', async () => {
    await sim.bootstrap(['a', 'b'])
    await sim.close('b', { leave: true })
    await sim.add('c', { members: { a: 'a', b: 'b' } })
    expect(sim.voters).toEqual(['a'])
    await sim.close('a')
    await write('c')
  })

  it('a cluster that shrank to two voters because a disk was lost does not shrink further to one voter', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const [wiped = '', other = ''] = sim.followers
    const leader = sim.leader.node.id
    await sim.kill(wiped)
    await sim.open(wiped, { storage: memoryStorage() })
    await sim.until(() => sim.voters.length === 2)
    await sim.kill(wiped)
    await sim.close(other)
    expect(votersAt(leader)).toBe(2)
    expect(sizeWarnings()).toContainEqual(expect.stringContaining('writes stop if either is down'))
  })

  it('the option `voters: 1` takes effect only once it is set on every process', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    for (const id of ['a', 'b', 'c']) {
      expect(sim.voters).toHaveLength(3)
      await sim.close(id)
      await sim.add(id, { voters: 1 })
      if (id === 'a') await sim.makeLeader(id)
      await sim.run(ALIVE_MS)
    }
    expect(sim.voters).toHaveLength(1)
    expect(sizeWarnings()).toContainEqual(expect.stringContaining('confirmed writes are lost if its disk fails'))
  })
})

describe('with shrinkOnClose', () => {
  it.each(['cb', 'ab', 'ba'])(
    'with shrinkOnClose, a cluster of three shrinks to one voter and logs a warning when the processes %s close one after the other',
    async (order) => {
      await sim.grow(['a', 'b', 'c'], SHRINKS)
      for (const id of order) await sim.close(id)
      const [last = ''] = sim.running.keys()
      await write(last)
      expect(sim.voters).toEqual([last])
      expect(sizeWarnings()).toContainEqual(expect.stringContaining(`${last}: Only '${last}' votes now`))
    },
  )

  it('with shrinkOnClose and round trips of 280 ms, the leader serves alone after four followers close together', async () => {
    await sim.bootstrap(['a', 'b', 'c', 'd', 'e'], (id) => {
      const transport = sim.network.transport(id)
      const send = transport.send.bind(transport)
      transport.send = (to, message) => void sim.clock.schedule(sim.clock.now() + 140, () => send(to, message))
      return { ...SHRINKS, transport, aliveMs: 10_000, node: { clock: sim.clock, seed: 1, ...presets.wan } }
    })
    await sim.run(3_000)
    const { leader } = sim
    await sim.settled(Promise.all(sim.followers.map((id) => sim.of(id).close())))
    await sim.settled(leader.map('m').set('k', 1))
    expect(sim.voters).toEqual([leader.node.id])
  })

  it('with shrinkOnClose, a crashed voter keeps its vote, and so does a second voter that closes much later', async () => {
    await sim.bootstrap(['a', 'b', 'c'], () => SHRINKS)
    await sim.kill('c')
    await sim.run(5 * ALIVE_MS)
    await sim.close('b')
    expect(votersAt('a')).toBe(3)
  })

  it('a voter that was restarted without shrinkOnClose keeps its vote when it closes', async () => {
    await sim.bootstrap(['a', 'b', 'c'], () => SHRINKS)
    await sim.close('c')
    await sim.add('c')
    for (const id of ['c', 'b']) await sim.close(id)
    expect(votersAt('a')).toBe(3)
  })

  it('with shrinkOnClose, writes continue while one of two voters restarts, and the restarted process gets its vote back', async () => {
    await sim.bootstrap(['a', 'b'], () => SHRINKS)
    await sim.close('a')
    await write('b')
    const back = await sim.open('a', SHRINKS)
    await sim.until(() => back.health().ready)
    expect(sim.voters).toEqual(['a', 'b'])
  })

  it('with shrinkOnClose, two voters that close at the same moment can both restart and become ready', async () => {
    await sim.bootstrap(['a', 'b'], () => SHRINKS)
    await Promise.all(['a', 'b'].map((id) => sim.close(id)))
    for (const id of ['a', 'b']) await sim.open(id, SHRINKS)
    await sim.until(() => sim.of('a').health().ready && sim.of('b').health().ready)
  })

  it('shrinkOnClose never leaves a tiebreaker as the only voter', async () => {
    await sim.bootstrap(['a', 'b'], (id) => (id === 'b' ? { leadership: 'avoid' } : SHRINKS))
    await sim.run(ALIVE_MS)
    await sim.close('a')
    expect(votersAt('b')).toBe(2)
  })
})

describe('the warning about fewer than three voters', () => {
  it.each([
    ['leave', () => sim.close('c', { leave: true })],
    ['exclude', () => sim.settled(sim.of('a').exclude('c'))],
    ['removeMember', () => sim.settled(sim.of('a').node.removeMember('c'))],
  ])('each remaining process logs one warning when %s reduces the cluster to two voters', async (_, remove) => {
    await sim.bootstrap(['a', 'b', 'c'])
    await remove()
    await sim.run(ALIVE_MS)
    const text = "Only 'a' and 'b' vote now: writes stop if either is down. Three voters tolerate a failure"
    for (const id of ['a', 'b']) {
      expect(sizeWarnings().filter((each) => each.startsWith(`${id}: ${text}`))).toHaveLength(1)
    }
  })

  it('a new process that replays the log does not warn about an earlier reduction in the number of voters', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    // Write enough data for many AppendEntries messages, so that the new process sees the old configurations one by
    // one.
    for (let at = 0; at < 20; at++) await sim.settled(sim.of('a').map('m').set('k', 'x'.repeat(500_000)))
    await sim.close('c', { leave: true })
    await sim.add('d')
    expect(sizeWarnings().filter((text) => text.startsWith('d:'))).toEqual([])
  })
})
