// The command line of `helios-raft certs`. No I/O.
import { isIP } from 'node:net'
import { parseArguments, UsageError } from '../command.js'
import { ID } from './certificates.js'
import { AUTHORITY, type CertificateRequest } from './directory.js'

const HOST = /^(\*\.)?[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$/

export const HELP: string = `Usage: helios-raft certs --nodes ID,ID,... [OPTION...]

Makes a certificate authority, and a key and a certificate for each node of a cluster. In a directory that has an authority it adds
nodes and renews certificates; without --nodes it renews all.

  --nodes ID,ID,...     ids of the nodes
  --cluster ID          their clusterId, if the nodes are given one: certificates are then valid for that cluster only
  --hosts HOST,HOST,... names and addresses by which clients reach these nodes, besides their ids and localhost
  --out DIR             the directory (default certs)
  --days N              how long node certificates are valid (default 365)
  --new-keys            give these nodes new keys, too; the previous ones are kept as ID.key.old-N
  --json                report as JSON`

const FLAGS = ['nodes', 'cluster', 'hosts', 'out', 'days', 'new-keys', 'json'] as const

/** @throws UsageError */
export function resolveOptions(argv: readonly string[]): CertificateRequest & { readonly json: boolean } {
  const { flags: values } = parseArguments(argv, FLAGS, [])
  const { cluster, out = 'certs', days = '365' } = values
  const nodes = listOf(values.nodes)
  const hosts = values.hosts === undefined ? undefined : listOf(values.hosts)
  for (const node of nodes) {
    if (!ID.test(node)) {
      throw new UsageError(`${show(node)} can't be the id of a node: use 1 to 64 of A-Z a-z 0-9 . _ -`)
    }
    // Reserved ids: localhost is in every certificate, and ca.crt belongs to the authority. Host names and some file
    // systems ignore case.
    if (['localhost', AUTHORITY].includes(node.toLowerCase())) {
      throw new UsageError(`a node called ${node} can't have a certificate: use another id`)
    }
  }
  const host = hosts?.find((name) => (isIP(name) === 0 || name.includes('%')) && !HOST.test(name))
  if (host !== undefined) throw new UsageError(`${show(host)} is not a host: use names and addresses without ports`)
  if (cluster !== undefined && !ID.test(cluster)) {
    throw new UsageError(`--cluster is ${show(cluster)}: use 1 to 64 of A-Z a-z 0-9 . _ -`)
  }
  if (!/^[1-9]\d{0,3}$/.test(days)) throw new UsageError(`--days is ${show(days)}: use 1 to 9999`)
  const { 'new-keys': newKeys = false, json = false } = values
  return { directory: out, nodes, cluster, hosts, days: Number(days), newKeys, json }
}

function listOf(text: string | undefined): readonly string[] {
  return [...new Set(text?.split(',').map((each) => each.trim()))].filter((each) => each !== '')
}

function show(text: string): string {
  return JSON.stringify(text.slice(0, 80))
}
