// TLS versions and ciphers: 1.3 for certificates, and 1.2 for a shared secret, because Node can't separate pre-shared
// keys from their other uses in 1.3. When both are accepted, only the secret can open a TLS 1.2 connection.
import { constants } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'

/** The cipher for shared secrets. It provides forward secrecy. */
export const SECRET_CIPHER = 'ECDHE-PSK-CHACHA20-POLY1305'
const CERTIFICATE_CIPHERS = 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256'
/**
 * Disables session tickets, which would bypass certificate revocation, and renegotiation, which lets a client force
 * endless handshakes.
 */
const secureOptions = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION

export const CERTIFICATE_PROTOCOL: SecureContextOptions = {
  secureOptions,
  minVersion: 'TLSv1.3',
  maxVersion: 'TLSv1.3',
  ciphers: CERTIFICATE_CIPHERS,
}

export const SECRET_PROTOCOL: SecureContextOptions = {
  secureOptions,
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.2',
  ciphers: SECRET_CIPHER,
}

/** Settings for a server that accepts both certificates and secrets. */
export const EITHER_PROTOCOL: SecureContextOptions = {
  secureOptions,
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.3',
  ciphers: `${CERTIFICATE_CIPHERS}:${SECRET_CIPHER}`,
}
