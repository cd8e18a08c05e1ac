// Defines a local three-node cluster: the node ids, ports and flags.
import { createServer } from 'node:net'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import type { LogKind } from 'helios-raft/files'
import { type LocalSecurity, securityFlags } from './local-security.js'

export interface LocalNode {
  readonly id: string
  readonly resp: number
  readonly raft: number
  readonly http: number
}

const HOST = '127.0.0.1'

/** The ports of the quick start. */
export const QUICK_START: readonly LocalNode[] = [
  { id: 'node-1', resp: 6379, raft: 7000, http: 8080 },
  { id: 'node-2', resp: 6380, raft: 7001, http: 8180 },
  { id: 'node-3', resp: 6381, raft: 7002, http: 8280 },
]

/** Returns the quick-start nodes with currently free ports. */
export async function freeNodes(): Promise<readonly LocalNode[]> {
  const ports = await freePorts(3 * QUICK_START.length)
  return QUICK_START.map(({ id }, i) => ({
    id,
    resp: ports[3 * i] ?? 0,
    raft: ports[3 * i + 1] ?? 0,
    http: ports[3 * i + 2] ?? 0,
  }))
}

/** Three nodes and their shared settings. */
export interface LocalCluster {
  readonly nodes: readonly LocalNode[]
  /** Parent directory of the nodes' data directories. */
  readonly directory: string
  /** Log store type; null to let each node use its default. */
  readonly store: LogKind | null
  /** TLS and password setup; null for neither. */
  readonly security: LocalSecurity | null
}

/** Returns the command-line flags for one node. */
export function nodeFlags(node: LocalNode, { nodes, directory, store, security }: LocalCluster): readonly string[] {
  const peers = nodes.filter(({ id }) => id !== node.id).map(({ id, raft }) => `${id}:${HOST}:${raft}`)
  return [
    `--raft-node-id=${node.id}`,
    `--listen=${HOST}:${node.resp}`,
    `--raft-addr=${HOST}:${node.raft}`,
    `--http=${HOST}:${node.http}`,
    `--raft-peers=${peers.join(',')}`,
    `--data-dir=${join(directory, node.id)}`,
    ...(store === null ? [] : [`--store=${store}`]),
    ...(security === null ? [] : securityFlags(node.id, security)),
  ]
}

/** Finds free ports. Holds them all open at the same time, so that they are distinct. */
async function freePorts(count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer())
  await Promise.all(servers.map((server) => new Promise<void>((resolve) => server.listen(0, HOST, resolve))))
  const ports = servers.map((server) => (server.address() as AddressInfo).port)
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))))
  return ports
}
