// The node warns of mistakes in a state machine, once and without a logger.
import { json } from 'node:stream/consumers'
import { combine, createStateMachine, jsonCodec, msgpackCodec } from 'helios-raft'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { levelStorage } from 'helios-raft/level'
import { expect, it } from 'vitest'
import { Driver } from '../../../support/level-driver.js'
import { recordWarnings } from '../../../support/process-warnings.js'
import { tempDirectory } from '../../../support/temp-directory.js'
import { createRestarts } from './restarts.js'

class Page {
  version = 1
  apply = () => ++this.version
  snapshot = () => Buffer.from(JSON.stringify(this))
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    Object.assign(this, await json(chunks))
  }
}

/** `Page` after the steps in docs/how-to/implement-a-state-machine.md. */
class RepairedPage {
  readonly version = 1_000_000
  revision = 1
  apply = () => ++this.revision
  snapshot = () => Buffer.from(JSON.stringify({ version: this.revision }))
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.revision = ((await json(chunks)) as Page).version
  }
}

it.each([
  ['the state machine', () => new Page()],
  ["the part 'page'", () => combine({ page: new Page() })],
])('an apply that changes the version of %s causes one warning', async (name, create) => {
  const { start, warnings } = createRestarts()
  const node = await start(create())
  for (const command of [1, 2, 3]) await node.propose({ part: 'page', command })
  expect(warnings).toEqual([expect.stringMatching(`\`version\` of ${name} changed.*rename your field`)])
})

it("the guide's steps start a cluster whose version has followed a count of edits", async () => {
  const { start, run, warnings } = createRestarts()
  const node = await start(new Page())
  for (const version of [2, 3, 4]) {
    await node.propose('edit')
    await node.waitFor(({ stateVersion }) => stateVersion?.inForce === version)
    if (version === 3) await node.takeSnapshot()
  }
  await node.stop()
  await expect(start(new Page())).rejects.toMatchObject({ code: 'RAFT_VERSION' })
  warnings.length = 0

  const repaired = await start(new RepairedPage())
  expect((await repaired.propose('edit')).result).toBe(5)
  await repaired.waitFor(({ stateVersion }) => stateVersion?.inForce === 1_000_000)
  await repaired.takeSnapshot()
  await repaired.stop()
  expect(await run(new RepairedPage(), 'edit')).toBe(6)
  expect(warnings).toEqual([])
})

it.each([
  ['msgpackCodec', msgpackCodec],
  ['jsonCodec', jsonCodec],
])('a session with %s warns once when it converts a bigint', async (_, resultCodec) => {
  const { start, warnings } = createRestarts()
  const results = [{ none: undefined }, { sum: [5n] }, 5n]
  const machine = createStateMachine({ initialState: {}, apply: (_state, at: number) => results[at] })
  const node = await start(machine, { resultCodec })
  const session = await node.openSession()
  expect((await node.propose(2)).result).toBe(5n)
  await session.propose(0)
  expect(warnings).toEqual([])
  expect((await session.propose(1)).result).toEqual({ sum: [5n] })
  expect(warnings).toEqual([expect.stringMatching(/bigint.*resultCodec/)])
  expect((await session.propose(2)).result).toBe(5n)
  expect(warnings).toHaveLength(1)
})

it.each<[string, unknown]>([
  ['a Set', new Set([5])],
  ['a Map', new Map([['bolts', 1]])],
  ['a Date', new Date(0)],
  ['a RangeError', new RangeError('sold out')],
  ['a URL', new URL('file:a')],
  ['a Float64Array', Float64Array.of(1)],
  ['a function', () => 1],
  ['an object with toJSON', { toJSON: () => 1 }],
  ["an object with the key '__proto__'", JSON.parse('{"__proto__":1}')],
  ['a string with half of a surrogate pair', '\ud800'],
])('a session that converts %s in a result warns once for each type', async (type, value) => {
  const { start, warnings } = createRestarts()
  const node = await start(createStateMachine({ initialState: {}, apply: () => [value, 5n, value] }))
  const session = await node.openSession()
  for (const command of [1, 2]) await session.propose(command)
  expect(warnings).toEqual([type, 'a bigint'].map((each) => expect.stringContaining(`converted ${each} in`)))
})

const validated = (beforePropose: (command: unknown) => unknown) =>
  createStateMachine({ initialState: {}, beforePropose, apply: (_state, command) => command })

it.each([
  ['the state machine', () => validated(Boolean)],
  ["the part 'orders'", () => combine({ orders: validated(Boolean) })],
  ["the part 'orders'", () => combine({ orders: validated(Boolean) }, { adopt: 'orders' })],
])('a beforePropose of %s that turns an object into a boolean causes one warning', async (name, create) => {
  const { start, warnings } = createRestarts()
  const node = await start(create())
  for (const by of [1, 2]) expect((await node.propose({ part: 'orders', command: { by } })).result).toBe(true)
  expect(warnings).toEqual([expect.stringMatching(`\`beforePropose\` of ${name} .*boolean.*return the command`)])
})

it('a beforePropose that passes a boolean command on causes no warning, even in an adopted part', async () => {
  const { run, warnings } = createRestarts()
  const machine = combine({ flag: validated((command) => command) }, { adopt: 'flag' })
  expect(await run(machine, { part: 'flag', command: false })).toBe(false)
  expect(warnings).toEqual([])
})

it.each([
  ['one chunk causes a warning', true, [expect.stringMatching(/unread.*all chunks/)]],
  ['every chunk causes no warning', false, []],
])('a restore that reads %s', async (_, stopsEarly, expected) => {
  const { start, warnings } = createRestarts()
  const machine = {
    apply() {},
    snapshot: () => new Uint8Array(2 * 1024 * 1024),
    async restore(chunks: AsyncIterable<Uint8Array>) {
      for await (const chunk of chunks) if (stopsEarly && chunk.length > 0) return
    },
  }
  const node = await start(machine)
  await node.takeSnapshot()
  await node.stop()
  await start(machine)
  expect(warnings).toEqual(expected)
})

const cents = { name: 'cents', format: 'utf8' as const, encode: String, decode: Number }

class Prices extends LevelState<string[], void> {
  override execute(encodings: string[], transaction: LevelTransaction): void {
    for (const name of encodings) {
      transaction
        .database<string, number>('prices', { valueEncoding: name === 'object' ? cents : name })
        .put('tea', 250)
    }
  }
}

const NAMED: unknown = expect.stringMatching(/names the encoding 'cents'.*give the encoding object/)

it('a Level command causes one warning if it names an encoding that only an earlier command gave', async () => {
  const directory = tempDirectory()
  const { start, warnings } = createRestarts()
  const node = await start(new Prices(), levelStorage({ directory }))
  for (const command of [['object'], ['json'], ['object', 'cents']]) await node.propose(command)
  expect(warnings).toEqual([])
  await node.proposeMany([['cents'], ['cents']])
  expect(warnings).toEqual([NAMED])
})

it("a LevelState without a node reports an encoding's name as a process warning", async () => {
  const warnings = recordWarnings()
  const driver = await Driver.open(new Prices())
  for (const name of ['object', 'cents', 'cents']) await driver.apply([name])
  expect(warnings).toEqual([NAMED])
})
