// The versions and ciphers of TLS: 1.3 for certificates, 1.2 for a shared secret, because Node has no way to keep that from other
// uses in 1.3. Where both are accepted nothing but the secret opens a connection of 1.2.
import { constants } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'

/** It has forward secrecy. */
export const SECRET_CIPHER = 'ECDHE-PSK-CHACHA20-POLY1305'
const CERTIFICATE_CIPHERS = 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256'
/**
 * A resumed session would slip past a revoked certificate, and strangers could ask for one new handshake after the
 * other.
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

/** For a server that takes either. */
export const EITHER_PROTOCOL: SecureContextOptions = {
  secureOptions,
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.3',
  ciphers: `${CERTIFICATE_CIPHERS}:${SECRET_CIPHER}`,
}
