// @module-tag slow
import { join } from 'node:path'
import { memoryStorage } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { expect, it } from 'vitest'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'
import { command, ServedNodes } from './served-nodes.js'

it('status prints a row for each member, and calls none down because its endpoint was not given', async () => {
  const served = await ServedNodes.of('abc')
  const all = await served.run('status')
  expect(all).toMatchObject({ code: 0, stderr: '' })
  expect(all.stdout).toMatch(/^a +a +voter +leader +\d+ +\d+ +\d+ +http:.*\nb +b +voter +follower .*\nc .*\n\n/m)

  const ofLeader = await command([served.endpoints['a']!], 'status')
  expect(ofLeader).toMatchObject({ code: 0, stdout: expect.stringMatching(/^b +b +voter +responsive$/m) })
  expect(await command([served.endpoints['b']!], 'status')).toEqual({
    code: 1,
    stdout: expect.stringMatching(/^c +c +voter +unknown\n\nwarning: .* only the leader knows/m),
    stderr: '',
  })
})

it('status exits with 1 and gives the findings when a voter is down, and also without a leader', async () => {
  const served = await ServedNodes.of('abc')
  const { a, b, c } = served.nodes
  await c!.stop()
  await a!.waitFor(({ peers }) => peers.some(({ silent }) => silent))
  const ofLeader = await command([served.endpoints['a']!], 'status')
  expect(ofLeader).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^c +c +voter +silent\n\nwarning: 'c' is silent/m),
  })

  await b!.stop()
  await a!.waitFor(({ quorumOk }) => !quorumOk)
  const { code, stdout } = await served.run('status', '--json')
  expect(code).toBe(1)
  expect(JSON.parse(stdout)).toMatchObject({
    isHealthy: false,
    endpoints: [{ status: { id: 'a' } }, { status: { role: 'stopped' } }, { status: { role: 'stopped' } }],
    findings: expect.arrayContaining([
      expect.objectContaining({ kind: 'down', severity: 'error', members: ['b', 'c'] }),
    ]),
  })
  expect((await served.run('transfer-leader')).stderr).toContain('there is no leader')
})

it('members adds, updates, promotes, demotes and removes a member, and skips the endpoint of a node that is none', async () => {
  const served = await ServedNodes.of('abc')
  await served.start('d')
  // Neither is the leader.
  const endpoints = [served.endpoints['d']!, served.endpoints['b']!]
  const members = async (...args: string[]) => {
    const { code, stdout, stderr } = await command(endpoints, 'members', ...args)
    expect(code, stderr).toBe(0)
    return /^d .*/m.exec(stdout)?.[0].replace(/ +/g, ' ')
  }
  expect(await members('add', 'd=d', '--learner', '--metadata', 'http=d:80/?a=1')).toBe('d d learner http=d:80/?a=1')
  expect(await members('update', 'd', '--metadata', 'x=1', '--metadata', 'y=2')).toBe('d d learner x=1 y=2')
  expect(await members('promote', 'd')).toBe('d d voter x=1 y=2')
  expect(await members('demote', 'd')).toBe('d d learner x=1 y=2')
  expect(await members('list')).toBe('d d learner x=1 y=2')
  expect(await members('add', 'd', 'd')).toMatch(/^d d voter/)
  expect(await members('remove', 'd')).toBeUndefined()
  expect(served.members).toBe('a:voter b:voter c:voter')
})

it('members fails for an unknown id or wrong arguments, and changes nothing', async () => {
  const served = await ServedNodes.of('abc')
  for (const args of [
    ['remove', 'x'],
    ['promote', 'x'],
    ['demote', 'x'],
    ['update', 'x=y'],
  ]) {
    const { code, stderr } = await served.run('members', ...args)
    expect([code, stderr]).toEqual([1, expect.stringContaining("there is no member 'x': the ids are a, b, c")])
  }
  expect((await served.run('members', 'exclude', 'c')).stderr).toContain('only openCluster can exclude')
  for (const args of [
    [],
    ['delete', 'c'],
    ['remove'],
    ['remove', 'b', 'c'],
    ['add', 'd'],
    ['list', 'a'],
    ['promote', 'c', '--learner'],
    ['update', 'c', '--metadata', 'x'],
  ]) {
    expect((await served.run('members', ...args)).code, args.join(' ')).toBe(2)
  }
  expect(served.members).toBe('a:voter b:voter c:voter')
})

it("the errors of members name commands, not the library's methods", async () => {
  const served = await ServedNodes.of('abc')
  expect((await served.run('members', 'add', 'c=x')).stderr).toContain('change its address with members update,')
  expect((await served.run('members', 'update', 'c')).stderr).toContain('members update has nothing to change')
})

