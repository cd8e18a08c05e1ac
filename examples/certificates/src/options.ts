// The helios-certs command line. No I/O.
import { isIP } from 'node:net'
import { parseArgs } from 'node:util'
import { AUTHORITY, type CertificateRequest, UsageError } from './directory.js'

const ID = /^[A-Za-z0-9._-]{1,64}$/
const HOST = /^(\*\.)?[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$/

export const HELP = `usage: helios-certs --nodes ID,ID,... [flags]

Makes a certificate authority, and a key and a certificate for each node of a cluster. In a directory that has an authority it adds
nodes and renews certificates; without --nodes it renews all.

  --nodes ID,ID,...     ids of the nodes
  --cluster ID          their clusterId, if the nodes are given one: certificates are then valid for that cluster only
  --hosts HOST,HOST,... names and addresses by which clients reach these nodes, besides their ids and localhost
  --out DIR             the directory (default certs)
  --days N              how long node certificates are valid (default 365)
  --new-keys            replace the keys of these nodes, too
  --help
`

/** @throws UsageError */
export function resolveOptions(argv: readonly string[]): CertificateRequest | 'help' {
  const values = parse(argv)
  if (values.help) return 'help'
  const { cluster, out = 'certs', days = '365' } = values
  const [nodes, hosts] = [listOf(values.nodes), values.hosts === undefined ? undefined : listOf(values.hosts)]
  for (const node of nodes) {
    if (!ID.test(node))
      throw new UsageError(`${show(node)} can't be the id of a node: use 1 to 64 of A-Z a-z 0-9 . _ -`)
    // Reserved ids: localhost is in every certificate, and ca.crt belongs to the authority.
    if (['localhost', AUTHORITY].includes(node))
      throw new UsageError(`a node called ${node} can't have a certificate: use another id`)
  }
  const host = hosts?.find((name) => isIP(name) === 0 && !HOST.test(name))
  if (host !== undefined) throw new UsageError(`${show(host)} is not a host: use names and addresses without ports`)
  if (cluster !== undefined && !ID.test(cluster)) {
    throw new UsageError(`--cluster is ${show(cluster)}: use 1 to 64 of A-Z a-z 0-9 . _ -`)
  }
  if (!/^[1-9]\d{0,3}$/.test(days)) throw new UsageError(`--days is ${show(days)}: use 1 to 9999`)
  return { directory: out, nodes, cluster, hosts, days: Number(days), newKeys: values['new-keys'] ?? false }
}

function parse(argv: readonly string[]) {
  const text = { type: 'string' } as const
  const flag = { type: 'boolean' } as const
  const options = { nodes: text, cluster: text, hosts: text, out: text, days: text, 'new-keys': flag, help: flag }
  try {
    return parseArgs({ args: [...argv], options }).values
  } catch (error) {
    throw new UsageError(`${error instanceof Error ? error.message : error} (see --help)`)
  }
}

function listOf(text: string | undefined): readonly string[] {
  return [...new Set(text?.split(',').map((each) => each.trim()))].filter((each) => each !== '')
}

function show(text: string): string {
  return JSON.stringify(text.slice(0, 80))
}
