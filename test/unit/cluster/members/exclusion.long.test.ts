// Tests `cluster.exclude`, which keeps a process out of the cluster, and `cluster.readmit`, which lets it return.
import { diagnose, memoryStorage } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ALIVE_MS, GONE_MS, ProcessCluster } from '../process-cluster.js'

const TEXT = /'c' is excluded from the cluster, .* call cluster\.readmit\('c'\) on a member/
let sim: ProcessCluster

beforeEach(async () => {
  sim = new ProcessCluster()
  await sim.bootstrap(['a', 'b', 'c'])
})
afterEach(() => sim.stop())

describe('exclude', () => {
  it('diagnose says to stop or readmit an excluded process that still runs', async () => {
    await sim.settled(sim.of('a').exclude('c'))
    await sim.run(GONE_MS)

    const findings = diagnose(['a', 'b', 'c'].map((id) => sim.of(id).node.status()))
    expect(findings.filter(({ members }) => members.includes('c'))).toMatchObject([
      {
        cause: "'c' is not a member: it was removed or excluded.",
        fix: expect.stringMatching(/^Stop 'c' and drop its endpoint, or readmit it\./),
      },
    ])
  })

  it('concurrent exclude calls for all three voters leave one member, which can readmit the others', async () => {
    const calls = ['a', 'b', 'c'].map((id) => sim.of('a').exclude(id === 'a' ? 'b' : id === 'b' ? 'c' : 'a'))
    const outcomes = await sim.settled(Promise.allSettled(calls))

    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected'])
    expect(sim.of('a').health().excluded).toEqual(['b', 'c'])
    await sim.settled(sim.of('a').readmit('b'))
    await sim.until(() => sim.of('b').health().ready)
  })

  it.each(['a', 'c'])(
    'a running leader that is excluded by process %s loses its lead() role, and a non-voter takes over its vote',
    async (caller) => {
      await sim.add('spare')
      await sim.settled(sim.leader.node.transferLeadership('c'))
      let signal: AbortSignal | undefined
      sim.of('c').lead('mailer', (held) => new Promise(() => (signal = held.signal)))
      await sim.until(() => signal !== undefined)

      await sim.settled(sim.of(caller).exclude('c'))
      await sim.run(GONE_MS)

      expect([signal?.aborted, sim.leader.leaderOf('mailer')]).toEqual([true, null])
      expect([sim.members, sim.voters]).toEqual([0, 1].map(() => ['a', 'b', 'spare']))
      expect(sim.leader.health().excluded).toEqual(['c'])
      expect(sim.of('c').health()).toMatchObject({ ready: false, text: expect.stringMatching(TEXT) })
    },
  )

  it.each([
    ['running', 'its disk'],
    ['down', 'its disk'],
    ['down', 'an empty disk'],
    ['down', 'no disk'],
  ])(
    'a process that was excluded while %s stays out of the cluster after a restart with %s, and logs the reason',
    async (state, disk) => {
      if (state === 'down') await sim.kill('c')
      await sim.settled(sim.of('a').exclude('c'))
      if (state === 'running') await sim.close('c')
      sim.warnings.length = 0
      const voters = new Set<string>()
      sim.of('a').node.on('configuration', () => voters.add(sim.voters.join()))
      const diskless = { storage: undefined, members: undefined, join: 'a' }
      const options = disk === 'its disk' ? {} : disk === 'no disk' ? diskless : { storage: memoryStorage() }

      const back = await sim.open('c', options)
      let hasRun = false
      back.lead('mailer', () => void (hasRun = true))
      await sim.run(2 * GONE_MS)

      expect([hasRun, sim.members, [...voters]]).toEqual([false, ['a', 'b'], ['a,b']])
      expect(sim.warnings).toContainEqual(expect.stringMatching(TEXT))
      await expect(sim.settled(back.map('m').set('k', 1))).rejects.toThrow(TEXT)
    },
  )

  it('if an excluded process is added as a member again, the leader waits up to aliveMs for it to respond before removing it', async () => {
    await sim.kill('c')
    await sim.settled(sim.of('a').exclude('c'))
    const { node } = sim.leader
    await sim.settled(node.addMember({ id: 'c', address: 'c', suffrage: 'learner' }))
    await sim.run(ALIVE_MS / 2)
    expect(sim.members).toContain('c')
    await sim.until(() => !sim.members.includes('c'), ALIVE_MS)
  })

  it('excluding a voter is rejected if the others would have no majority', async () => {
    await sim.close('b')
    await expect(sim.settled(sim.of('a').exclude('c'))).rejects.toThrow(
      "'c' can't be excluded: the others would have no majority while 'b' is down. Start 'b' first",
    )
    expect(sim.of('a').health().excluded).toBeUndefined()
  })
})

describe('readmit', () => {
  it.each(['running', 'down'])('a process readmitted while %s returns and gets its vote back', async (state) => {
    await sim.settled(sim.of('a').exclude('c'))
    await sim.run(ALIVE_MS)
    if (state === 'down') await sim.close('c')
    await sim.settled(sim.of('b').readmit('c'))
    if (state === 'down') await sim.open('c')
    await sim.until(() => sim.of('c').health().ready)
    await sim.settled(sim.of('c').map('m').set('k', 1))
    expect([sim.voters, sim.leader.health().excluded]).toEqual([['a', 'b', 'c'], undefined])
  })

  it("a readmitted process whose address the cluster doesn't know rejoins at its next start, and its health() advises that restart", async () => {
    await sim.settled(sim.of('a').exclude('d'))
    await sim.open('d')
    await sim.run(GONE_MS)
    await sim.settled(sim.of('a').readmit('d'))
    await sim.run(GONE_MS)
    expect(sim.of('d').health().text).toContain("restart this process if it doesn't return")
    await sim.close('d')
    const back = await sim.open('d')
    await sim.until(() => back.health().ready)
  })

  it('readmitting an id that is not excluded changes nothing', async () => {
    await sim.settled(sim.of('a').readmit('other'))
    expect(sim.members).toEqual(['a', 'b', 'c'])
  })
})
