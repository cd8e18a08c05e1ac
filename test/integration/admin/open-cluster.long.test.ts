import { createStateMachine, MemoryNetwork, memoryStorage } from 'helios-raft'
import { adminHandler } from 'helios-raft/admin'
import { type Cluster, openCluster } from 'helios-raft/cluster'
import { expect, it, onTestFinished } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { poll } from '../../support/poll.mjs'
import { tempDirectory } from '../../support/temp-directory.js'
import type { CommandName } from '../../unit/cli/helios.js'
import { command, serve, TOKEN } from './served-nodes.js'

const logger = { debug() {}, info() {}, warn() {}, error() {} }

class Processes {
  readonly clusters: Record<string, Cluster> = {}
  readonly endpoints: Record<string, string> = {}

  async open(id: string, options: object): Promise<void> {
    const cluster = await openCluster({ id, node: { logger }, ...options })
    onTestFinished(() => cluster.close())
    this.clusters[id] = cluster
    this.endpoints[id] = await serve(adminHandler(cluster, { token: TOKEN }))
  }

  run(name: CommandName, ...args: string[]) {
    return command(Object.values(this.endpoints), name, ...args)
  }

  async untilVoters(count: number): Promise<void> {
    await poll(() =>
      Object.values(this.clusters).every((each) => each.health().voters === count && each.health().ready),
    )
  }
}

it('the members of openCluster can be listed, excluded and readmitted, and other changes are refused with the reason', async () => {
  const network = new MemoryNetwork()
  const processes = new Processes()
  for (const id of 'abcd') {
    await processes.open(id, {
      storage: memoryStorage(),
      transport: network.transport(id),
      ...(id !== 'a' && { join: 'a' }),
    })
  }
  await processes.untilVoters(3)
  for (const args of [
    ['add', 'e=e'],
    ['update', 'b=e'],
    ['remove', 'b'],
    ['promote', 'd'],
    ['demote', 'b'],
  ]) {
    const { code, stderr } = await processes.run('members', ...args)
    expect([code, stderr]).toEqual([1, expect.stringContaining('openCluster decides who votes')])
  }
  for (const action of ['exclude', 'readmit']) {
    expect((await processes.run('members', action, 'x')).stderr).toContain("there is no member 'x'")
  }
  expect(await processes.run('members', 'exclude', 'c')).toMatchObject({ code: 0 })
  expect((await processes.run('members', 'list')).stdout).toMatch(/^c +- +excluded$/m)
  expect((await processes.run('status')).stdout).toMatch(/^c +\S+ +excluded /m)
  expect(await processes.run('members', 'readmit', 'c')).toMatchObject({ code: 0 })
  expect((await processes.run('members', 'list')).stdout).toMatch(/^c +c +(learner|voter)$/m)
}, 120_000)

it("the manual's replacement of an outvoted process keeps the acknowledged state, also in a process without a disk", async () => {
  const addresses = await freeAddresses(4)
  const directories = [...'abc'].map(() => tempDirectory('admin-'))
  const processes = new Processes()
  const shops: Record<string, { state: { cents: number } }> = {}
  const open = async (id: string, percent: number): Promise<void> => {
    const at = 'abcd'.indexOf(id)
    const shop = createStateMachine({
      initialState: { cents: 0 },
      apply: (state, price: number) => (state.cents += (price * percent) / 100),
    })
    shops[id] = shop
    const join = Object.keys(processes.clusters).length === 0 ? undefined : addresses.toSpliced(at, 1).slice(0, 2)
    await processes.open(id, {
      listen: addresses[at],
      directory: directories[at],
      join,
      states: { shop },
      aliveMs: 3_000,
    })
  }
  const totals = () =>
    Promise.all(
      [...'abcd'].map(async (id) => (await processes.clusters[id]!.node.read(() => shops[id]!.state.cents)).value),
    )
  for (const id of 'abcd') await open(id, id === 'c' ? 90 : 100)
  await processes.untilVoters(3)
  const fatal = new Promise((resolve) => processes.clusters['c']!.node.once('fatal', resolve))
  await processes.clusters['a']!.state('shop').propose(1_000)
  expect(await fatal).toMatchObject({ code: 'RAFT_DIVERGED' })
  expect(shops['c']!.state.cents).toBe(900)

  for (const id of 'abd') {
    expect(await processes.run('snapshot', '--compact', '--member', id)).toMatchObject({ code: 0 })
  }
  await processes.clusters['c']!.close()
  directories[2] = tempDirectory('admin-')
  await open('c', 90)
  for (const id of 'dab') {
    await processes.untilVoters(3)
    await processes.clusters[id]!.close()
    await open(id, 90)
  }
  expect(await totals()).toEqual([1_000, 1_000, 1_000, 1_000])
}, 180_000)
