// What `diagnose`, the status page and error messages report about a cluster whose processes come and go.
import { diagnose, type Finding, memoryStorage, type RaftStatus } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { errorOf } from '../../support/test-cluster.js'
import { type Answer, look } from '../status-page/reader.js'
import { Fleet, GONE_MS } from './fleet.js'

const DISKLESS = { storage: undefined }
/** Time after which the leader considers a member unresponsive. */
const SILENT_MS = 500
let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})
afterEach(() => fleet.stop())

const statuses = (): readonly RaftStatus[] => [...fleet.running.values()].map(({ node }) => node.status())
const found = (): readonly Finding[] => diagnose(statuses())
const page = (): Promise<Answer> => look(fleet.leader.node, { others: statuses })

describe('a healthy cluster', () => {
  it('the status page lists voters first and explains why each member does or does not vote', async () => {
    await fleet.found(['x'], () => ({ voters: 3, leads: 'rather' }))
    for (const id of ['y', 'z', 'spare']) await fleet.add(id, { voters: 3, leads: 'seldom' })
    await fleet.add('pod', DISKLESS)
    await fleet.add('reader', { votes: false })
    await fleet.kill('reader')
    await fleet.settled(fleet.leader.node.updateMember('reader', { metadata: { 'helios.zone': '<b>north' } }))
    expect(found()).toEqual([])
    const { words, body } = await page()
    expect(words).toMatch(/The cluster is healthy 'x' leads in term \d, and all 6 members take part\. Entries/)
    expect(
      [...words.matchAll(/(\w+) State (?!Follows)(.*?) Follows/g)].map(([, id, state]) => `${id}: ${state}`),
    ).toEqual([
      'x: Leader voter preferred as leader keeps 3 voters',
      'y: Follower voter seldom leads',
      'z: Follower voter seldom leads',
      'spare: Learner spare: gets a vote when one is needed seldom leads',
      'pod: Learner no disk: never votes',
      'reader: Learner never votes zone <b>north',
    ])
    expect(body).not.toContain('<b>north')
    expect(words).not.toContain('helios.')
  })

  it('diagnose reports no problem for a non-voter that closed or was killed', async () => {
    await fleet.found(['a', 'b', 'c'])
    const gone = [await fleet.add('spare'), await fleet.add('pod', DISKLESS)]
    await fleet.close('spare')
    await fleet.kill('pod')
    await fleet.run(SILENT_MS)
    expect(fleet.members).toHaveLength(5)
    expect(found()).toEqual([])
    const { words } = await page()
    expect(words).toMatch(/The cluster is healthy .* all 3 members take part\. 2 others have no vote and are away/)
    expect(words).toContain('pod State Away no disk')
    expect(words).not.toContain('stopped answering')
    // The final statuses of the stopped processes change nothing, before or after they are removed from the membership.
    const all = (): readonly RaftStatus[] => [...statuses(), ...gone.map(({ node }) => node.status())]
    expect(diagnose(all())).toEqual([])
    await fleet.until(() => fleet.members.length === 3, 2 * GONE_MS)
    expect(diagnose(all())).toEqual([])
  })

  it('diagnose reports a manually added learner as down, because it is never removed automatically', async () => {
    await fleet.found(['a'])
    await fleet.add('learner', { votes: false })
    await fleet.kill('learner')
    await fleet.settled(fleet.leader.node.updateMember('learner', { metadata: { 'helios.votes': '' } }))
    await fleet.run(SILENT_MS)
    expect(found()).toMatchObject([{ kind: 'down', mend: expect.stringContaining('remove it') as string }])
  })

  it('with two voters, diagnose advises starting another process rather than adding a voter manually', async () => {
    await fleet.found(['a', 'b'])
    expect(found()).toMatchObject([
      { kind: 'evenVoters', mend: 'Start one more process with a directory: it gets a vote by itself.' },
    ])
    // There is no finding between the third process joining and its promotion.
    const { node } = fleet.leader
    const meanwhile: (readonly Finding[])[] = []
    node.on('configuration', ({ members }) => {
      if (members[2]?.suffrage === 'learner') meanwhile.push(diagnose([node.status()]))
    })
    await fleet.add('c')
    expect(meanwhile.at(-1)).toEqual([])
  })
})

describe('a voter that is down', () => {
  async function kill(count: number): Promise<readonly string[]> {
    const ids = fleet.followers.slice(0, count)
    for (const id of ids) await fleet.kill(id)
    await fleet.run(SILENT_MS)
    return ids
  }

  it('diagnose names the spare that will replace a failed voter, and reports nothing after the replacement', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.add('d')
    const [id] = await kill(1)
    expect(found()).toMatchObject([
      {
        kind: 'down',
        severity: 'warning',
        mend: `If '${id}' stays away, its vote goes to the spare 'd' by itself. If it runs, check that the others reach it at ${id}. Meanwhile no other voter may fail.`,
      },
    ])
    await fleet.run(GONE_MS)
    expect([found(), fleet.leader.node.status().lossesBorne]).toEqual([[], 1])
  })

  it('diagnose asks for a process with a directory if no non-voter can replace a failed voter', async () => {
    await fleet.found(['a', 'b', 'c'])
    await fleet.add('pod', DISKLESS)
    await fleet.add('d')
    await fleet.kill('d')
    const [id] = await kill(1)
    expect(found().map(({ mend }) => mend)).toEqual([
      expect.stringContaining(`No spare can take over: start '${id}' again, or another process with a directory`),
    ])
  })

  it('diagnose does not promise the same spare to two failed voters', async () => {
    await fleet.found(['a', 'b', 'c', 'd', 'e'])
    await fleet.add('f')
    await kill(2)
    expect(found().map(({ mend }) => mend.split(':')[0])).toEqual(Array(2).fill("Only 'f' can take over, for 2 voters"))
  })

  it('diagnose warns about a voter that returns without its disk, but does not advise removing it', async () => {
    await fleet.found(['a', 'b', 'c'])
    const [id = ''] = await kill(1)
    await fleet.open(id, { storage: memoryStorage() })
    await fleet.until(() => fleet.leader.node.status().peers.some(({ lostStore }) => lostStore))
    expect(found()).toMatchObject([{ severity: 'warning', cause: `'${id}' has come back without its disk.` }])
    expect(found()[0]?.mend).not.toMatch(/remove/i)
  })
})

it('health, errors and diagnose name the missing voters when only non-voters are left', async () => {
  await fleet.found(['a', 'b', 'c'])
  const pod = await fleet.add('pod', DISKLESS)
  for (const id of ['a', 'b', 'c']) await fleet.kill(id)
  await fleet.run(SILENT_MS)
  const missed = /It has no connection to 'a' .*, 'b' .*, 'c' /
  expect(pod.health().text).toMatch(missed)
  expect((await fleet.settled(errorOf(pod.lock('any').run({ waitMs: 100 }, () => {})))).message).toMatch(missed)
  expect(found()).toMatchObject([{ kind: 'down', severity: 'error', members: ['a', 'b', 'c'] }])
  expect(found()[0]?.mend).toContain("Other processes can't take over")
})
