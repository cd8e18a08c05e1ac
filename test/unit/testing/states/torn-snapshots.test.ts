// `testStateMachine` and `simulate` check the rule of `concurrentSnapshots`, even with Maps of a few records.
// @module-tag slow
import * as fc from 'fast-check'
import { combine, createStateMachine, type StateMachine } from 'helios-raft'
import { LevelState } from 'helios-raft/abstract-level'
import { simulate, testStateMachine } from 'helios-raft/testing'
import { expect, it } from 'vitest'
import { MAX_SAVE_COST } from '../../../../src/state-machines/concurrent-encoding.js'
import { findFault } from '../../../../src/testing/states/find-fault.js'
import { FILL, recordMachine } from '../../../support/record-state.js'
import { SEED } from '../../../support/seed.js'

type Users = Map<string, { visits: number }>
type Machine = StateMachine<any>

const RULE = /with `concurrentSnapshots`, `apply` must reach records only through the state's own methods/
const NAMES = ['ann', 'bob', 'ann', 'ann', 'bob', 'cy']

/** Counts visits in the records that `find` returns. It also loops over a small Map, which is allowed. */
function visits(find: (users: Users, name: string) => { visits: number } | undefined, concurrentSnapshots = true) {
  return createStateMachine({
    initialState: { users: new Map() as Users, steps: new Map([['visit', { size: 1 }]]) },
    apply({ users, steps }, name: string) {
      const [step] = steps.values()
      if (!users.has(name)) users.set(name, { visits: 0 })
      return (find(users, name)!.visits += step!.size)
    },
    concurrentSnapshots,
  })
}

/** The index starts again after a restore, so only a snapshot in progress shows the mistake. */
function withIndex(concurrentSnapshots = true): Machine {
  const indexes = new WeakMap<Users, Users>()
  return visits((users, name) => {
    const index = indexes.get(users) ?? (new Map() as Users)
    indexes.set(users, index)
    if (!index.has(name)) index.set(name, users.get(name)!)
    return index.get(name)
  }, concurrentSnapshots)
}

function withStaleIndex(): Machine {
  const index: Users = new Map()
  return visits((users, name) => index.get(name) ?? index.set(name, users.get(name)!).get(name))
}

/** Forgets the oldest name, and continues its loop in the next command. It changes no record. */
function withIterator(): Machine {
  const iterators = new WeakMap<object, Iterator<string>>()
  return createStateMachine({
    initialState: { times: new Map([...'abcdefghijklmnopqrstuvwxyz'].map((name) => [name, 0])) },
    apply({ times }) {
      if (!iterators.has(times)) iterators.set(times, times.keys())
      times.delete(iterators.get(times)!.next().value)
    },
    concurrentSnapshots: true,
  })
}

function wrapped(inner: Machine): Machine {
  return {
    apply: inner.apply,
    snapshot: (context) => inner.snapshot(context),
    restore: (chunks, meta) => inner.restore(chunks, meta),
  }
}

const asPart = (command: string) => ({ part: 'users', command })

async function runSuite(create: () => Machine, commandOf: (name: string) => unknown = String): Promise<void> {
  const cases: (() => unknown)[] = []
  const options = { command: fc.constantFrom(...NAMES).map(commandOf), seed: SEED, numRuns: 5 }
  void testStateMachine(create, options, (_: string, body: () => unknown) => void cases.push(body))
  for (const body of cases) await body()
}

function runSimulation(stateMachine: () => Machine, commandOf: (name: string) => unknown = String) {
  const workload = NAMES.map((name, at) => ({
    atMs: 100 * at,
    client: 0,
    on: 'any' as const,
    action: { type: 'propose' as const, command: commandOf(name) },
  }))
  return simulate({ stateMachine, workload, seed: SEED })
}

const BROKEN: [string, () => Machine, (name: string) => unknown][] = [
  ['keeps an outside index', withIndex, String],
  ['keeps an outside index that a restore leaves stale', withStaleIndex, String],
  ['keeps an iterator across commands', withIterator, String],
  ['calls Map.prototype.get', () => visits((users, name) => Map.prototype.get.call(users, name)), String],
  ['keeps an outside index behind a wrapper', () => wrapped(withIndex()), String],
  ['keeps an outside index in combine', () => combine({ users: withIndex() }), asPart],
  [
    'keeps an outside index beside a state on disk',
    () => combine({ users: withIndex(), level: new LevelState() }),
    asPart,
  ],
  [
    'answers differently while its Map is guarded',
    () => visits((users) => ({ visits: Number(Object.hasOwn(users, 'get')) })),
    String,
  ],
]

it.each(BROKEN)('testStateMachine names the rule if a state machine %s', async (_, create, commandOf) => {
  await expect(runSuite(create, commandOf)).rejects.toThrow(RULE)
})

it.each(BROKEN)('simulate names the rule if a state machine %s', async (_, create, commandOf) => {
  await expect(runSimulation(create, commandOf)).rejects.toThrow(RULE)
})

it.each<[string, () => Machine]>([
  ['gets its records from the state', () => visits((users, name) => users.get(name))],
  ['finds its records in a loop', () => visits((users, name) => [...users].find(([key]) => key === name)?.[1])],
  ['keeps an outside index without concurrentSnapshots', () => withIndex(false)],
])('testStateMachine and simulate pass a state machine that %s', async (_, create) => {
  await runSuite(create)
  await runSimulation(create)
})

it('the check of testStateMachine and simulate warns of a field that a snapshot copies in one long step', async () => {
  const create = (): Machine =>
    createStateMachine({
      initialState: { events: [] as number[] },
      apply(state) {
        state.events = Array<number>(MAX_SAVE_COST).fill(0)
      },
      concurrentSnapshots: true,
    })
  const context = { index: 1, term: 1, timestamp: 0 }
  const found = await findFault({ create, log: [{ decode: () => 0, context }], digest: () => 0 })
  expect(found.warnings).toEqual([expect.stringContaining('state.events has too much data outside Maps')])
})

it('a simulation whose nodes snapshot and restore in steps repeats exactly', { timeout: 120_000 }, async () => {
  const workload = [FILL, ['visit', 1, 0], ['tag', 2, 0], ['visit', 3, 0]].map((command, at) => ({
    atMs: 400 * at,
    client: 0,
    on: 'any' as const,
    action: { type: 'propose' as const, command },
  }))
  const run = () =>
    simulate({
      stateMachine: (): Machine => recordMachine(),
      digest: (machine) => (machine as ReturnType<typeof recordMachine>).state.count,
      workload,
      cluster: { voters: 3, options: { snapshot: { everyEntries: 2, trailingEntries: 0 } } },
      seed: SEED,
    })
  const first = await run()
  expect(first.restored.restarts).toBeGreaterThan(0)
  expect((await run()).traceHash).toBe(first.traceHash)
})
