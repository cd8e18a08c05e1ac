// A new cluster applies its first command by the newest rules that all its initial members have.
import { describe, expect, it, onTestFinished } from 'vitest'
import { openCluster } from '../../../src/cluster/index.js'
import type { StateMachine } from '../../../src/index.js'
import { combine, createStateMachine, MemoryNetwork, memoryStorage, RaftNode } from '../../../src/index.js'
import { PacedClock } from '../../support/paced-clock.js'
import { STABLE_LEADER } from '../../support/long-timeouts.js'

const CALL = { timeoutMs: 20_000 }

/** Returns the version by which it applied a command, and the command. It refuses 'new' before version 2. */
function program(version: number) {
  return createStateMachine({
    initialState: {},
    version,
    beforePropose(command: string[], context) {
      if (command[0] === 'new' && context.version < 2) throw new Error('too early')
      return command
    },
    apply: (_state, command: string[], context) => `${command.join()} by ${context.version}`,
  })
}

interface Member<Command> {
  readonly stateMachine: StateMachine<Command, string>
  readonly suffrage?: 'learner'
  readonly maxVersion?: number
}

async function start<Command>(...members: Member<Command>[]): Promise<RaftNode<Command, string>[]> {
  const network = new MemoryNetwork()
  const clock = new PacedClock()
  const bootstrap = members.map(({ suffrage }, at) => ({ id: `n${at}`, address: `n${at}`, suffrage }))
  const nodes = members.map(({ stateMachine, maxVersion }, at) => {
    const id = `n${at}`
    const transport = network.transport(id)
    const node = new RaftNode({ id, bootstrap, stateMachine, maxVersion, transport, clock, ...memoryStorage() })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    return node
  })
  await Promise.all(nodes.map((node) => node.start()))
  return nodes
}

function proposeOnAll<Command>(nodes: RaftNode<Command, string>[], command: Command): Promise<string[]> {
  return Promise.all(nodes.map(async (node) => (await node.propose(command, CALL)).result))
}

