// Combined state machines during a rolling upgrade: which version each part applies, and when a new part can be used.
import { describe, expect, it, onTestFinished } from 'vitest'
import {
  combine,
  jsonCodec,
  MemoryNetwork,
  memoryStorage,
  RaftNode,
  type StateMachineParts,
} from '../../../src/index.js'
import { Blob, Total, Words } from './samples.js'
import { PacedClock } from '../../support/paced-clock.js'

const patience = { timeoutMs: 10_000 }

function makeCluster(ids = ['a', 'b', 'c']) {
  const bootstrap = ids.map((id) => ({ id, address: id }))
  const network = new MemoryNetwork()
  const clock = new PacedClock()
  const stores = new Map(bootstrap.map(({ id }) => [id, memoryStorage()]))
  return async <Parts extends StateMachineParts>(id: string, parts: Parts, maxVersion?: number) => {
    const machine = combine(parts)
    const storage = stores.get(id) ?? memoryStorage()
    const transport = network.transport(id)
    const node = new RaftNode({ id, bootstrap, stateMachine: machine, maxVersion, transport, clock, ...storage })
    onTestFinished(() => node.stop())
    await node.start()
    return { node, machine, parts, ready: () => node.ready(patience) }
  }
}

/** Waits until the cluster has switched to `version` and `node` has applied the switch. */
async function upgraded(node: RaftNode, version: number): Promise<void> {
  await node.waitFor(({ configuration }) => configuration.stateVersion === version, patience)
  // The applied state lags behind the log.
  await node.read(() => null, patience)
}

/** Waits until `node` is ready, and its configuration has these lists of the members' parts. */
async function listed(node: RaftNode, ...lists: string[]): Promise<void> {
  const expected = lists.join(' ')
  await node.waitFor(
    ({ configuration }) =>
      configuration.members.map(({ metadata }) => metadata?.['helios.parts']).join(' ') === expected,
    patience,
  )
  await node.ready(patience)
}

