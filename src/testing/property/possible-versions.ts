// Finds the state machine versions that a proposed command may be applied with. There are several only around an
// upgrade, which may reach the log before or after the command.
import type { LogIndex, NodeId } from '../../core/types.js'
import type { AnyStateMachine } from '../../interfaces/state-machine-types.js'
import { partVersionsOf } from '../../node/replicated/part-versions.js'
import type { Cluster } from '../cluster/cluster.js'

type AnyCluster = Cluster<unknown, unknown, AnyStateMachine>

/**
 * Call it just before the node `on` proposes the command. The function that it returns lists the versions that are
 * possible so far. For a combined state machine, they are those of the command's part.
 */
export function possibleVersions(cluster: AnyCluster, on: NodeId, command: unknown): () => readonly number[] {
  const { committed } = cluster.invariants
  const proposer = cluster.process(on)?.current
  const index = Math.max(1, proposer?.observer.state?.lastApplied ?? 0)
  const versionAt = (at: LogIndex, machine: object = {}): number => versionOf(command, machine, cluster.versionAt(at))
  // A new cluster's version isn't known until its first entry is committed.
  let least = committed.lastIndex > 0 ? versionAt(index, proposer?.stateMachine) : null
  return () => {
    const machines = cluster.processes.flatMap(({ isUp, current }) => (isUp ? (current?.stateMachine ?? []) : []))
    if (committed.lastIndex === 0 || machines.length === 0) return [least ?? 1]
    const first = (least ??= versionAt(index, machines[0]))
    const last = Math.max(first, ...machines.map((machine) => versionAt(committed.lastIndex, machine)))
    return Array.from({ length: last - first + 1 }, (_, at) => first + at)
  }
}

/** @param version - the version in force of the whole state machine */
function versionOf(command: unknown, machine: object, version: number): number {
  const path = `${pathOf(command).join('/')}/`
  return partVersionsOf(machine, version).find(({ name }) => path.startsWith(`${name}/`))?.inForce ?? version
}

/** Returns the names of the nested parts that a command of a combined state machine is addressed to. */
function pathOf(given: unknown): readonly string[] {
  const { part, command } = (given ?? {}) as { readonly part?: unknown; readonly command?: unknown }
  return typeof part === 'string' ? [part, ...pathOf(command)] : []
}
