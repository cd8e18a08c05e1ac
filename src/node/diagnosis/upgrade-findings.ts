// The finding for an upgrade of the state machine that some members hold back. It is only advice, because every rolling
// upgrade passes through that state, and rollouts wait for a cluster without warnings.
import type { Evidence } from './evidence.js'
import { type Finding, finding, formatIds } from './finding.js'

export function upgradeFindings({ running, members, nodes, reference }: Evidence): readonly Finding[] {
  const listed = new Set(running.flatMap(({ stateVersion }) => stateVersion?.heldBackBy ?? []))
  const holders = members.map(({ id }) => id).filter((id) => listed.has(id))
  if (holders.length === 0) return []
  const inForce = reference.configuration.stateVersion ?? 1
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
