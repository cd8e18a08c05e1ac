// `members update` over TCP, whose transport can check an address.
// @module-tag slow
import { TcpTransport } from 'helios-raft/tcp'
import { expect, it, vi } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { command, ServedNodes } from './served-nodes.js'

async function overTcp() {
  const [a = '', b = '', c = '', unused = '', stranger = ''] = await freeAddresses(5)
  const addresses: Record<string, string> = { a, b, c }
  const bootstrap = Object.entries(addresses).map(([id, address]) => ({ id, address }))
  const transports = Object.fromEntries(bootstrap.map(({ id, address }) => [id, new TcpTransport({ listen: address })]))
  const served = await ServedNodes.of('abc', (id) => ({ bootstrap, transport: transports[id]! }))
  const addressOf = (id: string) =>
    served.nodes['a']!.status().configuration.members.find((each) => each.id === id)!.address
  const startStranger = () =>
    served.start('x', { transport: new TcpTransport({ listen: stranger }) }).then(() => stranger)
  return { served, addresses, transports, unused, addressOf, startStranger }
}

it.each([
  ['a follower', 'c', 'a'],
  ['the leader', 'a', '[bc]'],
])("members update warns if %s doesn't answer at its new address, and changes it anyway", async (_, id, checker) => {
  const { served, addresses, unused, startStranger } = await overTcp()
  const endpoints = Object.values(served.endpoints)
  for (const address of [unused, await startStranger()]) {
    const { code, stdout, stderr } = await command(endpoints, 'members', 'update', `${id}=${address}`)
    expect([code, stdout]).toEqual([0, expect.stringContaining(address)])
    expect(stderr).toMatch(new RegExp(`warning: .*'${checker}' can't reach '${id}' at ${address}`))
  }
  const corrected = await command(endpoints, 'members', 'update', `${id}=${addresses[id]}`)
  expect([corrected.code, corrected.stderr]).toEqual([0, expect.not.stringContaining('warning')])
})

it("a member that updates its own address warns only if another node answers there, because it needn't reach itself", async () => {
  const { served, addresses, unused, startStranger } = await overTcp()
  const update = async (address: string) =>
    (await command([served.endpoints['a']!], 'members', 'update', `a=${address}`)).stderr
  expect(await update(unused)).not.toContain('warning')
  expect(await update(await startStranger())).toMatch(/warning: .*'x' answers at \S+, not 'a'/)
  expect(await update(addresses['a']!)).not.toContain('warning')
})

it('members update succeeds with a warning if the check outlasts --timeout', async () => {
  const { served, transports, unused, addressOf } = await overTcp()
  vi.spyOn(transports['a']!, 'answersAt').mockReturnValue(new Promise(() => {}))
  const { code, stderr } = await served.run('members', 'update', `c=${unused}`, '--timeout', '2s')
  expect([code, stderr]).toEqual([0, expect.stringContaining("the timeout passed before 'a' had reached 'c'")])
  expect(addressOf('c')).toBe(unused)
})

it("members update doesn't warn if the transport can't check addresses", async () => {
  const served = await ServedNodes.of('abc')
  const { code, stderr } = await served.run('members', 'update', 'c=elsewhere')
  expect([code, stderr]).toEqual([0, expect.not.stringContaining('warning')])
})
