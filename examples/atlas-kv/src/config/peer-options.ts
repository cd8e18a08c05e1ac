// Parses the settings that name other nodes: the peers to bootstrap a cluster with, or members of a cluster to join.
import { quote } from './flags.js'
import type { SettingValues } from './setting-values.js'
import { UsageError } from './usage-error.js'
import type { Address, Peer } from './values.js'
import { addressOf, formatAddress, isWildcard, peersOf } from './values.js'

/** Returns the peers, excluding this node; empty if there are none. Throws UsageError. */
export function resolvePeers(values: SettingValues, self: Peer): readonly Peer[] {
  const text = values.text('raft-peers')
  if (text === undefined) return []
  const where = values.where('raft-peers')
  if (!values.isOn('raft')) {
    if (!values.isFlag('raft-peers')) return []
    throw new UsageError(`${off(values)} runs a single node, but ${where} names others: drop one of the two`)
  }
  const listed = peersOf(text, where)
  if (!values.has('raft-node-id')) {
    throw new UsageError(`${where} names other nodes, so this one needs a name of its own: add --raft-node-id`)
  }
  // Users often give every node the same list, so allow this node in it if its address matches.
  const own = listed.find((peer) => peer.id === self.id)
  if (own !== undefined && own.address !== self.address) {
    throw new UsageError(
      `${where} lists this node, ${self.id}, at ${own.address}, but ${values.where('raft-addr')} says ${self.address}: peers are the other nodes`,
    )
  }
  const peers = listed.filter((peer) => peer.id !== self.id)
  const same = peers.find((peer) => peer.address === self.address)
  if (same === undefined) return peers
  throw new UsageError(
    `${where} lists ${same.id} at ${same.address}, which is this node's own ${values.where('raft-addr')}`,
  )
}

/** Returns the addresses to join through; empty if the node is not joining a cluster. Throws UsageError. */
export function resolveJoin(values: SettingValues, raft: Address): readonly Address[] {
  const text = values.text('raft-join')
  if (text === undefined) return []
  const where = values.where('raft-join')
  if (!values.isOn('raft')) {
    throw new UsageError(`${off(values)} runs a single node, but ${where} asks for a cluster: drop one of the two`)
  }
  if (values.has('raft-peers')) {
    throw new UsageError(
      `${values.where('raft-peers')} creates a cluster and ${where} joins an existing one: drop one of the two`,
    )
  }
  if (!values.has('raft-node-id')) {
    throw new UsageError(`${where} needs a name for this node that no member has: add --raft-node-id`)
  }
  if (isWildcard(raft) || raft.port === 0) {
    throw new UsageError(
      `${where} tells the members to dial ${values.where('raft-addr')}, and ${formatAddress(raft)} can't be dialled: name a host and a port`,
    )
  }
  return text.split(',').map((address) => {
    const member = addressOf(address.trim().replace(/^(http|redis):\/\//, ''), where)
    if (member.host !== '' && member.port !== 0) return member
    throw new UsageError(`${where} is ${quote(address)}, but the address of another node is needed, with its host`)
  })
}

function off(values: SettingValues): string {
  return values.isFlag('raft') ? '--raft=false' : `${values.where('raft')} is false, which`
}
