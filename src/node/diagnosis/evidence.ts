// Organises the statuses of several nodes: which belong to the same cluster, who leads it, and who its members are.
import type { Configuration, Member, NodeId } from '../../core/types.js'
import type { RaftStatus } from '../driver/status.js'

export interface Evidence {
  /** Nodes of the cluster that most of them belong to, and those that belong to none yet. */
  readonly nodes: ReadonlyMap<NodeId, RaftStatus>
  /** Nodes of other clusters. */
  readonly strangers: readonly RaftStatus[]
  /** The node that knows the most about the cluster: its leader, if that is among them. */
  readonly witness: RaftStatus
  /** Null unless it is among them and has a quorum. */
  readonly leader: RaftStatus | null
  /** According to the newest configuration that the witness knows. */
  readonly members: readonly Member[]
  readonly configuration: Configuration
}

/** Null if there are no statuses. */
export function evidenceOf(statuses: readonly RaftStatus[]): Evidence | null {
  const witness = [...statuses].sort((a, b) => weightOf(b, statuses) - weightOf(a, statuses) || later(b, a))[0]
  if (witness === undefined) return null
  const own = statuses.filter((status) => isTogether(status, witness))
  const { configuration } = witness
  return {
    nodes: new Map(own.map((status) => [status.id, status])),
    strangers: statuses.filter((status) => !isTogether(status, witness)),
    witness,
    leader: isLeading(witness) ? witness : null,
    members: configuration.members,
    configuration,
  }
}

export function isRunning(status: RaftStatus | undefined): status is RaftStatus {
  return status !== undefined && status.role !== 'stopped' && status.role !== 'failed'
}

/** We believe the cluster that most nodes belong to and, within it, prefer a leader with a quorum. */
function weightOf(status: RaftStatus, statuses: readonly RaftStatus[]): number {
  const company = statuses.filter((other) => other.clusterId !== '' && isTogether(other, status)).length
  return 4 * company + (isLeading(status) ? 2 : 0) + (isRunning(status) ? 1 : 0)
}

function later(a: RaftStatus, b: RaftStatus): number {
  return a.currentTerm - b.currentTerm || a.commitIndex - b.commitIndex
}

function isLeading({ role, quorumOk }: RaftStatus): boolean {
  return role === 'leader' && quorumOk
}

/** A node that belongs to no cluster yet may belong to any. */
function isTogether(one: RaftStatus, other: RaftStatus): boolean {
  return !differ(one.clusterId, other.clusterId) && !differ(one.foundingId, other.foundingId)
}

/** Whether both are known and unequal. An older release may leave them out. */
function differ(one: string | undefined, other: string | undefined): boolean {
  return Boolean(one) && Boolean(other) && one !== other
}
