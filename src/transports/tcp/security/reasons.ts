// Maps TLS handshake errors to human-readable reasons and to the transport's counters.
import { NO_ROOT } from './chain.js'
import type { SecurityMode } from './credentials.js'
import { Refusal } from './refusal.js'

const UNKNOWN_AUTHORITY = 'the authority of its certificate is not in tls.ca'
const NO_CHAIN = `${UNKNOWN_AUTHORITY}, or a certificate between the two is missing in its tls.cert`

const CERTIFICATE_PROBLEMS: ReadonlyMap<string, string> = new Map([
  ['CERT_HAS_EXPIRED', 'its certificate has expired: give it a new one'],
  ['CERT_NOT_YET_VALID', 'its certificate is not valid yet: compare the clocks of both machines'],
  ['INVALID_PURPOSE', 'its certificate is for another purpose: issue it for serverAuth and clientAuth'],
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', NO_CHAIN],
  ['UNABLE_TO_GET_ISSUER_CERT', NO_ROOT],
  ['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', NO_CHAIN],
  ['SELF_SIGNED_CERT_IN_CHAIN', UNKNOWN_AUTHORITY],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', UNKNOWN_AUTHORITY],
  ['CERT_SIGNATURE_FAILURE', UNKNOWN_AUTHORITY],
])

/** Builds the refusal for a certificate that OpenSSL rejected. */
export function refusalOfCertificate(code: string): Refusal {
  const problem = CERTIFICATE_PROBLEMS.get(code) ?? `its certificate is refused with ${code}`
  return new Refusal('rejectedCertificates', problem, problem)
}

/** Builds the refusal for a client whose handshake failed. `modes` lists the security modes that this node accepts. */
export function refusalOfClient(code: string, modes: readonly SecurityMode[]): Refusal {
  // A TLS alert means that the peer aborted the handshake.
  if (code.includes('_ALERT_')) return new Refusal('refusedByPeers', `it ended the TLS handshake with ${code}`)
  const isSecret = code.includes('PSK') || code.includes('BAD_RECORD_MAC') || !modes.includes('certificate')
  if (isSecret) return new Refusal('rejectedSecrets', `it does not know a secret that is accepted here (${code})`)
  return new Refusal('rejectedCertificates', `it did not start a TLS 1.3 handshake with a certificate (${code})`)
}

/** Builds the refusal for a failed outgoing handshake. Returns null if the error is not a TLS error. */
export function refusalOfServer(code: string, mode: SecurityMode): Refusal | null {
  if (code.includes('_ALERT_')) return new Refusal('refusedByPeers', `it refused our ${mode} (${code})`)
  if (CERTIFICATE_PROBLEMS.has(code)) return refusalOfCertificate(code)
  return code.startsWith('ERR_SSL_')
    ? new Refusal('failedDials', `its TLS settings are incompatible with this node (${code})`, 'incompatible TLS')
    : null
}
