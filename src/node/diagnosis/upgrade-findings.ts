// The finding for an upgrade of the state machine that some members hold back. It is only advice, because every rolling
// upgrade passes through that state, and rollouts wait for a cluster without warnings.
import type { NodeId } from '../../core/types.js'
import type { Evidence } from './evidence.js'
import { type Finding, finding, formatIds } from './finding.js'

/** How long a member whose program isn't known to be old may take to agree to a version that another wants, in ms. */
const AGREEMENT_MS = 3_000

export function upgradeFindings({ running, members, nodes, reference }: Evidence): readonly Finding[] {
  const inForce = reference.configuration.stateVersion ?? 1
  const isOutdated = (id: NodeId): boolean =>
    (nodes.get(id)?.stateVersion?.newest ?? Number.POSITIVE_INFINITY) <= inForce
  const listed = running.flatMap(({ stateVersion }) => {
    const { heldBackBy = [], heldBackMs = AGREEMENT_MS } = stateVersion ?? {}
    return heldBackBy.filter((id) => heldBackMs >= AGREEMENT_MS || isOutdated(id))
  })
  const holders = members.map(({ id }) => id).filter((id) => listed.includes(id))
  if (holders.length === 0) return []
  const supports = holders.flatMap((id) => {
    const newest = nodes.get(id)?.stateVersion?.newest
    return newest === undefined ? [] : ` The program of '${id}' supports version ${newest}.`
  })
  return [
    finding('unfinishedUpgrade', 'advice', {
      cause: `An upgrade is unfinished: ${formatIds(holders)} ${holders.length === 1 ? 'holds' : 'hold'} it back, so version ${inForce} of the state machine stays in force.${supports.join('')}`,
      fix: `Run the new program on ${formatIds(holders)}, without a lower maxVersion. Remove a member that is permanently lost.`,
      members: holders,
    }),
  ]
}
