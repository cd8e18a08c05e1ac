// Each deployment that the manual teaches, under writes. None may raise an alarm, because that would be an outage.
// @module-tag slow
import { combine, createStateMachine, type PlainStateMachineOptions, sinceVersion } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import type { AnyStateMachine } from '../../../../src/interfaces/state-machine-types.js'
import { DeployedCluster, type Ending, INTERVAL_MS, type Release } from '../../../support/deployed-cluster.js'

type Options = Partial<PlainStateMachineOptions<any, number, unknown>>
type Parts = Record<string, AnyStateMachine>

const machineOf = (options: Options = {}) =>
  createStateMachine({ initialState: { cents: 0 }, apply: (state, cents) => (state.cents += cents), ...options })

/** Each way to run the state machine that takes the commands, beside other parts. */
const PLACES = {
  alone: (main: AnyStateMachine) => ({ stateMachine: main }),
  combined: (main: AnyStateMachine, others: Parts) => throughMain(combine({ main, ...others })),
  adopted: (main: AnyStateMachine, others: Parts) => throughMain(combine({ main, ...others }, { adopt: 'main' })),
  nested: (main: AnyStateMachine, others: Parts) => ({
    stateMachine: combine({ outer: combine({ main, ...others }) }),
    add: (node: any, command: number) => node.propose({ part: 'outer', command: { part: 'main', command } }),
  }),
  states: (main: AnyStateMachine, others: Parts) => ({ states: { main, ...others } }),
  reversed: (main: AnyStateMachine, others: Parts) => throughMain(combine({ ...others, main })),
  reversedStates: (main: AnyStateMachine, others: Parts) => ({ states: { ...others, main } }),
}

function throughMain(stateMachine: AnyStateMachine) {
  return { stateMachine, add: (node: any, command: number) => node.propose({ part: 'main', command }) }
}

/** @param other - the options of a second part, if there is one */
function release(place: keyof typeof PLACES, options: Options = {}, other?: Options): Release {
  return () => {
    const main = machineOf(options)
    return { ...PLACES[place](main, other ? { other: machineOf(other) } : {}), total: () => main.state.cents }
  }
}

/** Keeps a node from activating a newer version, so that the release can be rolled back. */
function heldAt(maxVersion: number, inner: Release): Release {
  return async () => ({ ...(await inner()), options: { maxVersion } })
}

const DIGEST: Options = { digest: ({ cents }) => String(cents) }
const ASYNC_DIGEST: Options = { digest: async ({ cents }) => String(cents) }
const OFF: Options = { digest: () => '' }
const NEW_FIELD: Options = {
  initialState: { cents: 0, count: 0 },
  version: 2,
  apply(state, cents, { version = 1 }) {
    if (version >= 2) state.count += 1
    state.cents += cents
  },
}
const NEW_FORMULA: Options = { version: 2, digest: ({ cents }, { version }) => `${version >= 2 ? '#' : ''}${cents}` }

class Money {
  readonly cents: number
  constructor(cents: number) {
    this.cents = cents
  }
}
class Tally extends Map<string, number> {}

/** A release that stores a value for each command, in the field `last`. */
const storing = (valueOf: (cents: number) => unknown) =>
  release('alone', {
    initialState: { cents: 0, last: null },
    apply: (state, cents) => void (state.last = valueOf((state.cents += cents))),
  })

interface Deployment {
  readonly name: string
  readonly before: Release
  readonly after: Release
  /** Whether it activates a version, after which it can't be rolled back. */
  readonly isFinal?: boolean
  /** Whether the earlier release fails each snapshot. */
  readonly isLossy?: boolean
}

const change = (name: string, before: Release, after: Release) => ({ name, before, after })
const upgrade = (name: string, before: Release, after: Release) => ({ name, before, after, isFinal: true })
const fix = (name: string, before: (cents: number) => unknown, after: (cents: number) => unknown) => ({
  ...change(`${name} replaced by plain data`, storing(before), storing(after)),
  isLossy: true,
})

