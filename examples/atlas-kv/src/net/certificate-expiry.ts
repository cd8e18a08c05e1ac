// Computes when a node's certificates expire, so that operators can be warned before peers stop trusting the node.
import { X509Certificate } from 'node:crypto'
import type { Pems } from './certificates.js'

/** Expiry times in ms since the epoch; null if there is no such certificate. */
export interface CertificateExpiry {
  /** The earliest expiry in this node's chain: its own certificate and the intermediates. */
  readonly cert: number | null
  /** The latest expiry among the trusted CAs. Older CAs in the same file are assumed to be on their way out. */
  readonly ca: number | null
}

/** Cached because the expiry is queried repeatedly and a CA file may hold the whole system trust store. */
const known = new WeakMap<Pems, CertificateExpiry>()

export function certificateExpiry(pems: Pems): CertificateExpiry {
  return known.getOrInsertComputed(pems, () => ({
    cert: expiryTimesIn(pems.cert).at(0) ?? null,
    ca: expiryTimesIn(pems.ca ?? '').at(-1) ?? null,
  }))
}

/**
 * Returns the expiry times, earliest first. Skips unparsable certificates, so that they cannot break the node's
 * metrics.
 */
function expiryTimesIn(pem: string): readonly number[] {
  const texts = pem.match(/-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----/gs) ?? []
  const ends = texts.flatMap((text) => {
    try {
      return [Date.parse(new X509Certificate(text).validTo)]
    } catch {
      return []
    }
  })
  return ends.sort((a, b) => a - b)
}
