// The startup warning for a node without peers. A user who intended a cluster must notice it, because the node accepts
// writes that are not replicated.
import { relative } from 'node:path'
import type { AtlasOptions } from '../config/options.js'
import { formatAddress, isLoopback, isWildcard } from '../config/values.js'

type ClusterSettings = Pick<
  AtlasOptions,
  'clusterSettings' | 'peers' | 'join' | 'dataDirectory' | 'raftDirectory' | 'nodeId' | 'raft'
>

export const SINGLE_NODE_MESSAGE = 'no peers configured: running as a single-node cluster'
const NOT_REPLICATED = 'What is written here is on no other node.'

/**
 * Returns the warning lines; empty if no setting implies other nodes.
 * @param address - the address through which other nodes can join this one; empty if unknown
 */
export function singleNodeWarning(options: ClusterSettings, address: string): readonly string[] {
  const { clusterSettings, peers, join } = options
  const joining = `--raft-join ${address === '' ? 'HOST:PORT' : address}`
  if (peers.length === 0 && join.length === 0) {
    if (clusterSettings.length === 0) return []
    return [
      `CLUSTER OF ONE: ${SINGLE_NODE_MESSAGE}, though ${clusterSettings.join(', ')} ${clusterSettings.length === 1 ? 'implies' : 'imply'} a cluster. ${NOT_REPLICATED}`,
      `To make a cluster of several, start each node again with the others as its peers, which here may be: ${suggestedPeers(options)}. A node that has been written to needs a new --data-dir for that. Or keep this node, and start the others with ${joining}. If a single node is intended, pass --raft=false.`,
    ]
  }
  const flag = join.length > 0 ? '--raft-join' : '--raft-peers'
  const directories = directoriesOf(options)
  return [
    `CLUSTER OF ONE: ${flag} changes nothing, because ${directories} already holds a cluster, and this node is its only member. ${NOT_REPLICATED}`,
    `To ${join.length > 0 ? 'join the other cluster' : 'create a cluster with the peers'}, stop this node, move ${directories} away with all that was written to it, and start it again. Or keep this node, and start the others with a new --data-dir and ${joining}.`,
  ]
}

/**
 * Returns advice for a node that left its single-node cluster because another cluster contacted it. Only the operator
 * knows all the peer addresses.
 */
export function waitingToJoinAdvice(options: ClusterSettings): string {
  return `Waiting to be added to the cluster. If the others report that they are waiting for this node, start it again on the same --data-dir with them as its peers, which here may be: ${suggestedPeers(options)}`
}

/** Suggests a --raft-peers flag, assuming three sequentially numbered nodes. Falls back to placeholders. */
function suggestedPeers({ nodeId, raft }: ClusterSettings): string {
  const [, name, digit] = /^(.*\D)([1-3])$/.exec(nodeId) ?? []
  if (name === undefined || isWildcard(raft)) return '--raft-peers ID:HOST:PORT,ID:HOST:PORT'
  const others = [1, 2, 3].filter((number) => number !== Number(digit))
  const peers = others.map((number) => {
    // Assume consecutive ports on one host, and the same port across several hosts.
    const address = isLoopback(raft) ? { ...raft, port: raft.port + number - Number(digit) } : { ...raft, host: 'HOST' }
    return `${name}${number}:${formatAddress(address)}`
  })
  return `--raft-peers ${peers.join(',')}`
}

/** Returns the directories that hold the node's cluster state, formatted for a message. */
function directoriesOf({ dataDirectory, raftDirectory }: ClusterSettings): string {
  const isInside = !relative(dataDirectory, raftDirectory).startsWith('..')
  return (isInside ? [dataDirectory] : [dataDirectory, raftDirectory])
    .map((path) => JSON.stringify(path))
    .join(' with ')
}