it('members remove refuses to leave too few live voters, unless it has --force', async () => {
  const served = await ServedNodes.of('abc')
  await served.nodes['c']!.stop()
  const refused = await served.run('members', 'remove', 'b')
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('RAFT_INVALID_CONFIGURATION')])
  expect(served.members).toBe('a:voter b:voter c:voter')
  await served.run('members', 'remove', 'b', '--force', '--timeout', '1s')
  expect(served.nodes['a']!.status().configuration.members.map(({ id }) => id)).toEqual(['a', 'c'])
})

it('members add waits within --timeout for a node that starts after the leader has given up on it', async () => {
  const served = await ServedNodes.of('a', () => ({ electionTimeoutMs: 200 }))
  const adding = served.run('members', 'add', 'd=d', '--timeout', '1m')
  await poll(() => served.warnings.some(({ message }) => message === 'Admin call failed'))
  await served.start('d')
  expect(await adding).toMatchObject({ code: 0, stderr: expect.stringContaining("'d' was not heard from") })
  expect(served.members).toBe('a:voter d:voter')
})

it("transfer-leader moves leadership to the named voter or to any, and needs the leader's endpoint", async () => {
  const served = await ServedNodes.of('abc')
  const { stderr } = await command([served.endpoints['b']!], 'transfer-leader', 'b')
  expect(stderr).toContain("'a' is the leader, and only it can transfer leadership")
  expect(await served.run('transfer-leader', 'x')).toMatchObject({ code: 1 })
  expect(await served.run('transfer-leader', 'c')).toMatchObject({ code: 0, stdout: "'c' is the leader.\n" })
  await served.nodes['c']!.ready()
  const { leader } = JSON.parse((await served.run('transfer-leader', '--json')).stdout)
  expect([leader.id === 'c', served.nodes[leader.id]!.isLeader]).toEqual([false, true])
})

it.each([
  ['walStorage', walStorage],
  ['levelStorage', levelStorage],
])('snapshot --compact cuts the log of an idle node with %s permanently, but only this once', async (_, storage) => {
  const directory = tempDirectory('admin-')
  const served = await ServedNodes.of('a', () => storage({ directory }))
  const { index } = await served.nodes['a']!.propose(1)
  const snapshot = async (...args: string[]) => JSON.parse((await served.run('snapshot', '--json', ...args)).stdout)
  expect(await snapshot()).toMatchObject({ id: 'a', index, firstIndex: 1 })
  expect(await snapshot('--compact')).toMatchObject({ index, firstIndex: index + 1 })
  expect(await snapshot('--compact')).toMatchObject({ index, firstIndex: index + 1 })
  await served.nodes['a']!.propose(1)
  expect(await snapshot()).toMatchObject({ index: index + 1, firstIndex: index + 1 })

  await served.nodes['a']!.stop()
  expect((await served.start('a', storage({ directory }))).status().firstIndex).toBe(index + 1)
})

it('snapshot --compact discards entries that a live peer still needs, and that peer gets the snapshot', async () => {
  const served = await ServedNodes.of('abc', () => ({ electionTimeoutMs: 60_000 }))
  served.network.partition(['a', 'b'], ['c'])
  const { index } = await served.nodes['a']!.propose(1)
  expect(await served.run('snapshot', '--compact')).toMatchObject({ code: 0 })
  expect(served.nodes['a']!.status().firstIndex).toBe(index + 1)
  served.network.heal()
  expect((await served.nodes['c']!.waitFor(({ lastApplied }) => lastApplied >= index)).snapshotIndex).toBe(index)
})

it('snapshot --compact fails if the log store keeps the entries', async () => {
  const storage = memoryStorage()
  storage.logStore.compact = async () => {}
  const { code, stderr } = await (await ServedNodes.of('a', () => storage)).run('snapshot', '--compact')
  expect([code, stderr]).toEqual([1, expect.stringContaining('the log store still has entry')])
})

it('snapshot and backup need --member while a divergence is reported', async () => {
  const served = await ServedNodes.of('abc')
  const leader = served.nodes['a']!
  const status = leader.status.bind(leader)
  leader.status = () => ({ ...status(), divergence: { index: 2, agreedIndex: 1, groups: [['a', 'b'], ['c']] } })
  const file = join(tempDirectory('admin-'), 'backup')
  for (const [name, ...args] of [['snapshot'], ['backup', file]] as const) {
    const { code, stderr } = await served.run(name, ...args)
    expect([code, stderr]).toEqual([1, expect.stringContaining('name one with --member')])
    expect((await served.run(name, ...args, '--member', 'x')).stderr).toContain("'x' didn't answer")
  }
  expect((await served.run('snapshot', '--member', 'c')).stdout).toContain("'c' has a snapshot")
  expect(JSON.parse((await served.run('backup', file, '--member', 'c', '--json')).stdout)).toMatchObject({
    member: 'c',
  })
})
