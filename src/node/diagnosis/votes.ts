// Describes which members vote and why, and what autopilot does about it. Under `openCluster` the leader promotes
// spares and removes members that stay down, so findings shouldn't advise doing that by hand. The member tags show
// whether a cluster runs autopilot.
import type { NodeId } from '../../core/types.js'
import { tagsOf } from '../options/member-tags.js'
import type { Evidence } from './evidence.js'
import { formatIds } from './finding.js'

/**
 * Whether autopilot manages the voters, judging by the leader's member tags. If there is no leader, uses those of the
 * best-informed node.
 */
export function hasAutopilot({ reference, members }: Evidence): boolean {
  return tagsOf(members.find(({ id }) => id === (reference.leader ?? reference).id)) !== null
}

/**
 * Whether this member's absence is harmless: it has no vote, autopilot removes it if it stays down, and it rejoins if
 * it returns.
 */
export function isAbsenceHarmless(id: NodeId, evidence: Evidence): boolean {
  const { members, votersOutgoing } = evidence.configuration
  const member = members.find((each) => each.id === id)
  const hasVote = member?.suffrage === 'voter' || votersOutgoing.some((each) => each.id === id)
  return hasAutopilot(evidence) && !hasVote && tagsOf(member) !== null
}

/** Returns the members eligible for promotion, except those that the leader reports as silent. */
export function availableSpares(evidence: Evidence): readonly NodeId[] {
  const spares = evidence.members.filter((member) => member.suffrage === 'learner' && tagsOf(member)?.votes === 'may')
  return spares.map(({ id }) => id).filter((id) => !isSilent(id, evidence))
}

/** Describes how autopilot will replace a voter that is down. */
export function successionText(id: NodeId, evidence: Evidence): string {
  const spares = availableSpares(evidence)
  const missing = evidence.members.filter((each) => each.suffrage === 'voter' && isSilent(each.id, evidence))
  const start = `start '${id}' again, or another process with a directory, which then gets its vote`
  if (spares.length === 0) return `No spare can take over: ${start}.`
  if (spares.length < missing.length) {
    return `Only ${formatIds(spares)} can take over, for ${missing.length} voters: ${start}.`
  }
  return `If '${id}' stays away, its vote goes to ${spares.length === 1 ? 'the spare' : 'one of the spares'} ${formatIds(spares)} by itself.`
}

function isSilent(id: NodeId, { leader }: Evidence): boolean {
  return leader?.peers.some((peer) => peer.id === id && peer.silent) ?? false
}
