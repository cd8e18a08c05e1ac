// The members as Redis Cluster clients expect to see them: each member's address, and which one owns all slots. The
// owner is the leader. While there is no leader or its address is unknown, the queried node reports itself as the
// owner, because every node accepts every command. Members without a known address are omitted.
import { createHash } from 'node:crypto'
import { setTimeout as wait } from 'node:timers/promises'
import type { Member, RaftStatus } from 'helios-raft'
import { type ClusterView, clusterView } from '../admin/node-view.js'
import { type Endpoint, parseEndpoint, endpointOf } from '../node/addresses.js'
import type { RespHost, Session } from './session.js'

/** A member that the leader hasn't heard from for this long counts as down. */
const SILENT_MS = 3_000
/** Timeout for the leader's response. Clients time out after a second. */
const VIEW_MS = 250

export interface ClusterNode extends Endpoint {
  /** Redis Cluster node ID: 40 hex digits, the same on every node. */
  readonly name: string
  /** Port of the address that other members connect to. */
  readonly raftPort: number
  readonly isSelf: boolean
  readonly isUp: boolean
  /** Index up to which the node has the log, or 0 if unknown. */
  readonly offset: number
}

export interface ClusterNodes {
  /** The node that owns all slots. */
  readonly owner: ClusterNode
  readonly others: readonly ClusterNode[]
}

/**
 * Returns whether every member has announced its RESP address, or that it has none. In a new cluster members announce
 * one at a time, and a client that learned only the first address could not fail over.
 */
export function haveAnnounced({ configuration }: RaftStatus): boolean {
  return configuration.members.every(({ metadata }) => metadata?.resp !== undefined)
}

/**
 * Returns the leader's view of the members, because only the leader knows which are up, and a client that is sent to a
 * dead node may hang. Falls back to this node's view if the leader doesn't respond in time.
 */
export async function membersNow(host: RespHost): Promise<ClusterView> {
  const late = wait(VIEW_MS, null, { ref: false })
  return (await Promise.race([host.admin.members(), late])) ?? clusterView(host.status())
}

/** Returns the members in Redis Cluster terms, or null if this node is not in a cluster. */
export function clusterNodes(session: Session, view: ClusterView): ClusterNodes | null {
  const status = session.host.status()
  const nodes = status.configuration.members.flatMap((member) => {
    const endpoint = endpointOf(member) ?? (member.id === status.id ? ownEndpoint(session) : null)
    return endpoint === null ? [] : [clusterNode(member, endpoint, { status, view })]
  })
  // A leader that has gone silent may be down.
  const leader = status.quorumOk && status.leader !== null ? nameOf(status.leader.id, status) : ''
  const owner = nodes.find(({ name }) => name === leader) ?? nodes.find(({ isSelf }) => isSelf)
  if (owner === undefined) return null
  return { owner, others: nodes.filter((node) => node !== owner) }
}

/** Returns this node's ID, as reported by CLUSTER MYID. */
export function ownName(status: RaftStatus): string {
  return nameOf(status.id, status)
}

function nameOf(id: string, { bootstrapId }: RaftStatus): string {
  return createHash('sha1').update(`${bootstrapId}/${id}`).digest('hex')
}

function clusterNode(
  { id, address }: Member,
  endpoint: Endpoint,
  { status, view }: { readonly status: RaftStatus; readonly view: ClusterView },
): ClusterNode {
  const isSelf = id === status.id
  const seen = view.nodes.find((node) => node.id === id)
  const isKnown = view.seenBy === view.leader && seen !== undefined && !isSelf
  return {
    ...endpoint,
    name: nameOf(id, status),
    raftPort: Number(address.slice(address.lastIndexOf(':') + 1)),
    isSelf,
    isUp: !isKnown || (seen.lastContactMs ?? Number.POSITIVE_INFINITY) < SILENT_MS,
    offset: isSelf ? status.lastApplied : (seen?.matchIndex ?? 0),
  }
}

/** Returns the address that this client connected to, as a fallback for a node that has announced none. */
function ownEndpoint({ localAddress }: Session): Endpoint {
  return parseEndpoint(localAddress)
}
