// Determines which node a certificate identifies, by the same rule as the Raft transport: a `raft://CLUSTER_ID/NODE_ID`
// URI or, if there is none, a DNS name equal to the id. Unparsable names never match.
import { checkServerIdentity, type PeerCertificate } from 'node:tls'

const RAFT_URI = /^raft:\/\/[A-Za-z0-9._-]+\/([A-Za-z0-9._-]+)$/
/** One subject alternative name in Node's format, where ambiguous values are JSON-quoted. */
const NAME = /([A-Za-z][A-Za-z0-9 ]*):("(?:[^"\\]|\\.)*"|[^",]*)(?:, |$)/y
const SHOWN_CHARACTERS = 200

export interface ExpectedServer {
  readonly host: string
  /** Expected node id; null if only the address is known, as with `atlasctl --addr`. */
  readonly id: string | null
  /** Whether certificates identify node ids, as those for Raft do. Other certificates may name only hosts. */
  readonly namesNodes: boolean
}

/** Implements `checkServerIdentity` for node:tls. Returns undefined if the certificate matches the expected server. */
export function identityProblem(expected: ExpectedServer, certificate: PeerCertificate): Error | undefined {
  const { host, id, namesNodes } = expected
  const subject = certificate.subjectaltname ?? 'nobody'
  const { names, isByUri } = nodeIdsOf(subject)
  // Without an expected id, accept any node of the cluster.
  if (id === null ? isByUri : names.includes(id)) return undefined
  if (id === null || (!isByUri && !namesNodes)) return checkServerIdentity(host, certificate)
  return new Error(`the certificate of the server at ${host} names ${subject.slice(0, SHOWN_CHARACTERS)} and not ${id}`)
}

function nodeIdsOf(subjectAltName: string): { readonly names: readonly string[]; readonly isByUri: boolean } {
  const uris: string[] = []
  const hosts: string[] = []
  NAME.lastIndex = 0
  while (NAME.lastIndex < subjectAltName.length) {
    const match = NAME.exec(subjectAltName)
    if (match === null) return { names: [], isByUri: false }
    const [, kind = '', value = ''] = match
    if (kind === 'URI' && value.startsWith('raft:')) uris.push(RAFT_URI.exec(value)?.[1] ?? '')
    else if (kind === 'DNS' && !value.startsWith('"')) hosts.push(value)
  }
  return uris.length > 0 ? { names: uris, isByUri: true } : { names: hosts, isByUri: false }
}
