// Warns ahead of the expiry of this node's certificate, after which all other nodes refuse it.
import type { X509Certificate } from 'node:crypto'

const DAY_MS = 86_400_000
/** Warnings start this long before expiry, or in the last tenth of a short-lived certificate's lifetime. */
const AHEAD_MS = 14 * DAY_MS

/**
 * Returns why a certificate is not valid at wall-clock time `nowMs`, as the end of a sentence, or null if it is valid.
 */
export function problemOfTime(certificate: X509Certificate, nowMs: number): string | null {
  const from = Date.parse(certificate.validFrom)
  const to = Date.parse(certificate.validTo)
  if (nowMs >= from && nowMs <= to) return null
  const when =
    nowMs < from ? `is not valid before ${new Date(from).toISOString()}` : `expired on ${new Date(to).toISOString()}`
  return `${when}, so other nodes would refuse it now: give it another one, or set the clock of this machine`
}

/** Returns when a certificate expires, and when warnings of that start, in ms since the Unix epoch. */
export function expiryOf(certificate: X509Certificate): { readonly expiresAtMs: number; readonly renewAtMs: number } {
  const expiresAtMs = Date.parse(certificate.validTo)
  const lifetimeMs = expiresAtMs - Date.parse(certificate.validFrom)
  return { expiresAtMs, renewAtMs: expiresAtMs - Math.min(AHEAD_MS, lifetimeMs / 10) }
}

export class ExpiryWarner {
  #warnedAtMs = Number.NEGATIVE_INFINITY

  /** Returns an expiry warning if one is due, at most once a day, or null. `nowMs` is wall-clock time. */
  warning(certificate: X509Certificate, nowMs: number): string | null {
    const { expiresAtMs, renewAtMs } = expiryOf(certificate)
    if (nowMs < renewAtMs || nowMs - this.#warnedAtMs < DAY_MS) return null
    this.#warnedAtMs = nowMs
    const when = `${nowMs < expiresAtMs ? 'expires' : 'expired'} on ${new Date(expiresAtMs).toISOString()}`
    return `the certificate of this node ${when}: other nodes refuse it from then on; give it a new one`
  }

  /** Resets the rate limit after the certificate was replaced. */
  reset(): void {
    this.#warnedAtMs = Number.NEGATIVE_INFINITY
  }
}