describe('a combined state machine in a cluster', () => {
  it('a cluster that maxVersion holds at version 1 refuses the commands of a new part until every member has it', {
    tags: 'slow',
  }, async () => {
    const make = makeCluster()
    const older = (id: string) => make(id, { total: new Total() }, 1)
    const newer = (id: string) => make(id, { total: new Total(), added: new Total() }, 1)
    const a = await older('a')
    const b = await older('b')
    const c = await older('c')
    await listed(a.node, 'total', 'total', 'total')
    await a.node.stop()
    const { node, machine } = await newer('a')
    await listed(node, 'total,added', 'total', 'total')
    const { total, added } = machine.through(node)
    await expect(added.propose({ add: 1 })).rejects.toMatchObject({ code: 'RAFT_VERSION', retryable: true })
    expect((await total.propose({ add: 1 }, patience)).result).toBe(1)

    for (const each of [b, c]) await each.node.stop()
    for (const id of ['b', 'c']) await newer(id)
    await listed(node, 'total,added', 'total,added', 'total,added')
    expect((await added.propose({ add: 2 }, patience)).result).toBe(2)
  })

  it('in a new cluster of different programs, the newer member can use the common parts first, and no other', async () => {
    const make = makeCluster()
    const common = () => ({ x: new Total(), y: new Total() })
    await make('a', common())
    const { node, machine } = await make('b', { added: new Total(), ...common() })
    await make('c', common())
    await listed(node, 'x,y', 'added,x,y', 'x,y')
    const { added, x, y } = machine.through(node)
    await expect(added.propose({ add: 1 })).rejects.toMatchObject({ code: 'RAFT_VERSION', retryable: true })
    for (const part of [x, y]) expect((await part.propose({ add: 1 }, patience)).result).toBe(1)
  })

  it('a cluster without any command yet refuses the commands of a nested part that only one member has', {
    tags: 'slow',
  }, async () => {
    const make = makeCluster()
    const older = (id: string) => make(id, { shop: combine({ total: new Total() }) })
    const a = await older('a')
    await older('b')
    await older('c')
    await upgraded(a.node, 3)
    await a.node.stop()
    const { node, machine } = await make('a', { shop: combine({ total: new Total(), added: new Total() }) })
    await listed(node, 'shop,shop/total,shop/added', 'shop,shop/total', 'shop,shop/total')
    const propose = (part: 'total' | 'added') =>
      machine.through(node).shop.propose({ part, command: { add: 1 } }, patience)
    await expect(propose('added')).rejects.toMatchObject({ code: 'RAFT_VERSION', retryable: true })
    expect((await propose('total')).result).toBe(1)
    await expect(propose('added')).rejects.toThrow("part 'shop': not every member knows the part 'added'")
  })

  it.each(['a', 'b'])(
    'in a new cluster that maxVersion holds at version 1, a command for a part that only %s has is refused from the start',
    { tags: 'slow' },
    async (newer) => {
      const make = makeCluster()
      const { node, machine } = await make(newer, { total: new Total(), added: new Total() }, 1)
      const { total, added } = machine.through(node)
      const early = added.propose({ add: 1 }, patience).catch((error: unknown) => error)
      for (const id of ['a', 'b', 'c']) if (id !== newer) await make(id, { total: new Total() }, 1)
      expect(await early).toMatchObject({ code: 'RAFT_VERSION', retryable: true })
      expect((await total.propose({ add: 1 }, patience)).result).toBe(1)
    },
  )

  it('a new cluster that maxVersion holds below the sum of its parts applies their commands by version 1', async () => {
    const { node, machine, parts } = await makeCluster(['a'])('a', { total: new Total(2) }, 2)
    await node.ready(patience)
    await machine.through(node).total.propose({ add: 1 }, patience)
    expect(parts.total.versions).toEqual([1])
  })

  it('with combine(), one sub-state-machine switches to its new version at the same log index on all nodes once every member supports that version', {
    tags: 'slow',
  }, async () => {
    const make = makeCluster()
    const parts = () => ({ total: new Total(), other: new Total() })
    const a = await make('a', parts())
    const b = await make('b', parts())
    const old = await make('c', parts())
    await Promise.all([a, b, old].map((each) => each.ready()))
    await upgraded(a.node, 3)
    await a.machine.through(a.node).total.propose({ add: 1 })

    for (const each of [a, b]) await each.node.stop()
    const newParts = () => ({ total: new Total(2), other: new Total() })
    const newA = await make('a', newParts())
    const newB = await make('b', newParts())
    await newA.ready()
    await newA.machine.through(newA.node).total.propose({ add: 1 })
    await old.node.stop()
    const newC = await make('c', newParts())
    await newC.ready()
    await upgraded(newA.node, 4)
    await newA.machine.through(newA.node).total.propose({ add: 1 })
    const { index } = await newA.machine.through(newA.node).other.propose({ add: 1 })
    for (const { node, parts } of [newA, newB, newC]) {
      await node.waitFor(({ lastApplied }) => lastApplied >= index, patience)
      expect([parts.total.versions, parts.other.versions]).toEqual([[1, 1, 2], [1]])
    }
  })

  it('commands for a sub-state-machine newly added to combine() fail with RAFT_VERSION until all members have it, and a node can still be downgraded', {
    tags: 'slow',
  }, async () => {
    const make = makeCluster()
    const a = await make('a', { total: new Total() })
    const b = await make('b', { total: new Total() })
    const old = await make('c', { total: new Total() })
    await Promise.all([a, b, old].map((each) => each.ready()))
    await upgraded(a.node, 2)
    await a.machine.through(a.node).total.propose({ add: 1 })
    await a.node.stop()
    const newA = await make('a', { total: new Total(), words: new Words() })
    await newA.ready()
    const { total, words } = newA.machine.through(newA.node)
    const early = words.propose({ type: 'add', word: 'x' })
    await expect(early).rejects.toMatchObject({ code: 'RAFT_VERSION', outcome: 'rejected', retryable: true })
    await expect(early).rejects.toThrow("not every member knows the part 'words' yet")
    expect((await total.propose({ add: 1 })).result).toBe(2)
    expect(newA.node.status().configuration.members.filter(({ metadata }) => metadata !== undefined)).toEqual([])
    // The older program can restore the newer one's snapshot.
    await newA.node.takeSnapshot()
    await newA.node.stop()
    await (await make('a', { total: new Total() })).ready()
  })

  it('with combine(), a command for an unknown sub-state-machine is rejected before it reaches the log', async () => {
    const make = makeCluster(['a'])
    const a = await make('a', { total: new Total() })
    await a.ready()
    const { lastIndex } = a.node.status()
    const propose = (command: unknown) => a.node.propose(command as { part: 'total'; command: { add: number } })
    await expect(propose({ part: 'totl', command: { add: 1 } })).rejects.toThrow("there is no part 'totl': use total")
    await expect(propose({ add: 1 })).rejects.toThrow("unknown field of a command 'add'")
    await expect(propose(null)).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    await expect(a.node.proposeMany([{ part: 'x', command: null } as never])).rejects.toThrow("no part 'x'")
    const session = await a.node.openSession()
    await expect(session.propose({ part: 'x', command: null } as never)).rejects.toThrow("no part 'x'")
    expect((await session.propose({ part: 'total', command: { add: 3 } })).result).toBe(3)
    // One entry opened the session and one ran the command. A version entry may have come between them.
    expect(a.node.status().lastIndex - lastIndex).toBeLessThanOrEqual(3)
  })

  it('a state machine built with combine() accepts Uint8Array commands, and works with a custom codec', async () => {
    const machine = combine({ blob: new Blob(), total: new Total() })
    const one = [{ id: 'a', address: 'a' }]
    const options = { id: 'a', bootstrap: one, transport: new MemoryNetwork().transport('a') }
    const node = new RaftNode({ ...options, stateMachine: machine, ...memoryStorage() })
    onTestFinished(() => node.stop())
    await node.start()
    await node.ready(patience)
    const { blob, total } = machine.through(await node.openSession())
    expect((await blob.propose(Uint8Array.of(0, 255))).result).toBe(2)
    expect(machine.parts.blob.bytes).toEqual(Uint8Array.of(0, 255))
    expect((await total.propose({ add: 1 })).result).toBe(1)

    const plain = combine({ total: new Total(2) })
    const json = new RaftNode({
      ...options,
      stateMachine: plain,
      codec: jsonCodec,
      transport: new MemoryNetwork().transport('a'),
      ...memoryStorage(),
    })
    onTestFinished(() => json.stop())
    await json.start()
    await upgraded(json, 3)
    await plain.through(json).total.propose({ add: 1 })
    expect(plain.parts.total.versions).toEqual([2])
  })

  it('combine() calls can be nested, and the inner state machines keep their own version numbers', async () => {
    const make = makeCluster(['a'])
    const inner = combine({ total: new Total(2), words: new Words() })
    const { node, machine, ready } = await make('a', { inner, other: new Total(3) })
    await ready()
    await upgraded(node, 1 + (1 + 2 + 1) + 3)
    const { total } = inner.through({
      propose: (command, options) => machine.through(node).inner.propose(command, options as undefined),
    })
    for (const add of [1, 2]) await total.propose({ add })
    const { result } = await total.propose({ add: 3 })
    expect([result, inner.parts.total.versions.at(-1)]).toEqual([6, 2])
    const refused = machine.through(node).inner.propose({ part: 'x' } as never)
    await expect(refused).rejects.toThrow("there is no part 'x': use total or words")
  })

  it('with combine(), TypeScript checks the names of the sub-state-machines and infers their command and result types', () => {
    const machine = combine({ total: new Total(), words: new Words() })
    const check = async (node: RaftNode<Parameters<typeof machine.apply>[0], number | boolean>) => {
      const added: number = (await machine.through(node).total.propose({ add: 1 })).result
      const had: boolean = (await machine.through(node).words.propose({ type: 'add', word: 'x' })).result
      const either: number | boolean = (await node.propose({ part: 'total', command: { add: 1 } })).result
      // @ts-expect-error the command of another part
      await node.propose({ part: 'words', command: { add: 1 } })
      // @ts-expect-error no such part
      await node.propose({ part: 'totl', command: { add: 1 } })
      // @ts-expect-error the result of another part
      const wrong: boolean = (await machine.through(node).total.propose({ add: 1 }, { timeoutMs: 1 })).result
      // @ts-expect-error no such option
      await machine.through(node).total.propose({ add: 1 }, { timeout: 1 })
      return [added, had, either, wrong]
    }
    expect(check).toBeTypeOf('function')
  })
})