const DEPLOYMENTS: readonly Deployment[] = [
  change('the same release', release('alone'), release('alone')),
  change('concurrentSnapshots', release('alone'), release('alone', { concurrentSnapshots: true })),
  upgrade('a new field with a version', release('alone'), release('alone', NEW_FIELD)),
  upgrade('a new field with a version in states', release('states'), release('states', NEW_FIELD)),
  change('a new field under maxVersion', release('alone'), heldAt(1, release('alone', NEW_FIELD))),
  upgrade('a raised maxVersion', heldAt(1, release('alone', NEW_FIELD)), release('alone', NEW_FIELD)),
  upgrade(
    'a new command',
    release('alone'),
    release('alone', { version: 2, beforePropose: sinceVersion((cents: number) => (cents < 0 ? 2 : 1)) }),
  ),
  upgrade('a new part', release('combined', DIGEST), release('combined', DIGEST, DIGEST)),
  upgrade('a new part in states', release('states'), release('states', {}, DIGEST)),
  upgrade('a new nested part', release('nested'), release('nested', {}, DIGEST)),
  upgrade('adopt', release('alone'), release('adopted', {}, DIGEST)),
  upgrade('adopt with a digest', release('alone', DIGEST), release('adopted', DIGEST, DIGEST)),
  change('adopt under maxVersion', release('alone', DIGEST), heldAt(1, release('adopted', DIGEST, {}))),
  change('parts in another order', release('combined', DIGEST, DIGEST), release('reversed', DIGEST, DIGEST)),
  change('states in another order', release('states', DIGEST, DIGEST), release('reversedStates', DIGEST, DIGEST)),
  ...(['alone', 'combined', 'nested', 'adopted', 'states'] as const).flatMap((place) => [
    // The rollback removes the digest, and turns it on again.
    change(`a new digest (${place})`, release(place, {}, DIGEST), release(place, DIGEST, DIGEST)),
    change(`a digest turned off (${place})`, release(place, DIGEST, DIGEST), release(place, OFF, DIGEST)),
  ]),
  change('the default comparison turned off', release('alone'), release('alone', OFF)),
  change(
    'an async digest turned off',
    release('combined', ASYNC_DIGEST, DIGEST),
    release('combined', { digest: async () => '' }, DIGEST),
  ),
  change(
    'the digest of an adopted part turned off under maxVersion',
    heldAt(1, release('adopted', DIGEST, DIGEST)),
    heldAt(1, release('adopted', OFF, DIGEST)),
  ),
  upgrade('a new formula of a digest', release('alone', DIGEST), release('alone', NEW_FORMULA)),
  upgrade("a new formula of a part's digest", release('states', DIGEST), release('states', NEW_FORMULA)),
  fix(
    'an instance',
    (cents) => new Money(cents),
    (cents) => ({ cents }),
  ),
  fix(
    'an instance in a record',
    (cents) => new Map([['ann', { balance: new Money(cents) }]]),
    (cents) => new Map([['ann', { balance: cents }]]),
  ),
  fix(
    'an instance with one item',
    (cents) => new Money(cents),
    (cents) => [cents],
  ),
  fix(
    'an instance with one entry',
    (cents) => new Money(cents),
    (cents) => new Map([['cents', cents]]),
  ),
  fix(
    'a subclass of Map',
    (cents) => new Tally([['cents', cents]]),
    (cents) => ({ cents }),
  ),
  fix(
    'a getter',
    (cents) => Object.defineProperty({}, 'cents', { get: () => cents, enumerable: true }),
    (cents) => ({ cents }),
  ),
]

interface Plan {
  /** The members that restart together, in order. `a` leads at first. */
  readonly steps: readonly (readonly string[])[]
  readonly ending: Ending
  readonly hasSnapshot: boolean
}

const STEPS = { 'leader first': [['a'], ['b'], ['c']], 'leader last': [['c'], ['b'], ['a']], all: [['a', 'b', 'c']] }

const PLANS: readonly Plan[] = [
  { steps: STEPS['leader first'], ending: 'stop', hasSnapshot: false },
  { steps: STEPS['leader last'], ending: 'crash', hasSnapshot: true },
  { steps: STEPS.all, ending: 'stop', hasSnapshot: false },
]

async function deploy(cluster: DeployedCluster, next: Release, { steps, ending, hasSnapshot }: Plan): Promise<void> {
  for (const ids of steps) {
    if (hasSnapshot) await cluster.settled(cluster.node(ids[0]!).takeSnapshot())
    expect(await cluster.restart(ids, next, ending)).toEqual(ids.map(() => 'ready'))
    await cluster.someWrites()
  }
}

describe.each(PLANS)('restarting $steps by $ending, with snapshots: $hasSnapshot', (given) => {
  const options = given === PLANS[0] ? {} : { tags: 'slow' }

  it.each(DEPLOYMENTS)('deploys $name without an alarm', options, async ({ before, after, isFinal, isLossy }) => {
    const plan = { ...given, hasSnapshot: given.hasSnapshot && !isLossy }
    const cluster = await new DeployedCluster().begin(before)
    cluster.startWrites()
    await cluster.someWrites()
    // The members store an answer that covers these writes.
    await cluster.restart(['b'], before, 'stop')

    await deploy(cluster, after, plan)
    // A new version is active by now, and a restart replays its activation.
    await deploy(cluster, isFinal ? after : before, plan)

    await cluster.expectIntact()
  })
})

it('an instance in a Map that is compared in windows is replaced without an alarm', async () => {
  const withRecords = (valueOf: (cents: number) => unknown) =>
    release('alone', {
      initialState: { cents: 0, records: new Map() },
      apply(state, cents) {
        for (let at = state.records.size; at < 60; at++) state.records.set(at, ['x'.repeat(100_000), valueOf(at)])
        state.cents += cents
      },
    })
  const cluster = await new DeployedCluster().begin(withRecords((cents) => new Money(cents)))
  await cluster.add('a', 1)

  for (const id of ['c', 'b', 'a']) {
    expect(await cluster.restart([id], withRecords(Number), 'stop')).toEqual(['ready'])
    await cluster.clock.run(3 * INTERVAL_MS)
    if (id === 'c') expect(cluster.node('a').status().uncomparedFields).toMatchObject([{ field: 'records' }])
  }

  await cluster.expectIntact()
})
