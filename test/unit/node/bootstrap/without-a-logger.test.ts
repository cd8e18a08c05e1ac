// Nodes that are meant to be one cluster, but are two, both accept writes. So they report that without a logger too.
import {
  createStateMachine,
  MemoryNetwork,
  memoryStorage,
  RaftNode,
  type RaftNodeOptions,
  restoreBackup,
} from 'helios-raft'
import { expect, it, onTestFinished, vi } from 'vitest'
import { TestClock } from '../../../support/test-cluster.js'

const membersOf = (...ids: string[]) => ids.map((id) => ({ id, address: id }))

function createHost() {
  const clock = new TestClock()
  const network = new MemoryNetwork()
  const printed: string[] = []
  const spy = vi.spyOn(console, 'error').mockImplementation((line) => void printed.push(String(line)))
  onTestFinished(() => spy.mockRestore())
  const settled = <T>(promise: Promise<T>) => clock.settled(promise, { stepMs: 50, withinMs: 60_000 })

  async function start(id: string, options: Partial<RaftNodeOptions<null, number>>) {
    const node = new RaftNode<null, number>({
      id,
      clock,
      ...memoryStorage(),
      transport: network.transport(id),
      stateMachine: createStateMachine({ initialState: { count: 0 }, apply: (state, _: null) => (state.count += 1) }),
      ...options,
    })
    onTestFinished(() => settled(node.stop({ transferMs: 0 })))
    await settled(node.start())
    await settled(node.ready())
    return node
  }

  /** Runs a cluster of one and stops it. Returns its stores. */
  async function runAlone(id: string, options = {}) {
    const storage = memoryStorage()
    const node = await start(id, { ...storage, bootstrap: membersOf(id), ...options })
    await settled(node.stop())
    return storage
  }

  return { clock, printed, settled, start, runAlone }
}

it('two clusters with one id each print that once without a logger, and set no exit code', {
  tags: 'slow',
}, async () => {
  const { clock, printed, settled, start, runAlone } = createHost()
  const { exitCode } = process
  const stores = [await runAlone('a', { clusterId: 'shop' }), await runAlone('b', { clusterId: 'shop' })]
  const a = await start('a', { ...stores[0] })
  await start('b', { ...stores[1] })
  for (let attempt = 0; attempt < 2; attempt++) {
    await expect(settled(a.addMember({ id: 'b', address: 'b' }, { timeoutMs: 2_000 }))).rejects.toThrow()
    await clock.run(60_000)
  }
  expect(printed.toSorted()).toEqual([
    expect.stringContaining("Detected another cluster with the same id: 'a'"),
    expect.stringContaining("Detected another cluster with the same id: 'b'"),
  ])
  expect(process.exitCode).toBe(exitCode)
})

it('a node that has run alone prints without a logger that a longer bootstrap list is ignored', async () => {
  const { printed, start, runAlone } = createHost()
  await start('a', { ...(await runAlone('a')), bootstrap: membersOf('a', 'b', 'c') })
  expect(printed).toEqual([expect.stringContaining('The bootstrap list (a, b, c) is ignored')])
})

it('a node with a clusterId and its original bootstrap list prints nothing after a member was removed', async () => {
  const { printed, settled, start } = createHost()
  const options = { clusterId: 'shop', bootstrap: membersOf('a', 'b') }
  const storage = memoryStorage()
  const [a, b] = await Promise.all([start('a', { ...options, ...storage }), start('b', options)])
  await settled(a.removeMember('b'))
  await settled(Promise.all([a.stop(), b.stop()]))
  await start('a', { ...options, ...storage })
  expect(printed).toEqual([])
})

it('a restored node prints nothing about its bootstrap list', async () => {
  const { printed, settled, start } = createHost()
  const original = await start('a', { bootstrap: membersOf('a') })
  await settled(original.propose(null))
  const storage = memoryStorage()
  await settled(restoreBackup({ ...storage, member: { id: 'a', address: 'a' }, backup: original.backup() }))
  await settled(original.stop())
  await start('a', { ...storage, bootstrap: membersOf('a', 'b', 'c') })
  expect(printed).toEqual([])
})
