// Derives this node's addresses, and its position among the nodes on the same host, from a configuration file's node
// list. Otherwise nodes that share a file would collide on ports and directories.
import { join } from 'node:path'
import { nearest } from '../log/nearest.js'
import type { ConfigFile, NodeTable } from './config-file.js'
import { quote } from './flags.js'
import type { SettingValues } from './setting-values.js'
import { UsageError } from './usage-error.js'
import type { Address, Peer } from './values.js'
import { addressOf, formatAddress, isLoopback, peersOf } from './values.js'

/**
 * Offset between the HTTP ports of nodes on one host, as in `npm start`. Leaves a gap because the Raft ports may fall
 * in between.
 */
const HTTP_STEP = 100

/**
 * Fills in this node's addresses and directories from the node list. Throws UsageError if it cannot tell which listed
 * node this is.
 */
export function applyNodeTable(values: SettingValues, { table }: ConfigFile): void {
  if (!values.isOn('raft')) return
  if (table !== null && table.nodes.length > 0) supplyAddresses(table, values)
  if (values.sourceOf('raft-peers') !== 'file') return
  const where = values.where('raft-peers')
  const others = peersOf(values.text('raft-peers') ?? '', where)
  const own = { id: values.text('raft-node-id') ?? '', address: values.text('raft-addr') ?? '' }
  const position = positionOnHost(own, others)
  const isShared = values.sourceOf('raft-node-id') !== 'file' && table !== null
  if (isShared) {
    for (const name of ['data-dir', 'raft-data-dir']) values.adjust(name, (directory) => join(directory, own.id))
    values.adjust('metrics', (address) => (address === 'off' ? address : moved(address, position)))
    values.adjust('http', (address) => (address === 'off' ? address : moved(address, HTTP_STEP * position)))
  }
  if (isShared || !values.has('listen')) values.adjust('listen', (address) => moved(address, position), where)
}

function supplyAddresses({ nodes, where }: NodeTable, values: SettingValues): void {
  const ids = nodes.map(({ id }) => id)
  const id = values.text('raft-node-id') ?? ''
  if (!values.has('raft-node-id')) {
    throw new UsageError(
      `${where} lists ${ids.join(', ')}: specify which of them this node is with --raft-node-id ${ids[0]}`,
    )
  }
  const own = nodes.find((node) => node.id === id)
  if (own === undefined) {
    const meant = nearest(id, ids)
    const hint = meant === null ? `it lists ${ids.join(', ')}` : `did you mean ${meant}?`
    throw new UsageError(`${values.where('raft-node-id')} is ${quote(id)}, which ${where} doesn't list: ${hint}`)
  }
  values.supply('raft-addr', own.address, where)
  const others = nodes.filter((node) => node !== own).map((node) => `${node.id}:${node.address}`)
  if (others.length > 0 && !values.has('raft-join')) values.supply('raft-peers', others.join(','), where)
}

/** Returns the number of nodes on the same host that have a lower Raft port. */
function positionOnHost(own: Peer, others: readonly Peer[]): number {
  const self = addressOf(own.address, own.id)
  const neighbours = others.map(({ address }) => addressOf(address, own.id)).filter((other) => isSameHost(self, other))
  return neighbours.filter(({ port }) => port < self.port).length
}

function isSameHost(one: Address, other: Address): boolean {
  return one.host === other.host || (isLoopback(one) && isLoopback(other))
}

function moved(text: string, by: number): string {
  const address = addressOf(text, 'the address')
  return address.port === 0 ? text : formatAddress({ ...address, port: address.port + by })
}
