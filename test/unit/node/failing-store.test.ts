// Real nodes on a log store whose database fails once and would then succeed. The failure is permanent until a restart,
// which recovers everything that was acknowledged (H78).
import { afterEach, describe, expect, test } from 'vitest'
import { MemoryNetwork, memoryStorage, type RaftError, RaftNode, type RaftStorage } from '../../../src/index.js'
import { LevelLogStore } from '../../../src/stores/level/index.js'
import { Counter } from '../../support/counter.js'
import { PacedClock } from '../../support/paced-clock.js'
import { WatchedDatabase } from '../../support/watched-database.js'

const IDS = ['a', 'b', 'c']
const EIO = Object.assign(new Error('IO error: fdatasync: Input/output error'), { code: 'LEVEL_IO_ERROR' })

const clock = new PacedClock()
const running: RaftNode<number, number>[] = []
afterEach(async () => {
  await Promise.all(running.splice(0).map((node) => node.stop()))
})

async function start(id: string, network: MemoryNetwork, storage: RaftStorage = memoryStorage()) {
  const machine = new Counter()
  const node = new RaftNode<number, number>({
    id,
    clock,
    stateMachine: machine,
    transport: network.transport(id),
    bootstrap: IDS.map((member) => ({ id: member, address: member })),
    ...storage,
  })
  const fatal = new Promise<RaftError>((resolve) => node.once('fatal', resolve))
  running.push(node)
  await node.start()
  return { node, machine, fatal }
}

describe('a node whose disk fails one write', () => {
  test('after one failed write a node acknowledges nothing more, the others continue, and a restart recovers its log', async () => {
    const network = new MemoryNetwork()
    const database = new WatchedDatabase()
    const { snapshotStore } = memoryStorage()
    const startC = () => start('c', network, { logStore: new LevelLogStore({ database }), snapshotStore })
    const [a, b, c] = await Promise.all([start('a', network), start('b', network), startC()])
    await Promise.all([a.node.ready(), c.node.ready()])
    await a.node.propose(1)
    await c.node.waitFor((status) => status.persistedIndex >= a.node.status().commitIndex)
    const { persistedIndex } = c.node.status()

    database.failure = { call: 'write', error: EIO }
    // 'c' may be the leader, in which case a call can fail with an unknown outcome.
    while (c.node.status().role !== 'failed') await a.node.propose(1).catch(() => undefined)
    expect(await c.fatal).toMatchObject({ code: 'RAFT_STORAGE', outcome: 'unknown', cause: EIO })
    const { length } = database.writes
    const acknowledged = () =>
      [a, b].flatMap(({ node }) =>
        node
          .status()
          .peers.filter(({ id }) => id === 'c')
          .map(({ matchIndex }) => matchIndex),
      )
    const before = acknowledged()
    for (let count = 0; count < 5; count++) await a.node.propose(1)
    expect(before).toHaveLength(1)
    expect(acknowledged()).toEqual(before)
    expect(database.writes).toHaveLength(length)
    await c.node.stop()

    const again = await startC()
    expect(again.node.status().lastIndex).toBeGreaterThanOrEqual(persistedIndex)
    const { commitIndex } = a.node.status()
    await again.node.waitFor((status) => status.lastApplied >= commitIndex)
    const [there, here] = await Promise.all([
      a.node.read(() => a.machine.total),
      again.node.read(() => again.machine.total),
    ])
    expect(here.value).toBe(there.value)
  })
})
