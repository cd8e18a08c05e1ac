// Reads from a status whether the states of members differ.
import type { RaftStatus } from 'helios-raft'

/** Whether the node knows of a difference, refuses calls because of one, or has stopped for one. */
export function isDiverged({ divergence, comparison, failure }: RaftStatus): boolean {
  return Boolean(divergence) || comparison === 'contradicted' || failure?.code === 'RAFT_DIVERGED'
}
