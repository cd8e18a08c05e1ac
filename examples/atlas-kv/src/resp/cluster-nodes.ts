// The members as clients of a Redis Cluster want to know them: where each is reached, and which of them has all slots. That is the
// leader. While there is none, or its address isn't known, the node that was asked answers for it, because every node takes every
// command. Members without a known address are left out.
import { createHash } from 'node:crypto'
import { setTimeout as wait } from 'node:timers/promises'
import type { Member, RaftStatus } from 'helios-raft'
import { type ClusterView, clusterView } from '../admin/node-view.js'
import { type Endpoint, endpointIn, endpointOf } from '../node/addresses.js'
import type { RespHost, Session } from './session.js'

/** A member that the leader hasn't heard from for this long counts as down. */
const SILENT_MS = 3_000
/** For the leader's answer. Clients wait for a second. */
const VIEW_MS = 250

export interface ClusterNode extends Endpoint {
  /** 40 hexadecimal digits, the same on every node. */
  readonly name: string
  /** The last part of the address that the members dial. */
  readonly raftPort: number
  readonly isSelf: boolean
  readonly isUp: boolean
  /** Index up to which it has the log; 0 where that isn't known. */
  readonly offset: number
}

export interface ClusterNodes {
  /** Has all slots. */
  readonly owner: ClusterNode
  readonly others: readonly ClusterNode[]
}

/**
 * Whether each member has announced its address, or that it has none. In a new cluster they do so one at a time, and a client that knew
 * only the first could not fail over.
 */
export function haveAnnounced({ configuration }: RaftStatus): boolean {
  return configuration.members.every(({ metadata }) => metadata?.resp !== undefined)
}

/**
 * The members as the leader sees them, because only it knows who is up: a client that is sent to a dead node may wait for it. If the
 * leader doesn't tell in time: as this node sees them.
 */
export async function membersNow(host: RespHost): Promise<ClusterView> {
  const late = wait(VIEW_MS, null, { ref: false })
  return (await Promise.race([host.admin.members(), late])) ?? clusterView(host.status())
}

/** Null for a node that is in no cluster. */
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

/** What CLUSTER MYID answers. */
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

/** The address that this client connected to, for a node that knows no better one. */
function ownEndpoint({ localAddress }: Session): Endpoint {
  return endpointIn(localAddress)
}
