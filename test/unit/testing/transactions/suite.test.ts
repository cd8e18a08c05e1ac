// testStateMachine with generated calls: it passes correct transactions without a warning, and finds their mistakes.
import { randomUUID } from 'node:crypto'
import * as fc from 'fast-check'
import { combine, createStateMachine } from 'helios-raft'
import { testStateMachine } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { snapshotDifferenceOf } from '../../../../src/testing/states/snapshot-difference.js'
import { Replica } from '../../../../src/testing/states/replica.js'
import { SAMPLE_BATCH } from '../../../../src/transactions/state/batch-format.js'
import { Counter } from '../../../support/counter.js'
import { recordWarnings } from '../../../support/process-warnings.js'
import {
  acting,
  calls,
  createBadlyRestoredBank,
  createBank,
  createLeakyBank,
  createMovingBank,
  initialState,
  invariant,
  MISTAKES,
  messageOf,
  stamp,
  transfer,
} from './banks.js'

const QUICK = { seed: 1, numRuns: 5 }
const act = fc.constant(undefined)

describe('testStateMachine with correct transactions', { tags: 'slow' }, () => {
  it('impure and throwing transactions pass without a warning', async () => {
    const warnings = recordWarnings()
    const seen = { noteCount: 0, balances: new Set<unknown>() }
    await testStateMachine(createBank, {
      ...QUICK,
      calls,
      invariant: (bank) => {
        invariant(bank)
        seen.noteCount += bank.state.notes.length
        seen.balances.add(bank.state.accounts.get('ann')?.cents)
      },
    })
    expect(seen.noteCount).toBeGreaterThan(0)
    expect(seen.balances.size).toBeGreaterThan(3)
    expect(warnings).toEqual([])
  })

  it('impurity that no seed controls passes, in a transaction and in the initial state', async () => {
    const warnings = recordWarnings()
    const create = () =>
      createStateMachine({
        initialState: { id: randomUUID(), at: 0n },
        transactions: { act: (state) => (state.at = process.hrtime.bigint()) },
      })
    await testStateMachine(create, { ...QUICK, calls: { act } })
    expect(warnings).toEqual([])
  })

  it('a digest of the whole state is not called weak, although it omits the idempotency keys', async () => {
    const warnings = recordWarnings()
    const digest = (state: { count: number }): string => String(state.count)
    const create = () =>
      createStateMachine({ initialState: { count: 0 }, digest, transactions: { act: (state) => ++state.count } })
    await testStateMachine(create, { ...QUICK, numRuns: 10, calls: { act } })
    expect(warnings).toEqual([])
  })

  it('calls run only from the version `since` on, after its migration, also in a part', async () => {
    const warnings = recordWarnings()
    await testStateMachine(() => createMovingBank(), { ...QUICK, command: fc.nat(), calls, invariant })
    await testStateMachine(() => combine({ shop: combine({ bank: createMovingBank() }), counter: new Counter() }), {
      ...QUICK,
      command: fc.constant({ part: 'counter', command: 1 } as const),
      calls: { shop: { bank: calls } },
      invariant: ({ parts }) => invariant(parts.shop.parts.bank),
    })
    expect(warnings).toEqual([])
  })

  it('a previous release with other code, fields and transactions is no difference', async () => {
    const previous = () => createStateMachine({ initialState: initialState(), transactions: { transfer: () => 0 } })
    const create = () =>
      createStateMachine({ initialState: { ...initialState(), added: 1 }, transactions: { transfer, stamp } })
    expect(await messageOf(testStateMachine(create, { ...QUICK, calls, previous }))).toBe('passed')
  })
})

