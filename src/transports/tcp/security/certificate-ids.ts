// Which node a certificate identifies. Fails closed: names that can't be read name nobody.
import type { X509Certificate } from 'node:crypto'

/** What a hello says of its sender. */
export interface Claim {
  readonly nodeId: string
  /** Empty when it is not known yet. */
  readonly clusterId: string
}

const RAFT_URI = /^raft:\/\/([A-Za-z0-9._-]+)\/([A-Za-z0-9._-]+)$/
/** One name as Node prints it: anything ambiguous is quoted, as JSON. */
const NAME = /([A-Za-z][A-Za-z0-9 ]*):("(?:[^"\\]|\\.)*"|[^",]*)(?:, |$)/y
const MAX_SHOWN = 200

/**
 * What is wrong with the certificate for the sender of that hello, as a readable message; null when it names that node.
 */
export function problemOfName(certificate: X509Certificate, { nodeId, clusterId }: Claim): string | null {
  const names = namesOf(certificate)
  const uris = raftUrisOf(names)
  const isNamed = uris.some((uri) => {
    const [, cluster, id] = RAFT_URI.exec(uri) ?? []
    return id === nodeId && (cluster === clusterId || clusterId === '')
  })
  if (isNamed) return null
  if (uris.length === 0 && names.some(({ kind, value }) => kind === 'DNS' && value === nodeId)) return null
  // What a person would write: the URI only where the certificate has one already.
  const wanted = uris.length === 0 ? `DNS:${nodeId}` : `raft://${clusterId === '' ? 'CLUSTER_ID' : clusterId}/${nodeId}`
  return `its certificate names ${(certificate.subjectAltName ?? 'nobody').slice(0, MAX_SHOWN)} and not '${wanted}'`
}

/** The cluster for which a certificate was issued; empty when it names none, or several. */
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
    // A name that needs quotes is neither an id nor one of our URIs.
    if (!value.startsWith('"')) names.push({ kind, value })
  }
  return names
}