describe('the version of a new cluster', () => {
  it.each([
    ['one member', [{}]],
    ['three voters', [{}, {}, {}]],
    ['a voter and a learner', [{}, { suffrage: 'learner' as const }]],
  ])('a new cluster of %s applies a new command by version 2 right after start()', async (_name, members) => {
    const nodes = await start(...members.map((member) => ({ ...member, stateMachine: program(2) })))
    const first = nodes[0]!.waitFor(({ lastIndex }) => lastIndex > 0, CALL)
    expect(await proposeOnAll(nodes, ['new'])).toEqual(nodes.map(() => 'new by 2'))
    expect((await first).configuration.stateVersion).toBe(2)
  })

  it.each([
    ['an older program', { stateMachine: program(2) }],
    ['a learner with an older program', { stateMachine: program(2), suffrage: 'learner' as const }],
    ['a lower maxVersion', { stateMachine: program(3), maxVersion: 2 }],
  ])('a new cluster starts with the version of the one member that has %s', async (_name, older) => {
    const nodes = await start({ stateMachine: program(3) }, { stateMachine: program(3) }, older)
    expect(await proposeOnAll(nodes, ['old'])).toEqual(['old by 2', 'old by 2', 'old by 2'])
  })

  it('a command that is proposed right after start() is refused if an older member keeps its version out of force', async () => {
    const [node] = await start({ stateMachine: program(2) }, { stateMachine: program(1) })
    const refused = node!.propose(['new'], CALL)
    const applied = node!.propose(['old'], CALL)
    await expect(refused).rejects.toThrow('too early')
    expect((await applied).result).toBe('old by 1')
  })

  it('a command that is proposed right after start() is refused if an older member lacks its part', async () => {
    const newer = combine({ a: program(1), b: program(1) })
    const [node] = await start<any>({ stateMachine: newer }, { stateMachine: combine({ a: program(1) }) })
    await expect(node!.propose({ part: 'b', command: ['old'] }, CALL)).rejects.toThrow("knows the part 'b'")
  })

  it('commands that are proposed before the node is ready keep their order, and ignore later changes by the caller', async () => {
    const [node] = await start({ stateMachine: program(2) }, { stateMachine: program(2) })
    const command = ['first']
    const calls = [node!.proposeMany([command], CALL), node!.proposeMany([['second'], ['third']], CALL)]
    command[0] = 'changed'
    const applied = (await Promise.all(calls)).flat().sort((one, other) => one.index - other.index)
    expect(applied.map(({ result }) => result)).toEqual(['first by 2', 'second by 2', 'third by 2'])
  })

  it('a command for a part that an older member lacks is refused even if the caller empties its array', async () => {
    const newer = combine({ a: program(1), b: program(1) })
    const [node] = await start<any>({ stateMachine: newer }, { stateMachine: combine({ a: program(1) }) })
    const commands = [{ part: 'b', command: ['old'] }]
    const call = node!.proposeMany(commands, CALL)
    commands.length = 0
    await expect(call).rejects.toThrow("knows the part 'b'")
  })

  it.each([
    ['a lone state machine of version 2', false],
    ['a nested part of combine', true],
  ])(
    'the beforePropose of %s runs once for each command that is proposed right after start()',
    async (_name, isPart) => {
      let lastId = 0
      const machine = createStateMachine({
        initialState: {},
        version: 2,
        beforePropose: (command: { ids: number[] }) => ({ ids: [...command.ids, (lastId += 1)] }),
        apply: (_state, { ids }: { ids: number[] }) => ids.join(),
      })
      const [node] = await start<any>({ stateMachine: isPart ? combine({ a: combine({ b: machine }) }) : machine })
      const command = isPart ? { part: 'a', command: { part: 'b', command: { ids: [0] } } } : { ids: [0] }
      const applied = await node!.proposeMany([command, command], CALL)
      expect(applied.map(({ result }) => result)).toEqual(['0,1', '0,2'])
      expect(lastId).toBe(2)
    },
  )

  it('the beforePropose of a part of version 1 changes an early command once, even if it reads the version', async () => {
    const cents = createStateMachine({
      initialState: {},
      beforePropose: (command: { amount: number }, { version }) =>
        Object.assign(command, { amount: command.amount * 100 * version }),
      apply: (_state, { amount }: { amount: number }) => `${amount}`,
    })
    const [node] = await start({ stateMachine: combine({ cents }) })
    expect((await node!.propose({ part: 'cents', command: { amount: 5 } }, CALL)).result).toBe('500')
  })

  it.each(['start()', 'ready()'])(
    "a part of combine applies a new cluster's first command by its version 2 after %s",
    async (when) => {
      const nodes = await start(...[0, 1, 2].map(() => ({ stateMachine: combine({ a: program(1), b: program(2) }) })))
      if (when === 'ready()') await nodes[1]!.ready(CALL)
      expect((await nodes[1]!.propose({ part: 'b', command: ['new'] }, CALL)).result).toBe('new by 2')
    },
  )

  it("a part of combine may read the node's status to compute its wantedVersion", async () => {
    let nodes: RaftNode<any, string>[] = []
    const part = Object.defineProperty({ ...program(2) }, 'wantedVersion', {
      get: () => (nodes[0]?.status().role === 'leader' ? 2 : 1),
    })
    nodes = await start<any>({ stateMachine: combine({ part }) })
    await nodes[0]!.ready(CALL)
    expect(nodes[0]!.status().stateVersion?.parts).toMatchObject([{ name: 'part', newest: 2 }])
  })

  it.each([1, 3])(
    'a state of openCluster applies the first command of %i new processes by its version 2',
    { tags: 'slow' },
    async (count) => {
      const network = new MemoryNetwork()
      const ids = ['a', 'b', 'c'].slice(0, count)
      const members = Object.fromEntries(ids.map((id) => [id, id]))
      const open = async (id: string) => {
        const transport = network.transport(id)
        const cluster = await openCluster({
          id,
          members,
          transport,
          storage: memoryStorage(),
          node: STABLE_LEADER,
          states: { data: program(2) },
        })
        onTestFinished(async () => {
          // With the node stopped first, closing doesn't wait for a quorum that the other processes have left.
          await cluster.node.stop({ transferMs: 0 })
          await cluster.close()
        })
        return cluster.state('data').propose(['new'], CALL)
      }
      expect(await Promise.all(ids.map(open))).toEqual(ids.map(() => 'new by 2'))
    },
  )
})

it("a command proposed during the replay doesn't spend another part's version on one that maxVersion postpones", async () => {
  const storage = memoryStorage()
  const startNode = async (ordersVersion: number, maxVersion?: number) => {
    let wantedVersion = 1
    const lazy = createStateMachine({ initialState: {}, version: 2, apply: () => (wantedVersion = 2) })
    Object.defineProperty(lazy, 'wantedVersion', { get: () => wantedVersion })
    const stateMachine = combine({ lazy, orders: program(ordersVersion) })
    const transport = new MemoryNetwork().transport('a')
    const bootstrap = [{ id: 'a', address: 'a' }]
    const clock = new PacedClock()
    const node = new RaftNode({ id: 'a', bootstrap, stateMachine, maxVersion, transport, clock, ...storage })
    onTestFinished(() => node.stop())
    await node.start()
    return node
  }
  const first = await startNode(1)
  await first.propose({ part: 'lazy', command: 1 }, CALL)
  await first.waitFor(({ stateVersion }) => stateVersion?.inForce === 4, CALL)
  await first.stop()
  const second = await startNode(2, 4)
  expect((await second.propose({ part: 'orders', command: ['old'] }, CALL)).result).toBe('old by 1')
})
