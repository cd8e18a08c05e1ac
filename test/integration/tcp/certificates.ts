// Certificate helpers for the tests of TLS between nodes.
import type { TcpTlsOptions } from 'helios-raft/tcp'
import { type CertificateOptions, issueCertificate, type KeyAndCertificate } from '../../support/certificates.js'

export { makeAuthority } from '../../support/certificates.js'

type Pems = Record<'key' | 'cert' | 'ca', string>

/** Returns the `tls` option for a node that trusts this CA. */
export async function tlsFor(node: string, authority: KeyAndCertificate, options?: CertificateOptions): Promise<Pems> {
  return { ...(await issueCertificate(authority, node, options)), ca: authority.cert }
}

/** Returns a `tls` option with which a node claims to be another one. */
export function claimingToBe(node: string, tls: TcpTlsOptions): TcpTlsOptions {
  return { ...tls, nodeIds: () => [node, 'a', 'b', 'c'] }
}
