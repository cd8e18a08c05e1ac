// Which node a certificate names, by the rule that the nodes use among themselves: a URI `raft://CLUSTER_ID/NODE_ID` or, if there is no
// such URI, a DNS name equal to the id. Unreadable names match nothing.
import { checkServerIdentity, type PeerCertificate } from 'node:tls'

const RAFT_URI = /^raft:\/\/[A-Za-z0-9._-]+\/([A-Za-z0-9._-]+)$/
/** One name as Node prints it: ambiguous values are quoted as JSON. */
const NAME = /([A-Za-z][A-Za-z0-9 ]*):("(?:[^"\\]|\\.)*"|[^",]*)(?:, |$)/y
const SHOWN_CHARACTERS = 200

export interface ExpectedServer {
  readonly host: string
  /** Null when only the address is known, as for `atlasctl --addr`. */
  readonly id: string | null
  /** Whether certificates name nodes, as those that protect Raft do. Others may name hosts only. */
  readonly namesNodes: boolean
}

/** For `checkServerIdentity` of node:tls: undefined when it is that server. */
export function identityProblem(expected: ExpectedServer, certificate: PeerCertificate): Error | undefined {
  const { host, id, namesNodes } = expected
  const subject = certificate.subjectaltname ?? 'nobody'
  const { names, isByUri } = nodeIdsOf(subject)
  // Without an id, any node of the cluster will do.
  if (id === null ? isByUri : names.includes(id)) return undefined
  if (id === null || (!isByUri && !namesNodes)) return checkServerIdentity(host, certificate)
  return new Error(`the certificate of the server at ${host} names ${subject.slice(0, SHOWN_CHARACTERS)} and not ${id}`)
}

function nodeIdsOf(subjectAltName: string): { readonly names: readonly string[]; readonly isByUri: boolean } {
  const [uris, hosts]: [string[], string[]] = [[], []]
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
