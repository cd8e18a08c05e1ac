// Reapplies a simulated cluster's committed commands outside the cluster, and restores state machines from the
// resulting snapshots. A short run seldom restarts a node after a snapshot, so without this a `restore` that loses all
// state would pass.
import { isRaftError, textOf } from '../../base/errors.js'
import type { AnyStateMachine } from '../../interfaces/state-machine-types.js'
import { findDisks } from '../../node/states-on-disk/find-disks.js'
import type { SnapshotPolicy } from '../../node/options/snapshot-policy.js'
import { findFault, findMutatedResult, type MachineUnderTest, messageOf } from '../states/find-fault.js'
import { isLevelState } from '../states/level-state-watch.js'
import { findLikelyMistakes } from '../states/likely-mistakes.js'
import { withoutOwnState } from '../states/own-state.js'
import { OpenedMachines } from './opened-machines.js'
import { type SnapshotScenarioResult, runSnapshotScenario } from './snapshot-scenario.js'
import { print } from '../states/difference.js'

/** Maximum number of workload queries that are run. */
const MAX_QUERIES = 20

const UNTESTED = { fault: null, restarts: 0, installs: 0 } as const

/**
 * Tests that the user's state machine is deterministic and restores its snapshots correctly.
 * @returns the bug found, if any. If the state machine factory throws, that is reported in `warnings`, not as a bug
 */
export async function reapplyLog(
  tried: MachineUnderTest,
  cluster: Omit<Parameters<typeof runSnapshotScenario>[0], 'tried'>,
): Promise<SnapshotScenarioResult> {
  if (tried.log.length === 0) {
    const warning = 'no command was applied, so neither `snapshot` nor `restore` was tested: pass a `workload`'
    return { ...UNTESTED, warnings: [warning] }
  }
  let failure: string | null = null
  const create = (): AnyStateMachine => {
    try {
      const machine = tried.create()
      if (findDisks(machine).machine !== machine && !isLevelState(machine)) withoutOwnState.add(machine)
      return machine
    } catch (error) {
      failure = textOf(error)
      throw error
    }
  }
  try {
    const machines = new OpenedMachines(create)
    const opened = { ...tried, create: machines.create, takesSnapshots: takesSnapshots(cluster.options.snapshot) }
    const found = await findFault(opened).finally(() => machines.release())
    if (found.fault !== null || found.isUntried) {
      return { ...UNTESTED, fault: messageOf(found), warnings: found.warnings }
    }
    const rehearsal = await runSnapshotScenario({ ...cluster, tried: { ...tried, create } })
    if (rehearsal.fault !== null) {
      // A result that later commands mutate differs between the scenario's nodes, and deserves its own message.
      const fault = (await reapplyForResults({ ...tried, create })) ?? rehearsal.fault
      return { ...rehearsal, fault, warnings: found.warnings }
    }
    const isWhole = rehearsal.restarts > 0 && rehearsal.installs > 0
    const missing = isWhole
      ? []
      : [
          'no node was restarted from a snapshot, or none received one from a peer: `restore` was tested only in isolation',
        ]
    const mistakes = await findLikelyMistakes(opened).finally(() => machines.release())
    return { ...rehearsal, warnings: [...found.warnings, ...mistakes, ...missing] }
  } catch (error) {
    if (failure === null) throw error
    const warning = `\`restore\` was not tried, because the option \`stateMachine\` made no more state machines: ${failure}`
    return { ...UNTESTED, warnings: [warning] }
  }
}

/** Describes a result that later commands mutate, or returns null if there is none. */
export async function reapplyForResults({ create, log }: MachineUnderTest): Promise<string | null> {
  const machines = new OpenedMachines(create)
  try {
    const machine = await machines.create()
    return await findMutatedResult({ create: () => machine, log })
  } finally {
    await machines.release()
  }
}

/** Returns whether the snapshot policy ever takes a snapshot. If not, the state machine needs no `restore`. */
function takesSnapshots({ everyEntries, everyBytes, everyMs }: SnapshotPolicy = {}): boolean {
  return everyEntries !== Number.POSITIVE_INFINITY || Number.isFinite(everyBytes) || Number.isFinite(everyMs)
}

/** Returns the distinct queries of a workload, keyed by a printable name. */
export function namedQueriesOf<SM extends AnyStateMachine, Query>(
  queries: readonly Query[],
  ask: ((stateMachine: SM, query: Query) => unknown) | undefined,
): ReadonlyMap<string, (stateMachine: AnyStateMachine) => unknown> {
  if (ask === undefined) return new Map()
  const byName = new Map(queries.map((query) => [`query(${print(query)})`, query]))
  const safely =
    (query: Query) =>
    (stateMachine: AnyStateMachine): unknown => {
      try {
        return ask(stateMachine as SM, query)
      } catch (error) {
        if (isRaftError(error)) throw error
        return `an error: ${textOf(error)}`
      }
    }
  return new Map([...byName].slice(0, MAX_QUERIES).map(([name, query]) => [name, safely(query)]))
}
