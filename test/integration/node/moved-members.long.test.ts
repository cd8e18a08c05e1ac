// Members restart with their stores but at new addresses, all at the same time, over TCP.
import { memoryStorage, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { afterEach, describe, expect, it } from 'vitest'
import { Counter } from '../../support/counter.js'
import { PacedClock } from '../../support/paced-clock.js'

const IDS = ['a', 'b', 'c']
const timings = { clock: new PacedClock(), electionTimeoutMs: 150, heartbeatIntervalMs: 30 }
const open: RaftNode<number, number>[] = []
afterEach(async () => {
  await stopAll()
})

async function stopAll(): Promise<void> {
  await Promise.all(open.splice(0).map((node) => node.stop()))
}

async function portsOf(transports: readonly TcpTransport[]): Promise<string[]> {
  return Promise.all(transports.map((transport) => transport.listen()))
}

class Machines {
  readonly #stores = IDS.map(() => memoryStorage())

  /** Restarts one member at a new address, which it is given, while the others keep running. */
  async restart(id: string): Promise<string> {
    const transport = new TcpTransport({ listen: '127.0.0.1:0' })
    const address = await transport.listen()
    const common = { id, stateMachine: new Counter(), transport, addresses: { [id]: address }, ...timings }
    const node = new RaftNode<number, number>({ ...common, ...(this.#stores[IDS.indexOf(id)] ?? memoryStorage()) })
    open.push(node)
    await node.start()
    await node.ready()
    return address
  }

  /** Starts all members, each with the current addresses of all. */
  async start(listen: readonly string[]): Promise<{ nodes: RaftNode<number, number>[]; addresses: string[] }> {
    const transports = listen.map((place) => new TcpTransport({ listen: place }))
    const addresses = await portsOf(transports)
    const bootstrap = IDS.map((id, at) => ({ id, address: addresses[at] ?? '' }))
    const nodes = transports.map((transport, at) => {
      const common = { id: IDS[at] ?? '', stateMachine: new Counter(), transport, bootstrap, ...timings }
      return new RaftNode<number, number>({ ...common, ...(this.#stores[at] ?? memoryStorage()) })
    })
    open.push(...nodes)
    await Promise.all(nodes.map((node) => node.start()))
    await Promise.all(nodes.map((node) => node.ready()))
    return { nodes, addresses }
  }
}

/** Waits until the configuration has the current address of every member except the leader, which no node could ask. */
async function waitForAddresses(
  node: RaftNode<number, number> | undefined,
  addresses: readonly string[],
): Promise<void> {
  await node?.waitFor(({ configuration, leader }) =>
    configuration.members.every(({ id, address }) => id === leader?.id || address === addresses[IDS.indexOf(id)]),
  )
}

const ANYWHERE = IDS.map(() => '127.0.0.1:0')

describe('restarting all members', () => {
  it('members that all restart at new addresses elect a leader, accept writes and update their addresses', async () => {
    const machines = new Machines()
    const before = await machines.start(ANYWHERE)
    await before.nodes[0]?.propose(5)
    await stopAll()
    const { nodes, addresses } = await machines.start(ANYWHERE)
    expect(await nodes[1]?.propose(2)).toMatchObject({ result: 7 })
    await waitForAddresses(nodes[2], addresses)
  })

  it("members that restart at each other's addresses elect a leader, accept writes and update their addresses", async () => {
    const machines = new Machines()
    const { nodes, addresses } = await machines.start(ANYWHERE)
    await nodes[0]?.propose(5)
    await stopAll()
    const [a = '', b = '', c = ''] = addresses
    const swapped = await machines.start([b, c, a])
    expect(await swapped.nodes[1]?.propose(2)).toMatchObject({ result: 7 })
    await waitForAddresses(swapped.nodes[2], swapped.addresses)
  })
})

describe('restarting one member at a new address', () => {
  it('the running members record the new address of a member that moved', async () => {
    const machines = new Machines()
    const { nodes, addresses } = await machines.start(ANYWHERE)
    const moving = nodes.find((node) => !node.isLeader)
    const leader = nodes.find((node) => node.isLeader)
    await moving?.stop()
    const id = moving?.id ?? ''
    const address = await machines.restart(id)
    await waitForAddresses(leader, addresses.with(IDS.indexOf(id), address))
    expect(await leader?.propose(3)).toMatchObject({ result: 3 })
  })
})
