import type { RaftStatus } from 'helios-raft'

/** Returns the name of a role as shown by INFO. */
export function raftState(role: RaftStatus['role']): string {
  if (role === 'preCandidate') return 'Candidate'
  return `${role[0]?.toUpperCase()}${role.slice(1)}`
}
