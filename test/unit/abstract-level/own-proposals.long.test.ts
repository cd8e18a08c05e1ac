// The entries that a LevelState proposes for itself: when they come, and that they never reach code that knows only the
// application's commands.
import { describe, expect, it, onTestFinished } from 'vitest'
import { LevelState, type LevelTransaction, ReplicatedLevel } from '../../../src/abstract-level/index.js'
import { openCluster } from '../../../src/cluster/index.js'
import { combine, MemoryNetwork, RaftNode } from '../../../src/index.js'
import { systemClock } from '../../../src/node/platform/system-clock.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { SILENT } from '../../support/fake-runtime.js'
import { tempDirectory } from '../../support/temp-directory.js'

const CALL = { timeoutMs: 20_000 }

class Names extends LevelState<any, void> {
  protected override execute({ name }: { name: string }, transaction: LevelTransaction): void {
    transaction.database('db').put(name.toLowerCase(), '1')
  }
}

class WrappingNames extends Names {
  override beforePropose(name: unknown): unknown {
    return { name }
  }
}

class LoggingNames extends Names {
  override beforePropose(command: unknown, context: { readonly version: number }): unknown {
    return super.beforePropose(command, context)
  }
}

function createNode(stateMachine: object, { directory = tempDirectory(), clock = systemClock } = {}) {
  const node = new RaftNode<any, any>({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    stateMachine: stateMachine as never,
    logger: SILENT,
    transport: new MemoryNetwork().transport('a'),
    clock,
    ...walStorage({ directory }),
  })
  onTestFinished(() => node.stop({ transferMs: 0 }))
  return node
}

async function start(node: RaftNode<any, any>): Promise<RaftNode<any, any>> {
  await node.start()
  await node.ready(CALL)
  return node
}

const upgradeOf = (state: LevelState<any, any>) =>
  expect.poll(() => state.stats().format, { timeout: CALL.timeoutMs }).toBe(2)

describe("a LevelState's own proposals", () => {
  it('a LevelState whose beforePropose wraps every command gets no maintenance command from openCluster or from a feed', async () => {
    const names = new WrappingNames()
    const plain = new LoggingNames()
    const cluster = await openCluster({
      directory: tempDirectory(),
      transport: new MemoryNetwork().transport('a'),
      node: { logger: SILENT },
      states: { names, plain },
    })
    onTestFinished(() => cluster.close())
    cluster.node.on('fatal', () => {})
    const feed = new ReplicatedLevel(cluster.state('names'), 'db').changes()
    await upgradeOf(plain)
    await cluster.state('names').propose('Ada', CALL)
    expect([(await feed.next()).value!.operations[0]!.key, names.stats().format]).toEqual(['ada', 1])
  })

  it('a LevelState inside a wrapper gets no maintenance command from a ReplicatedLevel that only reads', async () => {
    const names = new Names()
    const plain = new Names()
    const wrapper = {
      disk: names.disk,
      apply: (name: unknown, context: any) => names.apply({ name }, context),
      snapshot: () => names.snapshot(),
      restore: (chunks: any) => names.restore(chunks),
    }
    const node = await start(createNode(combine({ names: wrapper, plain })))
    node.on('fatal', () => {})
    const db = new ReplicatedLevel({ node, machine: names, part: 'names' }, 'db')
    new ReplicatedLevel({ node, machine: plain, part: 'plain' }, 'db')
    await upgradeOf(plain)
    await node.propose({ part: 'names', command: 'Ada' }, CALL)
    expect([await db.keys().all(), names.stats().format]).toEqual([['ada'], 1])
  })

  it("a ReplicatedLevel with a custom propose upgrades the LevelState's format with its first write, in time for a feed's history", async () => {
    const machine = new LevelState()
    const node = await start(createNode(machine))
    const session = await node.openSession(CALL)
    const propose = async (command: never) => (await session.propose(command, CALL)).result
    const db = new ReplicatedLevel({ node, machine, propose }, 'db')
    const feed = db.changes()
    await db.put('large', 'x'.repeat(2_000_000))
    expect((await feed.next()).value!.operations[0]!.key).toBe('large')
  })

  it('a key whose time passed during an outage is deleted after the restart, although the first tick came too early', async () => {
    const directory = tempDirectory()
    const open = async (clock = systemClock) => {
      const machine = new LevelState()
      const node = createNode(machine, { directory, clock })
      const db = new ReplicatedLevel({ node, machine }, 'db')
      return { machine, db, node: await start(node) }
    }
    const before = await open()
    await before.db.put('session', '1', { ttlMs: 600_000 })
    await before.node.stop()
    const { machine } = await open({ ...systemClock, wallTime: () => Date.now() + 3_600_000 })
    await expect.poll(() => machine.database('db').get('session'), { timeout: CALL.timeoutMs }).toBeUndefined()
  })
})
