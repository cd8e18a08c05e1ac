// Generates fault plans in which most faults are paired with a recovery. Shrinks towards no faults, early faults, and
// faults without a recovery.
import { checkGivenKeys } from '../../base/option-checks.js'
import type { NodeId } from '../../core/types.js'
import { FAULT_TYPES, type Fault, type FaultKind, type FaultPlan } from '../cluster/fault-plan.js'
import { arbFaultKind, recoveryOf } from './arb-fault.js'
import { checkNodes, checkIntegerOption, DEFAULT_DURATION_MS, DEFAULT_NODES } from '../base/constraints.js'
import { checkFaultTypes } from '../cluster/fault-checks.js'
import { type Arbitrary, fastCheckFor } from '../base/fast-check.js'

/** Options of `arbFaultPlan`. */
export interface FaultPlanConstraints {
  /** No fault happens later than this, in ms. @defaultValue 5,000 */
  durationMs?: number | undefined
  /** Maximum number of faults in a plan. @defaultValue 8 */
  maxFaults?: number | undefined
  /** Nodes that faults may target besides `leader`. Faults on an absent node do nothing. @defaultValue n1, n2, n3 */
  nodes?: readonly NodeId[] | undefined
  /** The fault types to generate. @defaultValue all types */
  types?: readonly Fault['type'][] | undefined
}

/** Default of `maxFaults`. */
const DEFAULT_MAX_FAULTS = 8

/**
 * Generates fault plans for `simulate`, ordered by time, in whole milliseconds. Most faults are followed by a recovery
 * if `types` allows it: a restart after a crash, a heal after a partition. Plans are plain data, so fast-check's output
 * can be pasted into a test.
 *
 * @throws RaftError RAFT_INVALID_OPTION if a constraint is invalid, or fast-check is not installed
 */
export function arbFaultPlan(constraints: FaultPlanConstraints = {}): Arbitrary<FaultPlan> {
  const fc = fastCheckFor('arbFaultPlan')
  checkGivenKeys(constraints, ['durationMs', 'maxFaults', 'nodes', 'types'], 'constraint of arbFaultPlan')
  const durationMs = checkIntegerOption('durationMs', constraints.durationMs ?? DEFAULT_DURATION_MS, { min: 0 })
  const maxFaults = checkIntegerOption('maxFaults', constraints.maxFaults ?? DEFAULT_MAX_FAULTS, { min: 0 })
  const nodes = checkNodes('nodes', constraints.nodes ?? DEFAULT_NODES)
  const types = checkFaultTypes('types', constraints.types ?? FAULT_TYPES)
  const kind = arbFaultKind(fc, { nodes, types })
  if (kind === null) return fc.constant({ faults: [] })
  const time = fc.integer({ min: 0, max: durationMs })
  const episode = fc.record({ kind, atMs: time, lastsMs: fc.option(time), otherNode: fc.constantFrom(...nodes) })
  return fc.array(episode, { maxLength: maxFaults }).map((episodes) => {
    const faults = episodes.flatMap((one) => faultsOf(one, { types, durationMs })).slice(0, maxFaults)
    return { faults: faults.sort((a, b) => a.atMs - b.atMs) }
  })
}

interface Episode {
  readonly kind: FaultKind
  readonly atMs: number
  /** Duration of the fault; null if it is never reverted. */
  readonly lastsMs: number | null
  readonly otherNode: NodeId
}

function faultsOf(
  { kind, atMs, lastsMs, otherNode }: Episode,
  { types, durationMs }: { readonly types: readonly string[]; readonly durationMs: number },
): readonly Fault[] {
  const fault: Fault = { atMs, ...kind }
  const endMs = atMs + (lastsMs ?? Number.POSITIVE_INFINITY)
  if (endMs > durationMs) return [fault]
  const ends = recoveryOf(kind, otherNode).filter(({ type }) => types.includes(type))
  return [fault, ...ends.map((end): Fault => ({ atMs: endMs, ...end }))]
}
