// What `diagnose`, the status page and error messages report about a cluster whose processes come and go.
import { diagnose, type Finding, memoryStorage, type RaftStatus } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { errorOf } from '../../../support/test-cluster.js'
import { type PageResult, renderPage } from '../../status-page/page-client.js'
import { ProcessCluster, GONE_MS } from '../process-cluster.js'

const DISKLESS = { storage: undefined }
/** Time after which the leader considers a member unresponsive. */
const SILENT_MS = 500
let sim: ProcessCluster

beforeEach(() => {
  sim = new ProcessCluster()
})
afterEach(() => sim.stop())

const statuses = (): readonly RaftStatus[] => [...sim.running.values()].map(({ node }) => node.status())
const findings = (): readonly Finding[] => diagnose(statuses())
const page = (): Promise<PageResult> => renderPage(sim.leader.node, { others: statuses })

describe('a healthy cluster', () => {
  it('the status page lists voters first and explains why each member does or does not vote', {
    tags: 'slow',
  }, async () => {
    await sim.bootstrap(['x'], () => ({ voters: 3, leadership: 'prefer' }))
    for (const id of ['y', 'z', 'spare']) await sim.add(id, { voters: 3, leadership: 'avoid' })
    await sim.add('pod', DISKLESS)
    await sim.add('reader', { votes: false })
    await sim.kill('reader')
    await sim.settled(sim.leader.node.updateMember('reader', { metadata: { 'helios.zone': '<b>north' } }))
    expect(findings()).toEqual([])
    const { words, body } = await page()
    expect(words).toMatch(/The cluster is healthy 'x' leads in term \d, and all 6 members take part\. Entries/)
    expect(
      [...words.matchAll(/(\w+) State (?!Follows)(.*?) Follows/g)].map(([, id, state]) => `${id}: ${state}`),
    ).toEqual([
      'x: Leader voter preferred as leader keeps 3 voters',
      'y: Follower voter avoids leadership',
      'z: Follower voter avoids leadership',
      'spare: Learner spare: gets a vote when one is needed avoids leadership',
      'pod: Learner no disk: never votes',
      'reader: Learner never votes zone <b>north',
    ])
    expect(body).not.toContain('<b>north')
    expect(words).not.toContain('helios.')
  })

  it('diagnose reports no problem for a non-voter that closed or was killed', { tags: 'slow' }, async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const gone = [await sim.add('spare'), await sim.add('pod', DISKLESS)]
    await sim.close('spare')
    await sim.kill('pod')
    await sim.run(SILENT_MS)
    expect(sim.members).toHaveLength(5)
    expect(findings()).toEqual([])
    const { words } = await page()
    expect(words).toMatch(/The cluster is healthy .* all 3 members take part\. 2 others have no vote and are away/)
    expect(words).toContain('pod State Away no disk')
    expect(words).not.toContain('stopped answering')
    // The final statuses of the stopped processes change nothing, before or after they are removed from the membership.
    const all = (): readonly RaftStatus[] => [...statuses(), ...gone.map(({ node }) => node.status())]
    expect(diagnose(all())).toEqual([])
    await sim.until(() => sim.members.length === 3, 2 * GONE_MS)
    expect(diagnose(all())).toEqual([])
  })

  it('diagnose reports a manually added learner as down, because it is never removed automatically', async () => {
    await sim.bootstrap(['a'])
    await sim.add('learner', { votes: false })
    await sim.kill('learner')
    await sim.settled(sim.leader.node.updateMember('learner', { metadata: { 'helios.votes': '' } }))
    await sim.run(SILENT_MS)
    expect(findings()).toMatchObject([{ kind: 'down', fix: expect.stringContaining('remove it') as string }])
  })

  it('with two voters, diagnose advises starting another process rather than adding a voter manually', {
    tags: 'slow',
  }, async () => {
    await sim.bootstrap(['a', 'b'])
    expect(findings()).toMatchObject([
      { kind: 'evenVoters', fix: 'Start one more process with a directory: it gets a vote by itself.' },
    ])
    // There is no finding between the third process joining and its promotion.
    const { node } = sim.leader
    const meanwhile: (readonly Finding[])[] = []
    node.on('configuration', ({ members }) => {
      if (members[2]?.suffrage === 'learner') meanwhile.push(diagnose([node.status()]))
    })
    await sim.add('c')
    expect(meanwhile.at(-1)).toEqual([])
  })
})

describe('a voter that is down', { tags: 'slow' }, () => {
  async function kill(count: number): Promise<readonly string[]> {
    const ids = sim.followers.slice(0, count)
    for (const id of ids) await sim.kill(id)
    await sim.run(SILENT_MS)
    return ids
  }

  it('diagnose names the spare non-voter that will replace a failed voter, and reports no problem after the replacement', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.add('d')
    const [id] = await kill(1)
    expect(findings()).toMatchObject([
      {
        kind: 'down',
        severity: 'warning',
        fix: `If '${id}' stays away, its vote goes to the spare 'd' by itself. If its log reports a different state (RAFT_DIVERGED), don't start or replace it, but follow docs/how-to/repair-a-divergence.md. If it runs, check that the others reach it at ${id}. Meanwhile no other voter may fail.`,
      },
    ])
    await sim.run(GONE_MS)
    expect([findings(), sim.leader.node.status().faultTolerance]).toEqual([[], 1])
  })

  it('diagnose advises starting a process with a data directory if no non-voter can replace a failed voter', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    await sim.add('pod', DISKLESS)
    await sim.add('d')
    await sim.kill('d')
    const [id] = await kill(1)
    expect(findings().map(({ fix }) => fix)).toEqual([
      expect.stringContaining(`No spare can take over: start '${id}' again, or another process with a directory`),
    ])
  })

  it('when two voters have failed and there is one spare non-voter, diagnose() reports that the spare cannot replace both', async () => {
    await sim.bootstrap(['a', 'b', 'c', 'd', 'e'])
    await sim.add('f')
    await kill(2)
    expect(findings().map(({ fix }) => fix!.split(':')[0])).toEqual(
      Array(2).fill("Only 'f' can take over, for 2 voters"),
    )
  })

  it('diagnose warns about a voter that returns without its disk, but does not advise removing it', async () => {
    await sim.bootstrap(['a', 'b', 'c'])
    const [id = ''] = await kill(1)
    await sim.open(id, { storage: memoryStorage() })
    await sim.until(() => sim.leader.node.status().peers.some(({ lostStore, silent }) => lostStore && silent))
    expect(findings()).toMatchObject([{ severity: 'warning', cause: `'${id}' has come back without its disk.` }])
    expect(findings()[0]?.fix).not.toMatch(/remove/i)
  })
})

it('when all voters are down, health(), diagnose() and error messages on a non-voter name the missing voters', {
  tags: 'slow',
}, async () => {
  await sim.bootstrap(['a', 'b', 'c'])
  const pod = await sim.add('pod', DISKLESS)
  for (const id of ['a', 'b', 'c']) await sim.kill(id)
  await sim.run(SILENT_MS)
  const missed = /It has no connection to 'a' .*, 'b' .*, 'c' /
  expect(pod.health().text).toMatch(missed)
  expect((await sim.settled(errorOf(pod.lock('any').run({ waitMs: 100 }, () => {})))).message).toMatch(missed)
  expect(findings()).toMatchObject([{ kind: 'down', severity: 'error', members: ['a', 'b', 'c'] }])
  expect(findings()[0]?.fix).toContain("Other processes can't take over")
})
