// A state machine that an earlier node has used is reset, or causes a warning.
import { combine, createStateMachine, MemoryNetwork, memoryStorage } from 'helios-raft'
import { LevelState } from 'helios-raft/abstract-level'
import { openCluster } from 'helios-raft/cluster'
import { levelStorage } from 'helios-raft/level'
import { expect, it } from 'vitest'
import { Counter } from '../../../support/counter.js'
import { tempDirectory } from '../../../support/temp-directory.js'
import { createRestarts } from './restarts.js'

const createCounter = () =>
  createStateMachine({ initialState: { total: 0 }, apply: (state, by: number) => (state.total += by) })

const REUSED: unknown = expect.stringMatching(/already used the state machine.*create a new state machine/)
const REPLAYED_TWICE = /replaying its log gives another state.*'total'/

it('each restart resets an object from createStateMachine to its state at the first start', async () => {
  const { run, warnings } = createRestarts()
  const counter = createCounter()
  counter.state.total = 5
  for (const total of [105, 205, 305]) expect(await run(counter, 100)).toBe(total)
  expect(warnings).toEqual([])
})

it('a restart resets a nested plain part, and warns of a class beside it', async () => {
  const { run, warnings } = createRestarts()
  const shop = combine({ plain: createCounter(), own: new Counter() })
  const command = { part: 'shop', command: { part: 'plain', command: 100 } }
  for (const total of [100, 200]) expect(await run(combine({ shop }), command)).toBe(total)
  expect(warnings).toEqual([expect.stringContaining("already used the part 'shop/own'")])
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
  const { storage, warnings } = createRestarts()
  const states = { counter: createCounter() }
  for (const total of [100, 200]) {
    const cluster = await openCluster({ id: 'a', storage, states, transport: new MemoryNetwork().transport('a') })
    const result = await cluster.state('counter').propose(100)
    await cluster.close()
    expect(result).toBe(total)
  }
  expect(warnings.join()).not.toContain('already used')
})

it('a reused class instance keeps its state, and causes one warning', async () => {
  const { run, warnings } = createRestarts()
  const counter = new Counter()
  for (const total of [1, 3, 6]) expect(await run(counter, 1)).toBe(total)
  expect(warnings).toEqual([REUSED])
})

it('a new copy of a used object from createStateMachine causes a warning, and fails the replay check', async () => {
  const { run, warnings } = createRestarts()
  const counter = createCounter()
  expect(await run({ ...counter }, 1)).toBe(1)
  await expect(run({ ...counter }, 1)).rejects.toThrow(REPLAYED_TWICE)
  expect(warnings).toContainEqual(REUSED)
})

it('a state machine from another store keeps its state, and causes a warning', async () => {
  const { run, warnings } = createRestarts()
  const counter = createCounter()
  for (const total of [1, 2]) expect(await run(counter, 1, memoryStorage())).toBe(total)
  expect(warnings).toEqual([REUSED])
})

it('nodes that share a state machine cause one warning, before any command', async () => {
  const { start, warnings } = createRestarts()
  const counter = createCounter()
  await Promise.all([1, 2, 3].map(() => start(counter, memoryStorage())))
  expect(warnings).toEqual([REUSED])
})

it('a state machine whose apply has outlasted its node causes a warning', async () => {
  const { start, warnings } = createRestarts()
  let onFirstCall: (() => void) | undefined
  const called = new Promise<void>((resolve) => (onFirstCall = resolve))
  const machine = createStateMachine({ initialState: {}, apply: () => onFirstCall && new Promise(onFirstCall) })
  const node = await start(machine)
  node.propose(1).catch(() => undefined)
  await called
  onFirstCall = undefined
  await node.stop({ transferMs: 0 })
  await start(machine)
  expect(warnings).toEqual([REUSED])
})

it("a state that isn't plain data starts, and its reuse causes a warning and fails the replay check", async () => {
  const { run, warnings } = createRestarts()
  const counter = createCounter()
  Object.assign(counter.state, { helper: new Counter() })
  expect(await run(counter, 1)).toBe(1)
  await expect(run(counter, 1)).rejects.toThrow(REPLAYED_TWICE)
  expect(warnings).toContainEqual(REUSED)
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

it('a second attempt after a failed start causes no warning', async () => {
  const { run, start, warnings } = createRestarts()
  const counter = new Counter()
  const transport = new MemoryNetwork().transport('a')
  transport.start = () => Promise.reject(new Error('busy port'))
  await expect(start(counter, { transport })).rejects.toThrow('busy port')
  expect(await run(counter, 1)).toBe(1)
  expect(warnings).toEqual([])
})

it('a reused state on disk causes no warning', { tags: 'slow' }, async () => {
  const directory = tempDirectory()
  const { run, warnings } = createRestarts()
  class Idle extends LevelState {
    override execute(): void {}
  }
  const state = new Idle()
  for (const command of [1, 2]) await run(state, command, levelStorage({ directory }))
  expect(warnings).toEqual([])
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

it('a sealed state restarts without a reset, causes a warning, and fails the replay check', async () => {
  const { run, warnings } = createRestarts()
  const counter = createCounter()
  Object.seal(counter.state)
  expect(await run(counter, 1)).toBe(1)
  await expect(run(counter, 1)).rejects.toThrow(REPLAYED_TWICE)
  expect(warnings).toContainEqual(REUSED)
})

it('a node that restores a snapshot into the state machine of a running node causes a warning', async () => {
  const { start, warnings } = createRestarts()
  const first = await start(createCounter())
  await first.takeSnapshot()
  await first.stop()
  const counter = createCounter()
  await start(counter, memoryStorage())
  await start(counter)
  expect(warnings).toEqual([REUSED])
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

it.each([19_999, 20_000])('the reset of a state of %i objects keeps references valid', async (objectCount) => {
  const { run, warnings } = createRestarts()
  const { machine, items } = createStock(objectCount)
  for (const count of [105, 205]) expect(await run(machine, 100)).toBe(count)
  expect(machine.state.items).toBe(items)
  expect(warnings).toEqual([])
})

it('each reset of a state of 20,001 objects replaces them, and warns of that', async () => {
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
])('a large state that %s is reset in place', async (_, change) => {
  const { run, warnings } = createRestarts()
  const { machine } = createStock(20_001)
  change(machine.state)
  for (const count of [6, 7]) expect(await run(machine, 1)).toBe(count)
  expect(warnings.filter((line) => !line.includes('is not compared'))).toEqual([])
})
