// Lets nodes send their bootstrap list (the list of initial members) to the node that must create the cluster, in case
// that node was started without a list. The receiver accepts a list only if all other nodes on the list sent the same
// list (H113). The library's ordinary bootstrap then runs, so the cluster is still created only when all listed nodes
// are present with empty stores (H112).
import type { Message } from 'helios-raft'
import { addressOf, isWildcard, type Peer } from '../config/values.js'

/**
 * Encodes a bootstrap list as a membership request that adds the listed nodes. The fields `boot` and `term` are 0,
 * which no real request's `boot` and no leader's term ever is. A node that doesn't expect lists therefore answers that
 * it isn't the leader, and changes nothing.
 */
export function listMessage(list: readonly Peer[]): Message {
  const members = list.map(({ id, address }) => ({ id, address, suffrage: 'voter' as const }))
  return { type: 'membershipRequest', term: 0, boot: 0, number: 0, change: { type: 'add', members }, force: false }
}

/** Returns the bootstrap list that a message carries; null if it carries none. */
export function listIn(message: Message): readonly Peer[] | null {
  if (message.type !== 'membershipRequest' || message.boot !== 0 || message.change?.type !== 'add') return null
  return message.change.members.map(({ id, address }) => ({ id, address }))
}

/**
 * Finds a bootstrap list that includes `self` and that every other node on it has sent. Returns those other nodes,
 * sorted by id; null if there is no such list.
 * @param lists - the list of each connected node, by its id
 */
export function agreedPeers(self: string, lists: ReadonlyMap<string, readonly Peer[]>): readonly Peer[] | null {
  for (const list of lists.values()) {
    const others = list.filter(({ id }) => id !== self).sort((one, other) => (one.id < other.id ? -1 : 1))
    const theirs = others.map(({ id }) => lists.get(id) ?? [])
    if (others.length === 0 || others.length === list.length) continue
    if (theirs.some((each) => idsOf(each) !== idsOf(list))) continue
    // A node that listens on all interfaces lists itself with a wildcard address, so take its address from another
    // node's list.
    const named = theirs.flat().filter(({ address }) => isDialable(address))
    const peers = others.flatMap((peer) => named.find(({ id }) => id === peer.id) ?? [])
    if (peers.length === others.length) return peers
  }
  return null
}

function idsOf(list: readonly Peer[]): string {
  return list
    .map(({ id }) => id)
    .sort()
    .join()
}

function isDialable(text: string): boolean {
  try {
    const address = addressOf(text, 'the address')
    return !isWildcard(address) && address.port !== 0
  } catch {
    return false
  }
}
