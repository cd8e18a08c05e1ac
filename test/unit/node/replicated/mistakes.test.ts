// The node warns of mistakes in a state machine, once and without a logger.
import { createStateMachine, jsonCodec, msgpackCodec } from 'helios-raft'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { levelStorage } from 'helios-raft/level'
import { expect, it } from 'vitest'
import { Driver } from '../../../support/level-driver.js'
import { recordWarnings } from '../../../support/process-warnings.js'
import { tempDirectory } from '../../../support/temp-directory.js'
import { createRestarts } from './restarts.js'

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
  expect(warnings).toEqual([type, 'a bigint'].map((each) => expect.stringContaining(`can't store ${each} in`)))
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
