// Follows a certificate's chain of issuers. It must end at a root, because OpenSSL trusts no intermediate authority by
// itself, even one that is listed as trusted.
import type { X509Certificate } from 'node:crypto'

export const NO_ROOT: string =
  'the authority of its certificate is an intermediate one, whose root is not in tls.ca: add the root, and any authority between the two'

/** Returns `certificate` and those of `candidates` that have issued it, directly or through each other. */
export function chainOf(
  certificate: X509Certificate,
  candidates: readonly X509Certificate[],
): readonly X509Certificate[] {
  const chain = new Set([certificate])
  for (const issued of chain) {
    for (const candidate of candidates) if (!chain.has(candidate) && isIssuedBy(issued, candidate)) chain.add(candidate)
  }
  return [...chain]
}

/** Whether one of `authorities` is a root, and has issued `certificate`, directly or through the others or `between`. */
export function hasRootIn(
  authorities: readonly X509Certificate[],
  certificate: X509Certificate,
  between: readonly X509Certificate[] = [],
): boolean {
  const chain = chainOf(certificate, [...authorities, ...between])
  return authorities.some((each) => chain.includes(each) && each.subject === each.issuer && each.verify(each.publicKey))
}

function isIssuedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  if (certificate.fingerprint256 === authority.fingerprint256) return true
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey)
}
