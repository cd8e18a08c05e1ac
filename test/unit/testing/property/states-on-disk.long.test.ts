// `raftCommands` compares a user's LevelState with a model, through crashes and an upgrade. No callback has a type
// annotation, so compiling this file also tests that the types follow from `stateMachine` and `model`.
import * as fc from 'fast-check'
import { type ApplyContext, combine } from 'helios-raft'
import type { LevelTransaction } from 'helios-raft/abstract-level'
import { type Fault, raftCommands, SimulatedCluster } from 'helios-raft/testing'
import { describe, expect, expectTypeOf, it } from 'vitest'
import { runProperty } from '../../../../src/testing/base/fast-check.js'
import { Bank, type Deposit } from '../simulate/disk-machines.js'

const deposit = fc.record({ account: fc.constantFrom('ann', 'bob'), cents: fc.integer({ min: 0, max: 9 }) })
const model = () => new Map<string, number>()
const cluster = { voters: 3, options: { maxVersion: 1 } }
const faults = ['crash', 'restart', 'upgrade'] as const

/** Returns fast-check's details of the runs, and the versions that the model was given. */
async function runBank(stateMachine: () => Bank, types: readonly Fault['type'][], numRuns: number) {
  const versions = new Set<number>()
  const commands = raftCommands({
    stateMachine,
    model,
    command: deposit,
    faults: types,
    apply(balances, { account, cents }, { version }) {
      versions.add(version)
      const balance = (balances.get(account) ?? 0) + cents - (version >= 2 ? 1 : 0)
      balances.set(account, balance)
      return balance
    },
    check(balances, bank) {
      expectTypeOf(balances).toEqualTypeOf<Map<string, number>>()
      expectTypeOf(bank).toEqualTypeOf<Bank>()
      for (const [account, balance] of balances) expect(bank.balance(account)).toBe(balance)
    },
    clone: (balances) => new Map(balances),
  })
  const property = fc.property(fc.commands(commands, { maxCommands: 25, size: 'max' }), async (drawn) => {
    const real = new SimulatedCluster({ stateMachine, cluster, seed: 1 })
    await fc.asyncModelRun(() => ({ model: model(), real }), drawn).finally(() => real[Symbol.asyncDispose]())
  })
  return { versions, details: await runProperty(fc, property, { seed: 1, numRuns, endOnFailure: true }) }
}

describe('raftCommands with a LevelState', () => {
  it('raftCommands passes a correct LevelState whose validate refuses some commands, and gives the model both versions', async () => {
    const { versions, details } = await runBank(() => new Bank(), faults, 4)
    expect(details.errorInstance).toBeNull()
    expect(versions).toEqual(new Set([1, 2]))
  })

  it('raftCommands reports a wrong rule of version 2 with the command, its version and both results', async () => {
    class Generous extends Bank {
      protected override execute(given: Deposit, transaction: LevelTransaction, context: ApplyContext): number {
        return super.execute(given, transaction, given.account === 'bob' ? { ...context, version: 1 } : context)
      }
    }
    const { details } = await runBank(() => new Generous(), ['upgrade'], 20)
    expect(String(details.errorInstance)).toMatch(/"bob".* returned \d+ in version 2, but the model gives \d+/)
  })

  it("raftCommands gives the model the version of the command's part, not that of the combined state machine", async () => {
    const stateMachine = () => combine({ bank: new Bank(), other: new Bank() })
    const versions = new Set<number>()
    const commands = raftCommands({
      stateMachine,
      model: () => ({ sum: 0 }),
      command: fc.constant({ part: 'bank', command: { account: 'ann', cents: 5 } } as const),
      faults,
      apply(sums, { command }, { version }) {
        versions.add(version)
        return (sums.sum += command.cents - (version - 1))
      },
      check: ({ sum }, { parts }) => expect(parts.bank.balance('ann')).toBe(sum),
    })
    const property = fc.property(fc.commands(commands, { size: '+1' }), async (drawn) => {
      const real = new SimulatedCluster({ stateMachine, cluster, seed: 1 })
      await fc.asyncModelRun(() => ({ model: { sum: 0 }, real }), drawn).finally(() => real[Symbol.asyncDispose]())
    })
    await fc.assert(property, { seed: 1, numRuns: 4 })
    expect(versions).toEqual(new Set([1, 2]))
  })
})
