// The stored format 1 of transactions stays readable: batches, effects with their checksums, and idempotency keys with
// their fingerprints. The nodes here can't run a transaction, so all that they know comes from the files.
// @module-tag slow
import { createReadStream } from 'node:fs'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { describe, expect, it, onTestFinished } from 'vitest'
import {
  createStateMachine,
  MemoryNetwork,
  RaftNode,
  type RaftStorage,
  type StateMachine,
  restoreBackup,
} from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'
import { tempDirectory } from '../../support/temp-directory.js'
import {
  addedFields,
  apply,
  type Call,
  earlierCalls,
  initialState,
  laterCalls,
  type State,
  TRANSACTIONS,
} from './transactions-1.mjs'

const FIXTURES = join(import.meta.dirname, '../../golden/transactions-1')
const STORES = { wal: walStorage, level: levelStorage }

/** Unlike `toEqual`, it shows the order of keys. */
const textOf = (value: unknown): string => inspect(value, { depth: null, maxArrayLength: null })

/** Returns the error's parts that a call keeps. */
function partsOf(thrown: unknown): object {
  const { name, message, stack, ...fields } = thrown as Error
  return { name, message, stack, fields }
}

/** Runs the calls on plain data. */
function expectedOf(isMoved: boolean): { readonly state: State; readonly outcomes: ReadonlyMap<string, string> } {
  const state = initialState()
  const outcomes = new Map<string, string>()
  const run = ([name, input, key]: Call): void => {
    let outcome: unknown
    try {
      // On plain data, a throw would keep its changes.
      outcome = TRANSACTIONS[name]?.(name === 'refuse' ? initialState() : state, input)
    } catch (error) {
      outcome = partsOf(error)
    }
    if (key !== undefined) outcomes.set(key, textOf(outcome))
  }
  if (isMoved) apply(state, 'before')
  for (const call of earlierCalls()) run(call)
  Object.assign(state, addedFields())
  if (isMoved) apply(state, 'between')
  for (const call of laterCalls()) run(call)
  return { state, outcomes }
}

async function expectStoredData(storage: RaftStorage, isMoved = false): Promise<void> {
  const refuse = (_state: State, _input: unknown): unknown => {
    throw new Error('the transaction ran again')
  }
  const transactions = Object.fromEntries(Object.keys(TRANSACTIONS).map((name) => [name, refuse]))
  const stateMachine = isMoved
    ? createStateMachine({ initialState: initialState(), transactions, apply, version: 2, since: 2 })
    : createStateMachine({ initialState: {} as State, transactions })
  const transport = new MemoryNetwork().transport('a')
  const node = new RaftNode({ id: 'a', stateMachine: stateMachine as StateMachine<string>, transport, ...storage })
  onTestFinished(() => node.stop())
  await node.start()
  await node.ready()

  const expected = expectedOf(isMoved)
  const { state } = stateMachine
  expect(textOf({ ...state })).toBe(textOf(expected.state))
  expect(state['shared'][0]).toBe(state['shared'][1])
  expect(state['shared'][0].owner).toBe(state['records'].get('bob'))

  const calls = stateMachine.through(node)
  const outcomes = new Map<string, string>()
  for (const [name, input, idempotencyKey] of [...earlierCalls(), ...laterCalls()]) {
    if (idempotencyKey === undefined) continue
    outcomes.set(idempotencyKey, textOf(await calls[name]?.(input, { idempotencyKey }).catch(partsOf)))
  }
  expect(outcomes).toEqual(expected.outcomes)
  const reused = calls['record']?.('other', { idempotencyKey: 'later key' })
  await expect(reused).rejects.toMatchObject({ code: 'RAFT_KEY_REUSED' })
}

describe('the files of transactions in format 1', () => {
  it.each(['log', 'snapshot', 'moved'])('a node on %s has the state, and a retry gets its outcome', async (name) => {
    const directory = tempDirectory('helios-released-')
    await cp(join(FIXTURES, name), directory, { recursive: true })
    await expectStoredData(walStorage({ directory }), name === 'moved')
  })

  it.each(['wal', 'level'] as const)(
    'the state and the keys survive restoreBackup into the %s store',
    async (store) => {
      const directory = tempDirectory('helios-released-')
      const backup = createReadStream(join(FIXTURES, 'backup'))
      await restoreBackup({ backup, member: { id: 'a', address: 'a' }, ...STORES[store]({ directory }) })
      await expectStoredData(STORES[store]({ directory }))
    },
  )
})
