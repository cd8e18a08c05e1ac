// When a node's certificates expire. After that nobody trusts the node, so operators need advance warning.
import { X509Certificate } from 'node:crypto'
import type { Pems } from './certificates.js'

/** Wall-clock times, ms; null where there is no certificate. */
export interface CertificateEnds {
  /** The earliest expiry in this node's chain: its own certificate and the intermediates. */
  readonly cert: number | null
  /** The latest expiry among the trusted authorities: the older ones in a file are being phased out. */
  readonly ca: number | null
}

/** A file may contain all of a system's authorities, and this is queried repeatedly. */
const known = new WeakMap<Pems, CertificateEnds>()

export function certificateEnds(pems: Pems): CertificateEnds {
  const held = known.get(pems)
  if (held !== undefined) return held
  const ends = { cert: endsIn(pems.cert).at(0) ?? null, ca: endsIn(pems.ca ?? '').at(-1) ?? null }
  known.set(pems, ends)
  return ends
}

/** Earliest first. Unreadable certificates are skipped: they must not break the node's metrics. */
function endsIn(pem: string): readonly number[] {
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
