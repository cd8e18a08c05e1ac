// When `status` calls a cluster healthy, and what it prints instead.
import { createStateMachine } from 'helios-raft'
import { expect, it } from 'vitest'
import { command, ServedNodes } from './served-nodes.js'

const programOf = (version: number) => createStateMachine({ initialState: {}, version, apply: () => undefined })

it.each([
  ['the leader', 'a'],
  ['a follower', 'c'],
])(
  "status shows each member's version, and exits with 0 but isn't silent, while %s runs an old program",
  { tags: 'slow' },
  async (_, old) => {
    const served = await ServedNodes.of('abc', (id) => ({ stateMachine: programOf(id === old ? 1 : 2) }))
    await served.nodes['a']!.waitFor(({ stateVersion }) => stateVersion?.heldBackBy.join() === old)
    const { code, stdout } = await served.run('status')
    expect(code).toBe(0)
    expect(stdout).toMatch(/ENDPOINT +VERSION +SUPPORTS$/m)
    expect(stdout).toMatch(new RegExp(`^${old} .* 1 +1$`, 'm'))
    expect(stdout).toMatch(/^b .* 1 +2$/m)
    expect(stdout).toContain(`advice: An upgrade is unfinished: '${old}' holds it back, so version 1`)
    expect(stdout).not.toContain('No problem found')
    const { stdout: json } = await served.run('status', '--json')
    expect(JSON.parse(json)).toMatchObject({
      isHealthy: true,
      findings: expect.arrayContaining([expect.objectContaining({ kind: 'unfinishedUpgrade', members: [old] })]),
    })
  },
)

it('status names a member whose maxVersion holds an upgrade back, until that is raised', { tags: 'slow' }, async () => {
  const served = await ServedNodes.of('abc', (id) => ({
    stateMachine: programOf(2),
    ...(id === 'b' && { maxVersion: 1 }),
  }))
  const { a, b } = served.nodes
  await a!.waitFor(({ stateVersion }) => (stateVersion?.heldBackMs ?? 0) >= 3_000)
  expect((await served.run('status')).stdout).toMatch(/'b' supports version 2\.\n.*maxVersion/)
  b!.reconfigure({ maxVersion: 2 })
  await a!.waitFor(({ stateVersion }) => stateVersion?.inForce === 2)
  expect((await served.run('status')).stdout).toMatch(/^a .* 2 +2$[^]*No problem found/m)
})

it("status warns, and gives no fault tolerance, if it has only a follower's status while a voter is down", async () => {
  const served = await ServedNodes.of('abc')
  await served.nodes['c']!.stop()
  const { code, stdout } = await command([served.endpoints['b']!], 'status')
  expect(code).toBe(1)
  expect(stdout).toContain("warning: The status of the leader, 'a', is missing")
  expect(stdout).not.toMatch(/No problem found|may stop/)
  expect(JSON.parse((await command([served.endpoints['b']!], 'status', '--json')).stdout)).toMatchObject({
    isHealthy: false,
    faultTolerance: null,
    findings: [{ kind: 'noLeaderStatus', severity: 'warning', members: ['a'] }],
  })
})

it.each([
  ['a', 'No voter may stop.'],
  ['abc', '1 more voter may stop.'],
  ['abcde', '2 more voters may stop.'],
])('with the voters %s, status prints: %s', async (ids, line) => {
  const served = await ServedNodes.of(ids)
  await served.nodes['a']!.waitFor(({ peers }) => peers.every(({ lastContactMs }) => lastContactMs !== null))
  expect((await served.run('status')).stdout).toContain(`\n${line}\nNo problem found.\n`)
})

it("status doesn't count a voter whose certificate has expired, although the leader still hears it", async () => {
  const served = await ServedNodes.of('abc')
  const credentialStatus = () => ({ certificate: { expiresAtMs: 2, renewAtMs: 1 }, refusals: [] })
  await served.start('d', { transport: Object.assign(served.network.transport('d'), { credentialStatus }) })
  await served.nodes['a']!.addMember({ id: 'd', address: 'd' })
  await served.nodes['a']!.removeMember('c')
  expect(served.nodes['a']!.status().faultTolerance).toBe(1)
  expect(JSON.parse((await served.run('status', '--json')).stdout)).toMatchObject({ faultTolerance: 0 })
})

it("with only the leader's status, status exits with 0, and names the members that it couldn't check", async () => {
  const served = await ServedNodes.of('abc')
  expect(await command([served.endpoints['a']!], 'status')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Not checked, .* of 'b' and 'c', and the links from them/m),
  })
})

it('a single long delay replaces "No problem found", but does not fail a rollout', { tags: 'slow' }, async () => {
  const served = await ServedNodes.of('a')
  await served.nodes['a']!.read(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600))
  const { code, stdout } = await served.run('status')
  expect([code, stdout.includes('No problem found')]).toEqual([0, false])
  expect(stdout).toContain("advice: The state machine of 'a' was busy with slow queries")
})
