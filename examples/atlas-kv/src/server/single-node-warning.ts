// The warnings and errors of a node that is alone although its settings imply other nodes, each with the ways out.
import { relative } from 'node:path'
import type { AtlasOptions } from '../config/options.js'
import { formatAddress, isLoopback, isWildcard } from '../config/values.js'

type ClusterSettings = Pick<
  AtlasOptions,
  'clusterSettings' | 'peers' | 'join' | 'dataDirectory' | 'raftDirectory' | 'nodeId' | 'raft' | 'resp' | 'given'
>

export const SINGLE_NODE_MESSAGE = 'no peers configured: running as a single-node cluster'
const NOT_REPLICATED = 'What is written here is on no other node.'
const SINGLE_SERVER = 'For a single server, pass --raft=false, and drop any --raft=true.'

/** Returns the startup warning of a single node that accepts writes; null if no setting implies other nodes. */
export function singleNodeWarning(options: ClusterSettings): string | null {
  const { clusterSettings, peers, join } = options
  if (peers.length > 0 || join.length > 0) return `CLUSTER OF ONE: ${ignoredPeers(options)} ${waysOutOf(options)}`
  if (clusterSettings.length === 0) return null
  const implied = `${clusterSettings.join(', ')} ${clusterSettings.length === 1 ? 'implies' : 'imply'} a cluster`
  return `CLUSTER OF ONE: ${SINGLE_NODE_MESSAGE}, though ${implied}. ${NOT_REPLICATED} To add nodes, start them with ${joinFlag(options)}. ${SINGLE_SERVER}`
}

/** Returns why a node that has always been alone doesn't start with --raft-peers or --raft-join. */
export function ignoredPeersError(options: ClusterSettings): string {
  return `cannot start: ${ignoredPeers(options)} ${waysOutOf(options)}`
}

/** Returns why a new node without peers refuses writes. */
export function noPeersRefusal(options: ClusterSettings): string {
  return `This node has an id and a Raft address but no peers, so it refuses writes until another node joins. Start each node again with the others as its peers, which here may be: ${suggestedPeers(options)}. Or keep this node running, and start the others with ${joinFlag(options)}. ${SINGLE_SERVER}`
}

/**
 * Returns advice for a node that left its single-node cluster because another cluster contacted it. Only the operator
 * knows all the peer addresses.
 */
export function waitingToJoinAdvice(options: ClusterSettings): string {
  return `Waiting to be added to the cluster. If the others report that they are waiting for this node, start it again on the same --data-dir with them as its peers, which here may be: ${suggestedPeers(options)}`
}

function ignoredPeers(options: ClusterSettings): string {
  return `${peerSetting(options)} names other nodes, but ${directoriesOf(options)} already holds a cluster whose only member is this node. ${NOT_REPLICATED}`
}

function waysOutOf(options: ClusterSettings): string {
  const goal = options.join.length > 0 ? 'join the other cluster' : 'create a cluster with the peers'
  return `To keep its data, start it without ${peerSetting(options)}, and start other nodes on empty directories with ${joinFlag(options)}. To ${goal} instead, move ${directoriesOf(options)} away with all that was written to it, and start this node again.`
}

/** Returns the flag, variable or key of a file that names the other nodes. */
function peerSetting({ given, join }: ClusterSettings): string {
  const name = join.length > 0 ? 'raft-join' : 'raft-peers'
  return given.get(name)?.where ?? `--${name}`
}

/** Returns the flag with which other nodes join this one. */
function joinFlag({ resp, raft }: ClusterSettings): string {
  const address = isWildcard(resp) ? { ...resp, host: raft.host } : resp
  return `--raft-join ${isWildcard(address) || address.port === 0 ? 'HOST:PORT' : formatAddress(address)}`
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
