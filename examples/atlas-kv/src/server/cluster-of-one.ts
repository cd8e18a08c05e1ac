// The startup warning for a node without peers. A user who wanted a cluster must not miss it: the node accepts writes, and no other node
// has them.
import { relative } from 'node:path'
import type { AtlasOptions } from '../config/options.js'
import { formatAddress, isLoopback, isWildcard } from '../config/values.js'

type Wishes = Pick<
  AtlasOptions,
  'clusterSettings' | 'peers' | 'join' | 'dataDirectory' | 'raftDirectory' | 'nodeId' | 'raft'
>

export const ALONE = 'no peers configured: running as a single-node cluster'
const COST = 'What is written here is on no other node.'

/**
 * The lines of the warning; none when nothing speaks of other nodes.
 * @param address - by which others can join this node; empty when it is not known
 */
export function clusterOfOneWarning(options: Wishes, address: string): readonly string[] {
  const { clusterSettings, peers, join } = options
  const joining = `--raft-join ${address === '' ? 'HOST:PORT' : address}`
  if (peers.length === 0 && join.length === 0) {
    if (clusterSettings.length === 0) return []
    return [
      `CLUSTER OF ONE: ${ALONE}, though ${clusterSettings.join(', ')} ${clusterSettings.length === 1 ? 'speaks' : 'speak'} of a cluster. ${COST}`,
      `To make a cluster of several, start each node again with the others as its peers, which here may be: ${othersOf(options)}. A node that has been written to needs a new --data-dir for that. Or keep this node, and start the others with ${joining}. If one node is meant, say --raft=false.`,
    ]
  }
  const flag = join.length > 0 ? '--raft-join' : '--raft-peers'
  const places = placesOf(options)
  return [
    `CLUSTER OF ONE: ${flag} changes nothing, because ${places} already holds a cluster, and this node is its only member. ${COST}`,
    `To ${join.length > 0 ? 'join the other cluster' : 'create a cluster with the peers'}, stop this node, move ${places} away with all that was written to it, and start it again. Or keep this node, and start the others with a new --data-dir and ${joining}.`,
  ]
}

/** For a node that has left its cluster of one because others have called. Only its operator knows where all of them are. */
export function calledAdvice(options: Wishes): string {
  return `Waits to be taken in. If the others say that they wait for this node, start it again on the same --data-dir with them as its peers, which here may be: ${othersOf(options)}`
}

/** This node's likely peers, assuming three conventionally numbered nodes; otherwise the general form. */
function othersOf({ nodeId, raft }: Wishes): string {
  const [, name, digit] = /^(.*\D)([1-3])$/.exec(nodeId) ?? []
  if (name === undefined || isWildcard(raft)) return '--raft-peers ID:HOST:PORT,ID:HOST:PORT'
  const others = [1, 2, 3].filter((number) => number !== Number(digit))
  const peers = others.map((number) => {
    // On one machine the ports count up; on several they are the same.
    const address = isLoopback(raft) ? { ...raft, port: raft.port + number - Number(digit) } : { ...raft, host: 'HOST' }
    return `${name}${number}:${formatAddress(address)}`
  })
  return `--raft-peers ${peers.join(',')}`
}

/** Where the node remembers its cluster. */
function placesOf({ dataDirectory, raftDirectory }: Wishes): string {
  const isInside = !relative(dataDirectory, raftDirectory).startsWith('..')
  return (isInside ? [dataDirectory] : [dataDirectory, raftDirectory])
    .map((path) => JSON.stringify(path))
    .join(' with ')
}
