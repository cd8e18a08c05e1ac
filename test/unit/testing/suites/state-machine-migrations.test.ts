// `testStateMachine` and `simulate` hold migrations to the rules of `apply`, and `previous` notices a changed one.
import * as fc from 'fast-check'
import { combine, type StateMachine } from 'helios-raft'
import { simulate, testStateMachine } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { amountsOf, createPrices, hidden, MIGRATIONS, type Prices } from '../../../support/migrated-state.js'
import { forbidWarnings } from '../../../support/process-warnings.js'
import { SEED } from '../../../support/seed.js'
import { bySize } from '../../../support/test-size.js'
import { outcomeOf } from './disk-machines.js'

type Machine = StateMachine<any>
type Create = () => ReturnType<typeof createPrices>

forbidWarnings()

const innerOf = new WeakMap<object, Prices>()
const asPart = (command: number) => ({ part: 'main', command })

const ARRANGEMENTS = (
  [
    ['alone', (main) => main, Number],
    ['behind a wrapper', hidden, Number],
    ['in combine', (main) => combine({ main, other: createPrices(2) }), asPart],
    ['wrapped in combine', (main) => combine({ main: hidden(main) }), asPart],
  ] as [string, (main: Machine) => Machine, (euros: number) => unknown][]
).map(([name, arrange, commandOf]) => ({
  name,
  commandOf,
  command: fc.integer({ min: 1, max: 9 }).map(commandOf),
  factoryOf: (create: Create) => (): Machine => {
    const main = create()
    const machine = arrange(main)
    innerOf.set(machine, main.state)
    return machine
  },
}))

const withMigration =
  (migration: (state: Prices) => unknown, version = 2) =>
  () =>
    createPrices(version, { migrations: { ...(version > 2 && MIGRATIONS), 2: migration } })

const BROKEN: [string, Create, RegExp][] = [
  ['reads the clock', withMigration(({ migrated }) => migrated.push(Date.now())), /Date\.now/],
  ['draws a random number', withMigration(({ migrated }) => migrated.push(Math.random())), /Math\.random/],
  [
    'throws for a record',
    withMigration(({ prices }) => prices.forEach(() => JSON.parse(''))),
    /migration to version 2 failed/,
  ],
  ['is asynchronous', withMigration(async () => {}), /must be synchronous/],
]

it('testStateMachine migrates a copy of a state machine as a node does, before its own apply and digest', {
  tags: 'slow',
}, async () => {
  const create = (): Machine => {
    const inner = createPrices(2)
    return {
      ...inner,
      apply: (command, context) => [inner.state.migrated.length, inner.apply(command, context)],
      digest: () => amountsOf(inner.state).join().slice(0, 200),
    }
  }
  await testStateMachine(create, { command: fc.nat(9), seed: SEED, numRuns: 30 })
})

describe.each(ARRANGEMENTS)('a state machine that runs $name', ({ command, commandOf, factoryOf }) => {
  const options = { command, seed: SEED, numRuns: 15 }

  /** Upgrades between the commands, while a node crashes and all take snapshots. */
  function runSimulation(create: Create, seed: number) {
    const workload = Array.from({ length: 20 }, (_, at) => ({
      atMs: 300 * at,
      client: at % 3,
      on: 'any' as const,
      action: { type: 'propose' as const, command: commandOf(5) },
    }))
    const crashMs = (seed * 131) % 4_000
    const upgradeMs = 1_000 + ((seed * 373) % 1_500)
    const node = `n${1 + (seed % 3)}`
    return simulate({
      stateMachine: factoryOf(create),
      workload,
      cluster: { voters: 3, options: { maxVersion: 1, snapshot: { everyEntries: 3, trailingEntries: 0 } } },
      faults: {
        faults: [
          { atMs: upgradeMs, type: 'upgrade' },
          { atMs: crashMs, type: 'crash', node },
          { atMs: crashMs + 1_000, type: 'restart', node },
        ],
      },
      seed,
    })
  }

  it('testStateMachine passes correct migrations, also with the options digest and previous', {
    tags: 'slow',
  }, async () => {
    const create = factoryOf(() => createPrices(3))
    await testStateMachine(create, options)
    const previous = factoryOf(() => createPrices(2))
    await testStateMachine(create, { ...options, previous, digest: (machine) => innerOf.get(machine) })
  })

  it.each(BROKEN)(
    'testStateMachine and simulate fail a migration that %s',
    { tags: 'slow' },
    async (_, create, message) => {
      await expect(testStateMachine(factoryOf(create), options)).rejects.toThrow(message)
      await expect(runSimulation(create, SEED)).rejects.toThrow(message)
    },
  )

  it.each<[string, Create, Create]>([
    ['added', () => createPrices(2, { migrations: undefined }), () => createPrices(2)],
    ['removed', () => createPrices(2), () => createPrices(2, { migrations: undefined })],
    ['changed only for old records', () => createPrices(2), withMigration(({ migrated }) => migrated.push(2), 3)],
  ])('previous fails a release that has %s the migration of an active version', async (_, previous, create) => {
    expect(
      await outcomeOf('migrate a state', factoryOf(create) as never, { ...options, previous: factoryOf(previous) }),
    ).toMatch(/after an upgrade from version 1, .*never add, change or remove the migration of an active version/s)
  })

  it("previous passes a release that keeps its migrations, but has dropped an older version's rule", {
    tags: 'slow',
  }, async () => {
    const apply = ({ prices, migrated }: Prices, euros: number) => (
      prices.set(prices.size, { amount: 100 * euros }), migrated
    )
    const create = factoryOf(() => createPrices(2, { apply }))
    const previous = factoryOf(() => createPrices(2))
    expect(await outcomeOf('previous', create as never, { ...options, previous })).toBe('passed')
    expect(await outcomeOf('migrate a state', create as never, { ...options, previous })).toBe('passed')
  })

  it('simulate migrates each member once, through a crash and snapshots', {
    tags: 'slow',
    timeout: 1_800_000,
  }, async () => {
    const seedCount = bySize({ quick: 2, standard: 8, full: 300 })
    let migratedCount = 0
    for (let seed = 1_000 * SEED; seed < 1_000 * SEED + seedCount; seed++) {
      const { stateMachines } = await runSimulation(() => createPrices(3), seed)
      for (const machine of stateMachines.values()) {
        const state = innerOf.get(machine)!
        const isMigrated = state.migrated.length > 0
        expect([state.migrated, new Set(amountsOf(state))], `seed ${seed}`).toEqual(
          isMigrated ? [[2, 3], new Set([501])] : [[], new Set([5])],
        )
        migratedCount += Number(isMigrated)
      }
    }
    expect(migratedCount).toBeGreaterThan(2 * seedCount)
  })
})
