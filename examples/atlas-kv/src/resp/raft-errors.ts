// Maps a RaftError to a RESP error line. `CLUSTERDOWN`, `LOADING` and `BUSY` mean that nothing was applied. `TIMEOUT`
// and `UNKNOWN` mean that the outcome is unknown, and their text states that (H36). The mapping uses the error's code,
// never its message.
import type { RaftError } from 'helios-raft'
import { isRaftError } from 'helios-raft'
import { toAtlasDiskAdvice } from '../log/disk-advice.js'
import { utf8ByteString } from '../state-machine/bytes.js'

/** Same error text as Redis. */
export const NO_MEMORY = "OOM command not allowed when used memory > 'maxmemory'."
export const BUSY = 'BUSY proposal queue is full'
export const NO_LEADER = 'CLUSTERDOWN No raft leader'
export const LOADING = 'LOADING the node is starting and has not read its log yet'

/** Returns the error line for a failed read or write, without the leading `-`. */
export function raftErrorLine(error: unknown): string {
  if (!isRaftError(error)) return 'ERR internal error; see the log of this node'
  return error.outcome === 'unknown' ? unknownLine(error) : rejectedLine(error)
}

function unknownLine(error: RaftError): string {
  if (error.code === 'RAFT_TIMEOUT') return 'TIMEOUT no commit within the deadline; outcome unknown'
  if (error.code === 'RAFT_LEADERSHIP_LOST') return 'UNKNOWN leadership lost before commit; outcome unknown'
  return `UNKNOWN ${error.code} before commit; outcome unknown`
}

function rejectedLine(error: RaftError): string {
  switch (error.code) {
    case 'RAFT_NO_LEADER':
      return NO_LEADER
    case 'RAFT_TIMEOUT':
      return 'CLUSTERDOWN no quorum answered within the deadline; not applied'
    case 'RAFT_NOT_LEADER':
    case 'RAFT_LEADERSHIP_LOST':
      return 'CLUSTERDOWN the leader changed; not applied, try again'
    case 'RAFT_NOT_MEMBER':
      return 'CLUSTERDOWN this node is not a member of the cluster (any more, or not yet); not applied'
    case 'RAFT_OVERLOADED':
      return BUSY
    case 'RAFT_NO_SPACE':
      return `OOM the disks are nearly full; not applied: ${utf8ByteString(toAtlasDiskAdvice(error.message))}`
    case 'RAFT_DIVERGED':
      return `CLUSTERDOWN the states of members differ; not applied: ${utf8ByteString(error.message)}`
    case 'RAFT_INVALID_CONFIGURATION':
      return `CLUSTERDOWN not applied: ${utf8ByteString(error.message)}`
    case 'RAFT_STOPPED':
      return 'CLUSTERDOWN this node is shutting down; not applied'
    case 'RAFT_TOO_LARGE':
      return 'ERR command is too large for the log'
    default:
      return `CLUSTERDOWN ${error.code}; not applied, see the log of this node`
  }
}
