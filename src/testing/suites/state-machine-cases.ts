// Conformance cases for StateMachine, one per rule of its contract in interfaces/state-machine.ts: two instances that
// apply the same log produce the same bytes, snapshots and restores are complete, and apply doesn't retain its input.
import { isDeepStrictEqual } from 'node:util'
import { textOf } from '../../base/errors.js'
import { Printed, printPair } from '../states/difference.js'
import { findFault, messageOf } from '../states/find-fault.js'
import {
  adviceFor,
  describeCallers,
  isDependency,
  isForbidden,
  type Reads,
  SKEW_MS,
} from '../states/impurity-detector.js'
import { ContractViolation } from '../states/replica.js'
import { ITEM, warnOnce } from '../states/warn-once.js'
import { Call } from './state-machine-calls.js'
import { DISK_COMMIT_CASES, DISK_SNAPSHOT_CASES } from './state-machine-disk-cases.js'
import { COVERAGE_CASES, HOOK_CASES } from './state-machine-hook-cases.js'
import { type Invariant, invariantCase } from './state-machine-invariant.js'
import { MISTAKE_CASES, warnOfLikelyMistakes } from './state-machine-mistake-cases.js'
import { RELEASE_CASES } from './state-machine-release-cases.js'
import { RESTART_CASES } from './state-machine-restart-cases.js'
import { type Fixture, MANUAL, rule, type StateMachineCase } from './state-machine-rule.js'
import { SNAPSHOT_CASES } from './state-machine-snapshots.js'
import { isBytes, isMap, isSet } from '../../base/values.js'

const DETERMINISTIC = 'apply is deterministic: no clock but context.timestamp, no randomness, no I/O that may differ'
const KEEPS_NOTHING = 'apply neither retains nor modifies its input'

/** How many results are checked after each command. All are checked after the last. */
const RECENT_RESULTS = 4

/** Every case runs the transactions, but only this one names their contract. */
const TRANSACTIONS_CASE = rule({
  name: 'each transaction is synchronous, stores only plain data, and changes the state only through its parameter',
  contract: 'only the leader runs a transaction, and the log carries what it changed through its first parameter',
  input: (fixture) => fixture.longLog(),
  body: async (fixture, log) => {
    const replica = await fixture.create(MANUAL)
    for (const command of log) {
      try {
        await replica.apply(command)
      } catch (error) {
        // The later cases have the right words for a mistake of `apply`.
        if (command instanceof Call) throw error
        return
      }
    }
  },
})

const applying: readonly StateMachineCase[] = [
  // This case comes first because its failure message is the most helpful: it names the differing field of the user's
  // state machine.
  rule({
    name: 'all nodes hold the same state',
    contract: 'apply never throws and depends only on its commands, and a snapshot holds the whole state',
    input: (fixture) => fixture.longLog(),
    upgradeAfter: (log) => Math.floor(log.length / 2),
    body: async (fixture, log) => {
      const found = await findFault(await fixture.underTest(log))
      const fault = messageOf(found)
      if (fault !== null) throw new ContractViolation(fault)
      warnOnce(found.warnings)
    },
    afterPass: warnOfLikelyMistakes,
  }),
  ...HOOK_CASES,
  rule({
    name: 'apply reads no clock and draws no random numbers',
    contract: DETERMINISTIC,
    input: (fixture) => fixture.longLog(),
    body: expectPureApply,
  }),
  rule({
    name: 'two instances that apply one log give the same results and hold the same state',
    contract: DETERMINISTIC,
    input: (fixture) => fixture.longLog(),
    body: expectSameTwins,
  }),
  rule({
    name: 'apply does not modify its command',
    contract: KEEPS_NOTHING,
    input: (fixture) => fixture.longLog(),
    body: async (fixture, log) => {
      const replica = await fixture.create(MANUAL)
      for (const command of log) {
        const proposal = replica.propose(command)
        const given = proposal.decode?.()
        const pristine = proposal.decode?.()
        await replica.applyProposal(proposal, given)
        if (isDeepStrictEqual(given, pristine)) continue
        const [now, before] = printPair([given, pristine])
        throw new Error(`${(await fixture.traits()).method} changed its command to ${now}, it was ${before}`)
      }
    },
  }),
  rule({
    name: 'apply does not retain the buffers of its command',
    contract: `${KEEPS_NOTHING}: the buffer that a command was decoded from may be used again`,
    input: (fixture) => fixture.fc.record({ log: fixture.longLog(), next: fixture.log(4) }),
    body: async (fixture, { log, next }) => {
      const replica = await fixture.create()
      const twin = await fixture.applied(log)
      for (const command of log) {
        const proposal = replica.propose(command)
        const given = proposal.decode?.()
        await replica.applyProposal(proposal, given)
        scribble(given)
      }
      const what = 'after the bytes of each command were overwritten once it was applied'
      await fixture.expectSame(what, replica, { replica: twin, next })
    },
  }),
  rule({
    name: 'a result does not change when later commands are applied',
    contract: 'the caller of propose gets a copy of plain data only: any other result must not be a view of the state',
    input: (fixture) => fixture.longLog(),
    body: async (fixture, log) => {
      const results: { readonly result: unknown; readonly first: Printed; readonly text: string }[] = []
      const replica = await fixture.create(MANUAL)
      for (const command of log) {
        const given = await replica.apply(command)
        results.push({ result: given, first: new Printed(given), text: fixture.fc.stringify(given) })
        results.forEach(({ result, first, text }, at) => {
          // Printing every result after every command would take quadratic time.
          if (at < results.length - RECENT_RESULTS && results.length < log.length) return
          if (fixture.fc.stringify(result) === text) return
          const [before, now] = printPair([first, result])
          const change = `the result of command ${at + 1} was ${before}, it became ${now}`
          throw new Error(`${change} when command ${results.length} was applied: return plain data, which is copied`)
        })
      }
    },
  }),
]

