// The members that a membership change waits for: learners that catch up, and voters that lag. Such a member may never
// catch up, so a request that removes it cancels the change, instead of being refused because of it.
import type { MembershipChange } from './membership-change.js'
import type { ChangeOutcome } from './output.js'
import { isVoter } from './quorum.js'
import type { CoreView } from './state.js'
import type { NodeId } from './types.js'

/** Returns the members that this leader's change, or the change that this node has forwarded, is waiting for. */
export function awaitedMembers({ change, forwardedChange }: CoreView): readonly NodeId[] {
  if (change?.phase !== 'catchingUp') return forwardedChange?.awaited ?? []
  return [...new Set([...change.catchUps.map(({ id }) => id), ...(change.confirmation?.awaited ?? [])])]
}

/** Returns the awaited members that vote already. */
export function awaitedVoters(state: CoreView): readonly NodeId[] {
  return awaitedMembers(state).filter((id) => isVoter(state.quorum, id))
}

/** Returns an awaited member that the request removes, or whose vote it takes; undefined if there is none. */
export function droppedMember(state: CoreView, { type, members }: MembershipChange): NodeId | undefined {
  return awaitedMembers(state).find((id) => {
    const named = members.find((member) => member.id === id)
    if (type === 'remove') return named !== undefined
    if (!isVoter(state.quorum, id)) return false
    return type === 'set' ? named?.suffrage !== 'voter' : type === 'demote' && named !== undefined
  })
}

/** Returns the refusal of request `id` because another change is in progress. */
export function pendingRefusal(state: CoreView, id: number): ChangeOutcome {
  const [voter] = awaitedVoters(state)
  const problem = voter === undefined ? '' : `it waits for the voter '${voter}' to catch up`
  return { type: 'refused', id, reason: 'pending', problem }
}