describe('testStateMachine with wrong transactions', { tags: 'slow' }, () => {
  it.each(MISTAKES)('a transaction that %s fails the first case, with one call', async (_, create, problem) => {
    const message = await messageOf(testStateMachine(create, { ...QUICK, calls: { act } }))
    expect(message).toMatch(/^StateMachine: each transaction is synchronous.*: act\(undefined\) /)
    expect(message).toMatch(problem)
    expect(message).toMatch(/times: \[act\(\)\]\n/)
  })

  it('a broken invariant shrinks to one readable call, also in a part', async () => {
    const message = await messageOf(
      testStateMachine(() => combine({ bank: createLeakyBank() }), {
        ...QUICK,
        calls: { bank: calls },
        invariant: ({ parts }) => invariant(parts.bank),
      }),
    )
    expect(message).toContain('the invariant does not hold after command 1: the bank holds 21 cents')
    expect(message).toMatch(/\[\{"atMs":0,"command":bank\/transfer\(\{"from":"(ann|bob)","to":"\1","cents":1\}\)\}\]/)
  })

  it('a failure that depends on the clock and on random numbers repeats from its seed', async () => {
    const run = (seed: number): Promise<string> =>
      messageOf(
        testStateMachine(acting(stamp), {
          seed,
          numRuns: 2,
          calls: { act },
          invariant: ({ state }) => expect.fail(JSON.stringify(state.notes)),
        }),
      )
    const first = await run(1)
    const uuid = /[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}/
    expect(first).toMatch(uuid)
    expect(await run(1)).toBe(first)
    expect(await run(2)).not.toContain(uuid.exec(first)?.[0])
  })

  it('a restore that loses a field is reported by the name of the field', async () => {
    const message = await messageOf(testStateMachine(createBadlyRestoredBank, { ...QUICK, calls }))
    expect(message).toMatch(/after `restore`.* the state differs: `state.notes` was/)
  })

  it('an apply that tears a concurrent snapshot beside transactions is still reported', async () => {
    const create = () => {
      let kept: { cents: number } | undefined
      return createStateMachine({
        initialState: initialState(),
        since: 1,
        concurrentSnapshots: true,
        apply(state, cents: number) {
          kept ??= state.accounts.get('ann')!
          kept.cents += cents
        },
        transactions: { stamp },
      })
    }
    const options = { ...QUICK, command: fc.constant(1), calls: { stamp: act } }
    expect(await messageOf(testStateMachine(create, options))).toContain('changed a snapshot that had begun before it')
  })

  it('an impure apply or migration beside transactions is still reported', async () => {
    const impureApply = () => createMovingBank((state) => state.notes.push(Math.random()))
    expect(await messageOf(testStateMachine(impureApply, { ...QUICK, command: fc.nat(), calls }))).toContain(
      '`apply` reads random numbers (Math.random), so',
    )
    const impureMigration = () =>
      createStateMachine({
        initialState: { at: 0 },
        version: 2,
        migrations: { 2: (state) => void (state.at = Date.now()) },
        transactions: { act: () => Math.random() },
      })
    expect(await messageOf(testStateMachine(impureMigration, { ...QUICK, calls: { act } }))).toContain(
      'reads the wall clock (Date.now), so',
    )
  })
})

describe('the options of testStateMachine for transactions', () => {
  it.each([
    [{}, /generate their inputs by name, with `calls/],
    [{ command: fc.nat() }, /has transactions, which no `command` runs.*`calls: \{ transfer: fc.… \}`/],
    [{ calls: { send: act } }, /there is no transaction 'send': use transfer or stamp/],
    [{ calls: { transfer: { cents: 1 } } }, /calls.transfer is .*: use a fast-check arbitrary/],
    [{ calls: { transfer: fc.constant(() => 1) } }, /the input of transfer is refused/],
  ])('wrong options %# are refused with advice', async (options, advice) => {
    expect(await messageOf(testStateMachine(createBank, { ...QUICK, ...options } as never))).toMatch(advice)
  })

  it('names and inputs are typed from the transactions', async () => {
    const ignore = (): void => {}
    // @ts-expect-error -- the input has the wrong type
    await testStateMachine(createBank, { calls: { transfer: fc.string() } }, ignore)
    // @ts-expect-error -- there is no such transaction
    await testStateMachine(createBank, { calls: { send: act } }, ignore)
    const names: string[] = []
    await testStateMachine(createBank, { calls }, (name) => names.push(name))
    expect(names[0]).toContain('each transaction')
  })
})

it('snapshots that differ only in the records of transactions are described by those', async () => {
  const snapshotAt = async (term: number): Promise<Uint8Array> => {
    const replica = new Replica(createBank())
    await replica.apply({ decode: () => SAMPLE_BATCH, context: { index: 1, term, timestamp: 0, version: 1 } })
    return await replica.snapshot()
  }
  const snapshots = [await snapshotAt(1), await snapshotAt(2)] as const
  const difference = await snapshotDifferenceOf('it', snapshots, (one, other) => `is ${one} and ${other}`)
  expect(difference).toBe('`records.$transactions.term` is 1 and 2')
})
