// A state machine that an earlier node has used is reset, or refused.
import { combine, createStateMachine, MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { LevelState } from 'helios-raft/abstract-level'
import { openCluster } from 'helios-raft/cluster'
import { levelStorage } from 'helios-raft/level'
import { expect, it } from 'vitest'
import { Counter } from '../../../support/counter.js'
import { tempDirectory } from '../../../support/temp-directory.js'
import { createRestarts } from './restarts.js'

const createCounter = () =>
  createStateMachine({ initialState: { total: 0 }, apply: (state, by: number) => (state.total += by) })

const REUSED = {
  code: 'RAFT_INVALID_OPTION',
  message: expect.stringMatching(/already used the state machine.*create a new state machine/) as unknown,
}
const SHARED = { code: 'RAFT_LOCKED', message: expect.stringMatching(/another node uses.*create a new/) as unknown }

it('each restart resets an object from createStateMachine to its state at the first start', async () => {
  const { run, warnings } = createRestarts()
  const counter = createCounter()
  counter.state.total = 5
  for (const total of [105, 205, 305]) expect(await run(counter, 100)).toBe(total)
  expect(warnings).toEqual([])
})

it('a restart resets a nested plain part', async () => {
  const { run, warnings } = createRestarts()
  const shop = combine({ plain: createCounter() })
  const command = { part: 'shop', command: { part: 'plain', command: 100 } }
  for (const total of [100, 200]) expect(await run(combine({ shop }), command)).toBe(total)
  expect(warnings).toEqual([])
})

it('a used class in a nested part is refused before another part is reset', async () => {
  const { start } = createRestarts()
  const plain = createCounter()
  const shop = combine({ plain, own: new Counter() })
  const node = await start(combine({ shop }))
  for (const part of ['plain', 'own']) await node.propose({ part: 'shop', command: { part, command: 100 } })
  await node.stop()
  await expect(start(combine({ shop }))).rejects.toThrow("already used the part 'shop/own'")
  expect(plain.state.total).toBe(100)
})

it('a start that fails after its stores are recovered releases the state machine', async () => {
  const { start, run } = createRestarts()
  let isConfigured = false
  const counter = Object.defineProperty(new Counter(), 'wantedVersion', {
    get() {
      if (!isConfigured) throw new Error('not configured')
      return 1
    },
  })
  await expect(start(counter)).rejects.toThrow('not configured')
  isConfigured = true
  expect(await run(counter, 100)).toBe(100)
})

it('one object may be two parts of the same node', async () => {
  const { run } = createRestarts()
  const retired = { apply: () => 'retired', async *snapshot() {}, async restore() {} }
  expect(await run(combine({ one: retired, other: retired }), { part: 'one', command: 1 })).toBe('retired')
})

it('a reused combined state machine replays old commands by their old version', async () => {
  const { run, start, warnings } = createRestarts()
  const part = createStateMachine({
    initialState: { versions: '' },
    version: 2,
    apply: (state, _: null, { version }) => (state.versions += String(version)),
  })
  const machine = combine({ part })
  const command = { part: 'part', command: null }
  await run(machine, command, { maxVersion: 1 })
  const node = await start(machine)
  await node.waitFor(({ stateVersion }) => stateVersion?.inForce === machine.version)
  await node.propose(command)
  await node.stop()
  expect(await run(machine, command)).toBe('122')
  expect(warnings).toEqual([])
})

it('a restart resets a part that is newer than the restored snapshot', async () => {
  const { start, warnings } = createRestarts()
  const old = new Counter()
  const first = await start(combine({ old }))
  await first.propose({ part: 'old', command: 1 })
  await first.takeSnapshot()
  await first.stop()
  const added = createCounter()
  for (const total of [100, 200]) {
    const node = await start(combine({ old, added }))
    await node.waitFor(({ stateVersion }) => stateVersion?.inForce === 3)
    expect((await node.propose({ part: 'added', command: 100 })).result).toBe(total)
    await node.stop()
  }
  expect(warnings).toEqual([])
})

it('openCluster resets the states of a cluster that was closed', async () => {
  const { storage } = createRestarts()
  const states = { counter: createCounter() }
  for (const total of [100, 200]) {
    const cluster = await openCluster({ id: 'a', storage, states, transport: new MemoryNetwork().transport('a') })
    const result = await cluster.state('counter').propose(100)
    await cluster.close()
    expect(result).toBe(total)
  }
})

it('openCluster refuses a class in its states that an earlier cluster has used', async () => {
  const { storage } = createRestarts()
  const states = { counter: new Counter() }
  const open = () => openCluster({ id: 'a', storage, states, transport: new MemoryNetwork().transport('a') })
  const cluster = await open()
  await cluster.state('counter').propose(100)
  await cluster.close()
  await expect(open()).rejects.toThrow("already used the part 'counter'")
})

it('a reused class instance is refused each time, and a new one finds the data intact', async () => {
  const { run } = createRestarts()
  const counter = new Counter()
  await run(counter, 100)
  for (const by of [1, 2]) await expect(run(counter, by)).rejects.toMatchObject(REUSED)
  expect(counter.total).toBe(100)
  expect(await run(new Counter(), 1)).toBe(101)
})

it('a new copy of a used object from createStateMachine is refused', async () => {
  const { run } = createRestarts()
  const counter = createCounter()
  expect(await run({ ...counter }, 1)).toBe(1)
  await expect(run({ ...counter }, 1)).rejects.toMatchObject(REUSED)
})

it('a state machine from another store is refused before the new store is written', async () => {
  const { run } = createRestarts()
  const counter = createCounter()
  await run(counter, 1)
  const other = memoryStorage()
  await expect(run(counter, 1, other)).rejects.toMatchObject(REUSED)
  expect((await other.logStore.open()).identity).toBeNull()
  expect(await run(counter, 1)).toBe(2)
})

it('only the first of three nodes that share a state machine starts', async () => {
  const { start } = createRestarts()
  const counter = createCounter()
  const [first, ...others] = [1, 2, 3].map(() => start(counter, memoryStorage()))
  await Promise.all(others.map((started) => expect(started).rejects.toMatchObject(SHARED)))
  expect((await (await first!).propose(1)).result).toBe(1)
  await expect(start(counter, memoryStorage())).rejects.toMatchObject(SHARED)
})

it('a node that never starts leaves its state machine to another', async () => {
  const { run } = createRestarts()
  const stateMachine = new Counter()
  const idle = new RaftNode({
    id: 'b',
    stateMachine,
    transport: new MemoryNetwork().transport('b'),
    ...memoryStorage(),
  })
  expect(await run(stateMachine, 1)).toBe(1)
  await idle.stop()
})

it('a state machine is refused until the apply that has outlasted its node has ended', async () => {
  const { start, run } = createRestarts()
  let onCalled = (): void => undefined
  let release = (): void => undefined
  const called = new Promise<void>((resolve) => (onCalled = resolve))
  const released = new Promise<void>((resolve) => (release = resolve))
  const machine = createStateMachine({
    initialState: { total: 0 },
    async apply(state, by: number) {
      onCalled()
      await released
      return (state.total += by)
    },
  })
  const node = await start(machine)
  node.propose(100).catch(() => undefined)
  await called
  await node.stop({ transferMs: 0 })
  await expect(start(machine)).rejects.toMatchObject(SHARED)
  release()
  await released
  expect(await run(machine, 1)).toBe(101)
})

it("a state that isn't plain data starts, and its reuse is refused", async () => {
  const { run } = createRestarts()
  const counter = createCounter()
  Object.assign(counter.state, { helper: new Counter() })
  expect(await run(counter, 1)).toBe(1)
  await expect(run(counter, 1)).rejects.toMatchObject(REUSED)
})

it.each([
  ['class instance', () => new Counter()],
  ['object from createStateMachine', createCounter],
])('a reused %s keeps what a snapshot restores, without a warning', async (_, create) => {
  const { run, start, warnings } = createRestarts()
  const counter = create()
  const node = await start(counter)
  await node.propose(100)
  await node.takeSnapshot()
  await node.stop()
  expect(await run(counter, 1)).toBe(101)
  expect(warnings).toEqual([])
})

function busyPort(): object {
  const transport = new MemoryNetwork().transport('a')
  transport.start = () => Promise.reject(new Error('busy port'))
  return { transport }
}

it('a second attempt after a failed start is accepted', async () => {
  const { run, start } = createRestarts()
  const counter = new Counter()
  await expect(start(counter, busyPort())).rejects.toThrow('busy port')
  expect(await run(counter, 1)).toBe(1)
})

it('a second attempt is accepted after a failed start that restored only the other parts', async () => {
  const { start } = createRestarts()
  const first = await start(combine({ old: new Counter() }))
  await first.propose({ part: 'old', command: 100 })
  await first.takeSnapshot()
  await first.stop()
  const machine = combine({ old: new Counter(), added: new Counter() })
  await expect(start(machine, busyPort())).rejects.toThrow('busy port')
  await start(machine)
  expect(machine.parts.old.total).toBe(100)
})

it('a state on disk is refused while its node runs, and accepted afterwards', { tags: 'slow' }, async () => {
  const directory = tempDirectory()
  const { run, start } = createRestarts()
  class Echo extends LevelState<number, number> {
    override execute(command: number): number {
      return command
    }
  }
  const state = new Echo()
  const node = await start(state, levelStorage({ directory }))
  await expect(start(state, levelStorage({ directory: tempDirectory() }))).rejects.toMatchObject(SHARED)
  expect((await node.propose(1)).result).toBe(1)
  await node.stop()
  expect(await run(state, 2, levelStorage({ directory }))).toBe(2)
})

it('a reset refills the objects of the first start, so references to them stay valid', async () => {
  const { run, start, warnings } = createRestarts()
  const machine = createStateMachine({
    initialState: { list: [0], map: new Map(), set: new Set(), date: new Date(0), bytes: Uint8Array.of(0), fixed: {} },
    apply({ list, map, set, date, bytes }) {
      list.push(1)
      map.set(map.size, 1)
      set.add(set.size)
      date.setTime(date.getTime() + 1)
      bytes[0]! += 1
    },
  })
  const { list, map, set, date, bytes, fixed } = machine.state
  Object.freeze(fixed)
  await run(machine, null)
  await (await start(machine)).propose(null)
  expect([list, map.size, set.size, date.getTime(), bytes[0]]).toEqual([[0, 1, 1], 2, 2, 2, 2])
  expect(warnings).toEqual([])
})

it('a sealed state that has changed is refused, because it cannot be reset', async () => {
  const { run } = createRestarts()
  const counter = createCounter()
  Object.seal(counter.state)
  expect(await run(counter, 1)).toBe(1)
  await expect(run(counter, 1)).rejects.toMatchObject(REUSED)
})

it('a node is refused before it restores its snapshot into the state machine of a running node', async () => {
  const { start, run } = createRestarts()
  const first = await start(createCounter())
  await first.takeSnapshot()
  await first.stop()
  const counter = createCounter()
  await (await start(counter, memoryStorage())).propose(100)
  await expect(run(counter, 1)).rejects.toMatchObject(SHARED)
  expect(counter.state.total).toBe(100)
})

/** A state of `objectCount` objects, which was filled before the first start. */
function createStock(objectCount: number) {
  const machine = createStateMachine({
    initialState: { items: [] as { count: number }[] },
    apply: ({ items }, by: number) => (items[0]!.count += by),
  })
  const { items } = machine.state
  while (items.length < objectCount - 2) items.push({ count: 5 })
  return { machine, items }
}

it.each([19_999, 20_000])(
  'the reset of a state of %i objects keeps references valid',
  { tags: 'slow' },
  async (objectCount) => {
    const { run, warnings } = createRestarts()
    const { machine, items } = createStock(objectCount)
    for (const count of [105, 205]) expect(await run(machine, 100)).toBe(count)
    expect(machine.state.items).toBe(items)
    expect(warnings).toEqual([])
  },
)

it('each reset of a state of 20,001 objects replaces them, and warns of that', { tags: 'slow' }, async () => {
  const { run, warnings } = createRestarts()
  const { machine, items } = createStock(20_001)
  for (const count of [105, 205, 305]) expect(await run(machine, 100)).toBe(count)
  expect([items[0], machine.state.items.length]).toEqual([{ count: 105 }, items.length])
  const replaced: unknown = expect.stringMatching(/the state machine.*references.*create a new state machine/)
  expect(warnings).toEqual([replaced, replaced])
})

it.each([
  ['is sealed', (state: object) => Object.seal(state)],
  ['holds a symbol', (state: object) => Object.assign(state, { tag: Symbol() })],
])('a large state that %s is reset in place', { tags: 'slow' }, async (_, change) => {
  const { run, warnings } = createRestarts()
  const { machine } = createStock(20_001)
  change(machine.state)
  for (const count of [6, 7]) expect(await run(machine, 1)).toBe(count)
  expect(warnings.filter((line) => !line.includes('is not compared'))).toEqual([])
})
