// Who votes and why, and what the cluster does about that automatically. Under `openCluster` the leader moves votes to spares and forgets
// those that stay away, so nobody should be told to do that by hand. The marks of the members show whether it is such a cluster.
import type { Member, NodeId } from '../../core/types.js'
import { tagsOf } from '../rules/member-tags.js'
import type { Evidence } from './evidence.js'
import { named } from './finding.js'

const WHY_NO_VOTE = {
  may: 'spare: gets a vote when one is needed',
  never: 'never votes',
  diskless: 'no disk: never votes',
}

/** A few words each. The zone is what a user has written. */
export function voteWords(member: Member): readonly string[] {
  const tags = tagsOf(member)
  if (tags === null) return [member.suffrage]
  return [
    member.suffrage === 'voter' ? 'voter' : WHY_NO_VOTE[tags.votes],
    ...(tags.zone === undefined ? [] : [`zone ${tags.zone}`]),
    ...(tags.leads === undefined ? [] : [tags.leads === 'rather' ? 'preferred as leader' : 'seldom leads']),
  ]
}

/** Whether the leader manages the votes. While there is no leader, the best-informed node represents it. */
export function isCaredFor({ witness, members }: Evidence): boolean {
  return tagsOf(members.find(({ id }) => id === (witness.leader ?? witness).id)) !== null
}

/** Whether this member's absence is harmless: it has no vote, the leader forgets it if it stays away, and it asks again if it returns. */
export function mayStayAway(id: NodeId, evidence: Evidence): boolean {
  const { members, votersOutgoing } = evidence.configuration
  const member = members.find((each) => each.id === id)
  const hasVote = member?.suffrage === 'voter' || votersOutgoing.some((each) => each.id === id)
  return isCaredFor(evidence) && !hasVote && tagsOf(member) !== null
}

/** The members that could get a vote, except those that the leader is known not to hear from. */
export function sparesAmong(evidence: Evidence): readonly NodeId[] {
  const spares = evidence.members.filter((member) => member.suffrage === 'learner' && tagsOf(member)?.votes === 'may')
  return spares.map(({ id }) => id).filter((id) => !isSilent(id, evidence))
}

/** What happens to the vote of a voter that is down, in a cluster whose leader manages the votes. */
export function successionText(id: NodeId, evidence: Evidence): string {
  const spares = sparesAmong(evidence)
  const missing = evidence.members.filter((each) => each.suffrage === 'voter' && isSilent(each.id, evidence))
  const start = `start '${id}' again, or another process with a directory, which then gets its vote`
  if (spares.length === 0) return `No spare can take over: ${start}.`
  if (spares.length < missing.length)
    return `Only ${named(spares)} can take over, for ${missing.length} voters: ${start}.`
  return `If '${id}' stays away, its vote goes to ${spares.length === 1 ? 'the spare' : 'one of the spares'} ${named(spares)} by itself.`
}

function isSilent(id: NodeId, { leader }: Evidence): boolean {
  return leader?.peers.some((peer) => peer.id === id && peer.silent === true) ?? false
}
