// The initial members of a simulated cluster: their number, their ids, and whether a configuration includes them all.
import type { MemberSpec } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { IndexedConfiguration } from '../checkers/committed-log.js'
import type { ClusterShape } from './fault-plan.js'
import { VirtualNetwork } from '../world/virtual-network.js'

/** Maximum number of voters, and of nodes, in a simulated cluster. */
export const MAX_VOTERS = 7

/** Returns the bootstrap list for a cluster shape. @throws RaftError RAFT_INVALID_OPTION */
export function bootstrapOf(shape: ClusterShape): readonly MemberSpec[] {
  checkShape(shape)
  const { voters, learners = 0 } = shape
  const ids = Array.from({ length: voters + learners }, (_, at) => `n${at + 1}`)
  return ids.map((id, at): MemberSpec => {
    const member = { id, address: VirtualNetwork.addressOf(id) }
    return at < voters ? member : { ...member, suffrage: 'learner' }
  })
}

/** Returns whether all listed nodes are members with their listed suffrage, and the configuration is not joint. */
export function hasAllMembers(held: IndexedConfiguration | null | undefined, listed: readonly MemberSpec[]): boolean {
  if (held === null || held === undefined || held.configuration.votersOutgoing.length > 0) return false
  const { members } = held.configuration
  return listed.every(({ id, suffrage = 'voter' }) =>
    members.some((each) => each.id === id && each.suffrage === suffrage),
  )
}

function checkShape({ voters, learners = 0 }: ClusterShape): void {
  const refuse = (problem: string): never => {
    throw new RaftError('RAFT_INVALID_OPTION', problem)
  }
  if (!(Number.isInteger(voters) && voters >= 1 && voters <= MAX_VOTERS)) {
    refuse(`cluster.voters is ${voters}: use a whole number from 1 to ${MAX_VOTERS}`)
  }
  if (!(Number.isInteger(learners) && learners >= 0 && voters + learners <= MAX_VOTERS)) {
    refuse(`cluster.learners is ${learners}: use a whole number from 0, at most ${MAX_VOTERS} with the voters`)
  }
}
