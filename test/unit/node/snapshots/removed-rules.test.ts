// The last step of "Deploy a new version" in docs/reference/state-machine.md, with a log that still begins at index 1:
// a member that is added after the old rule was removed must not replay the old commands.
// @module-tag slow
import { type ApplyContext, combine, createStateMachine } from 'helios-raft'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { describe, expect, it } from 'vitest'
import { DeployedCluster, INTERVAL_MS, type Program, type Release } from '../../../support/deployed-cluster.js'

const ABC = ['a', 'b', 'c']

interface Rules {
  readonly version: number
  /** Returns what a command adds to the total. */
  due(cents: number, version: number): number
}

const FIRST: Rules = { version: 1, due: (cents) => cents }
const DOUBLING: readonly [Rules, Rules] = [
  { version: 2, due: (cents, version) => (version >= 2 ? 2 * cents : cents) },
  { version: 2, due: (cents) => 2 * cents },
]

function plainState({ version, due }: Rules) {
  return createStateMachine({
    initialState: { cents: 0 },
    version,
    apply: (state, cents: number, context) => (state.cents += due(cents, context.version ?? 1)),
  })
}

class Till extends LevelState<number> {
  readonly version: number
  readonly #due: Rules['due']

  constructor({ version, due }: Rules) {
    super()
    this.version = version
    this.#due = due
  }

  protected override execute(cents: number, transaction: LevelTransaction, { version = 1 }: ApplyContext): void {
    const totals = transaction.database('totals')
    totals.put('cents', String(Number(totals.get('cents') ?? 0) + this.#due(cents, version)))
  }
}

function alone(rules: Rules): Program {
  const stateMachine = plainState(rules)
  return { stateMachine, total: () => stateMachine.state.cents }
}

function asPart(rules: Rules): Program {
  const main = plainState(rules)
  const stateMachine = combine({ main, other: plainState(FIRST) })
  return {
    stateMachine,
    add: (node, cents) => stateMachine.through(node).main.propose(cents),
    total: () => main.state.cents,
  }
}

function inOpenCluster(rules: Rules): Program {
  const main = plainState(rules)
  return { states: { main }, total: () => main.state.cents }
}

function onDisk(rules: Rules): Program {
  const stateMachine = new Till(rules)
  return { stateMachine, total: () => Number(stateMachine.database('totals').get('cents')) }
}

const versionOn = (cluster: DeployedCluster, id: string): number => cluster.node(id).status().stateVersion!.inForce

async function deploy(cluster: DeployedCluster, release: Release): Promise<void> {
  for (const id of ABC) expect(await cluster.restart([id], release, 'stop')).toEqual(['ready'])
}

/** Adds 100 cents by the first rules, and proposes 10 by `both`. Then deploys `newOnly` after a snapshot on each member. */
async function removeOldRule(
  cluster: DeployedCluster,
  programOf: (rules: Rules) => Program,
  [both, newOnly]: readonly [Rules, Rules],
): Promise<void> {
  await cluster.begin(() => programOf(FIRST))
  await cluster.add('a', 100)
  const oldVersion = versionOn(cluster, 'a')
  await deploy(cluster, () => programOf(both))
  for (const id of ABC) {
    await cluster.settled(cluster.node(id).waitFor(() => versionOn(cluster, id) > oldVersion, { timeoutMs: 20_000 }))
  }
  await cluster.add('a', 10)
  await cluster.totals()
  for (const id of ABC) await cluster.settled(cluster.node(id).takeSnapshot())
  await deploy(cluster, () => programOf(newOnly))
}

async function expectNewMember(cluster: DeployedCluster, release: Release, total: number): Promise<void> {
  await cluster.start(['d'], release, { bootstrap: undefined, join: 'a' })
  expect(await cluster.readiness(['d'])).toEqual(['ready'])
  expect(await cluster.totals()).toEqual({ a: total, b: total, c: total, d: total })
  expect([...cluster.failures, ...cluster.alarms]).toEqual([])
  expect(ABC.map((id) => cluster.node(id).status().firstIndex)).toEqual([1, 1, 1])
}

describe('a member that is added after an old rule was removed', () => {
  it.each([
    ['a plain state', alone, false],
    ['a part of combine', asPart, false],
    ['a state of openCluster', inOpenCluster, false],
    ['a LevelState, whose snapshots are checkpoints', onDisk, true],
  ])('a new member gets the total of the old rule, with %s', async (_, programOf, isOnDisk) => {
    const cluster = new DeployedCluster({ isOnDisk })
    await removeOldRule(cluster, programOf, DOUBLING)
    await expectNewMember(cluster, () => programOf(DOUBLING[1]), 120)
  })

  it('a part that is retired under a new version keeps its state, and its apply may be emptied afterwards', async () => {
    const retired: Rules = { version: 2, due: (cents, version) => (version >= 2 ? 0 : cents) }
    const emptied: Rules = { version: 2, due: () => 0 }
    const cluster = new DeployedCluster()
    await removeOldRule(cluster, asPart, [retired, emptied])
    await cluster.clock.run(INTERVAL_MS)
    await expectNewMember(cluster, () => asPart(emptied), 100)
  })
})