/**
 * Returns all StateMachine conformance cases. If one mistake fails several cases, the case with the clearest message comes
 * first.
 */
export const stateMachineCases = (invariant: Invariant | null, hasCalls: boolean): readonly StateMachineCase[] => [
  ...(hasCalls ? [TRANSACTIONS_CASE] : []),
  ...RESTART_CASES,
  ...applying,
  ...DISK_COMMIT_CASES,
  ...SNAPSHOT_CASES,
  ...DISK_SNAPSHOT_CASES,
  // A broken contract may break the invariant too. And any new bug differs from the previous release, but a new version
  // won't fix it.
  ...(invariant === null ? [] : [invariantCase(invariant)]),
  ...RELEASE_CASES,
  ...MISTAKE_CASES,
  ...COVERAGE_CASES,
]

/** A dependency may time itself, which the user can't change. So its reads only cause a warning if they have no effect. */
async function expectPureApply(fixture: Fixture, log: readonly unknown[]): Promise<void> {
  const reads: Reads = new Map()
  const replica = await fixture.create(MANUAL)
  replica.impurities = reads
  await replica.applyAll(log)
  const { method } = await fixture.traits()
  const forbidden = new Map([...reads].filter(([source]) => isForbidden(source)))
  if (forbidden.size > 0) {
    const sources = [...forbidden.keys()]
    const message = `${method} read ${sources.join(' and ')}: ${adviceFor(sources)}. ${describeCallers(forbidden.values())}`
    if (![...forbidden.values()].every(isDependency)) throw new Error(message)
    await expectSameTwins(fixture, log, SKEW_MS).catch((error: unknown) => {
      throw new Error(`${message}. With another clock, ${textOf(error)}`, { cause: error })
    })
  }
  const heading = `nodes may diverge if what ${method} uses here affects the state or a result`
  const uses = [...reads].map(([source, caller]) => `${source}: ${adviceFor([source])}. ${describeCallers([caller])}`)
  if (uses.length > 0) warnOnce([[heading, ...uses].join(ITEM)])
}

/** @param jumpMs - how far the second instance's clocks jump before each command, so that whatever can expire does */
async function expectSameTwins(fixture: Fixture, log: readonly unknown[], jumpMs = 0): Promise<void> {
  const one = await fixture.create(MANUAL)
  const other = await fixture.create(MANUAL)
  for (const [at, command] of log.entries()) {
    other.skewMs += jumpMs
    const results = [await other.apply(command), await one.apply(command)] as const
    fixture.expectEqual(`the result of command ${at + 1} on a second instance`, ...results)
  }
  await fixture.expectSame('a second instance that applied the same log', other, { replica: one })
}

/** Recursively overwrites all byte arrays in a value. */
function scribble(value: unknown, seen: Set<object> = new Set()): void {
  if (typeof value !== 'object' || value === null || seen.has(value)) return
  seen.add(value)
  if (isBytes(value)) {
    for (let at = 0; at < value.length; at++) value[at] = (value[at] ?? 0) ^ 0xff
    return
  }
  const parts = isMap(value) ? [...value].flat() : isSet(value) ? [...value] : Object.values(value)
  for (const part of parts) scribble(part, seen)
}
