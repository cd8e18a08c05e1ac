// Determines which node a certificate identifies. Fails closed: names that can't be parsed match no node.
import type { X509Certificate } from 'node:crypto'

/** The identity that the sender of a hello claims. */
export interface Claim {
  readonly nodeId: string
  /** Id of the sender's cluster. Empty if not yet known. */
  readonly clusterId: string
}

const RAFT_URI = /^raft:\/\/([A-Za-z0-9._-]+)\/([A-Za-z0-9._-]+)$/
/** Matches one subject alternative name as Node prints it. Ambiguous values are quoted as JSON. */
const NAME = /([A-Za-z][A-Za-z0-9 ]*):("(?:[^"\\]|\\.)*"|[^",]*)(?:, |$)/y
const MAX_SHOWN = 200

/** Checks that a certificate names the sender of a hello. Returns a description of the problem, or null. */
export function problemOfName(certificate: X509Certificate, { nodeId, clusterId }: Claim): string | null {
  const names = namesOf(certificate)
  const uris = raftUrisOf(names)
  const isNamed = uris.some((uri) => {
    const [, cluster, id] = RAFT_URI.exec(uri) ?? []
    return id === nodeId && (cluster === clusterId || clusterId === '')
  })
  if (isNamed) return null
  if (uris.length === 0 && names.some(({ kind, value }) => kind === 'DNS' && value === nodeId)) return null
  // In the error message, suggest a DNS name, which is simpler, unless the certificate already identifies nodes by
  // `raft://` URIs.
  const wanted = uris.length === 0 ? `DNS:${nodeId}` : `raft://${clusterId === '' ? 'CLUSTER_ID' : clusterId}/${nodeId}`
  return `its certificate names ${(certificate.subjectAltName ?? 'nobody').slice(0, MAX_SHOWN)} and not '${wanted}'`
}

/** Returns the id of the cluster that a certificate was issued for, or an empty string if it names none or several. */
export function clusterIdOf(certificate: X509Certificate): string {
  const clusters = new Set(raftUrisOf(namesOf(certificate)).map((uri) => RAFT_URI.exec(uri)?.[1] ?? ''))
  const [only = ''] = clusters
  return clusters.size === 1 ? only : ''
}

interface Name {
  readonly kind: string
  readonly value: string
}

function raftUrisOf(names: readonly Name[]): readonly string[] {
  return names.flatMap(({ kind, value }) => (kind === 'URI' && value.startsWith('raft:') ? [value] : []))
}

function namesOf({ subjectAltName = '' }: X509Certificate): readonly Name[] {
  const names: Name[] = []
  NAME.lastIndex = 0
  while (NAME.lastIndex < subjectAltName.length) {
    const match = NAME.exec(subjectAltName)
    if (match === null) return []
    const [, kind = '', value = ''] = match
    // A name that needs quoting can't be a node id or a `raft://` URI.
    if (!value.startsWith('"')) names.push({ kind, value })
  }
  return names
}
