import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { STABLE_LEADER } from '../../support/long-timeouts.js'
import { errorOf } from '../../support/test-cluster.js'

describe('a cluster on the system clock', () => {
  test('a cluster on the system clock with default options elects, replicates, reads on every node and stops', async () => {
    const network = new MemoryNetwork()
    const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: `${id}:1` }))
    const nodes = bootstrap.map(({ id }) => {
      const names: string[] = []
      const stateMachine = {
        apply: ({ name }: { name: string }) => names.push(name),
        async *snapshot() {},
        async restore() {},
      }
      const transport = network.transport(id)
      const node = new RaftNode({ id, bootstrap, ...memoryStorage(), transport, stateMachine })
      return { node, names }
    })
    await Promise.all(nodes.map(({ node }) => node.start()))
    await Promise.all(nodes.map(({ node }) => node.ready()))
    const proposed = await Promise.all(nodes.map(({ node }) => node.propose({ name: node.id })))
    expect(proposed.map(({ result }) => result).sort()).toEqual([1, 2, 3])
    for (const { node, names } of nodes) {
      const { value } = await node.read(() => names.slice())
      expect(value.toSorted()).toEqual(['a', 'b', 'c'])
      expect(value).toEqual(nodes[0]?.names)
    }
    await Promise.all(nodes.map(({ node }) => node.stop()))
    expect(nodes.map(({ node }) => node.status().role)).toEqual(['stopped', 'stopped', 'stopped'])
  })

  test('the API accepts the members that status() returns, and no leader event fires before the bootstrap completes', async () => {
    const network = new MemoryNetwork()
    const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: `${id}:1` }))
    const heard: (string | undefined)[] = []
    const nodes = bootstrap.map(({ id }) => {
      const stateMachine = { apply: () => null, async *snapshot() {}, async restore() {} }
      const transport = network.transport(id)
      const node = new RaftNode({ id, bootstrap, ...memoryStorage(), transport, stateMachine, ...STABLE_LEADER })
      node.on('leader', (leader) => heard.push(leader?.address))
      return node
    })
    await Promise.all(nodes.map((node) => node.start()))
    await Promise.all(nodes.map((node) => node.waitFor((status) => status.leader !== null)))
    const leader = nodes.find((node) => node.isLeader)
    const address = `${leader?.id}:1`
    expect(heard).toEqual([address, address, address])
    await leader?.transferLeadership(leader.id)
    const { members } = await leader!.changeMembership(leader!.status().configuration.members)
    expect(members).toEqual(leader?.status().configuration.members)
    expect(await errorOf(leader!.changeMembership([]))).toMatchObject({ code: 'RAFT_INVALID_CONFIGURATION' })
    await Promise.all(nodes.map((node) => node.stop({ transferMs: 0 })))
  })

  test('takeSnapshot yields to the event loop even if neither the state machine nor the store ever waits', async () => {
    let turns = 0
    const count = (): void => {
      turns += 1
      timer = setImmediate(count)
    }
    let timer = setImmediate(count)
    const stateMachine = {
      apply: () => null,
      async *snapshot() {
        const turnsBefore = turns
        for (const end = performance.now() + 1_000; turns < turnsBefore + 3 && performance.now() < end;) {
          yield new Uint8Array(1)
        }
      },
      async restore() {},
    }
    const bootstrap = [{ id: 'a', address: 'a' }]
    const transport = new MemoryNetwork().transport('a')
    const node = new RaftNode({ id: 'a', bootstrap, ...memoryStorage(), transport, stateMachine })
    await node.start()
    await node.propose(new Uint8Array(1))
    const before = turns
    await node.takeSnapshot()
    expect(turns - before).toBeGreaterThanOrEqual(3)
    clearImmediate(timer)
    await node.stop()
  })
})
