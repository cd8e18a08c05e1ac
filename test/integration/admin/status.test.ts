// When `status` calls a cluster healthy, and what it prints instead.
import { createStateMachine } from 'helios-raft'
import { expect, it } from 'vitest'
import { command, ServedNodes } from './served-nodes.js'

const programOf = (version: number) => createStateMachine({ initialState: {}, version, apply: () => undefined })

it.each([
  ['the leader', 'a'],
  ['a follower', 'c'],
])("status shows each member's version, and exits with 0 but isn't silent, while %s runs an old program", async (_, old) => {
  const served = await ServedNodes.of('abc', (id) => ({ stateMachine: programOf(id === old ? 1 : 2) }))
  await served.nodes['a']!.waitFor(({ stateVersion }) => stateVersion?.heldBackBy.join() === old)
  const { code, stdout } = await served.run('status')
  expect(code).toBe(0)
  expect(stdout).toMatch(/ENDPOINT +VERSION +SUPPORTS$/m)
  expect(stdout).toMatch(new RegExp(`^${old} .* 1 +1$`, 'm'))
  expect(stdout).toMatch(/^b .* 1 +2$/m)
  expect(stdout).toContain(`advice: An upgrade is unfinished: '${old}' holds it back, so version 1`)
  expect(stdout).not.toContain('No problem found')
  const { stdout: json } = await command([served.endpoints['a']!], 'status', '--json')
  expect(JSON.parse(json)).toMatchObject({ isHealthy: true, findings: [{ kind: 'unfinishedUpgrade', members: [old] }] })
})

it('status names a member whose maxVersion holds an upgrade back, until that is raised', async () => {
  const served = await ServedNodes.of('abc', (id) => ({ stateMachine: programOf(2), ...(id === 'b' && { maxVersion: 1 }) }))
  const { a, b } = served.nodes
  await a!.waitFor(({ stateVersion }) => stateVersion?.heldBackBy.join() === 'b')
  expect((await served.run('status')).stdout).toMatch(/'b' supports version 2\.\n.*maxVersion/)
  await b!.reconfigure({ maxVersion: 2 })
  await a!.waitFor(({ stateVersion }) => stateVersion?.inForce === 2)
  expect((await served.run('status')).stdout).toMatch(/^a .* 2 +2$[^]*No problem found/m)
})
