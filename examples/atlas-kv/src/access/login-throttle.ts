// Throttles password guessing without affecting other clients. A wrong password is answered after one second, a correct
// one immediately. An address that tries many different passwords within that second is refused until the second has
// passed. Users who have logged in from that address before are exempt, so that an attacker behind the same proxy or on
// the same host cannot lock them out. Memory use is bounded.
import { setTimeout as wait } from 'node:timers/promises'

const DELAY_MS = 1_000
/** Maximum number of distinct wrong passwords per address within the delay. */
const MAX_GUESSES = 16
/** Maximum number of addresses tracked individually. Further addresses share one bucket. */
const MAX_ADDRESSES = 4_096
const OTHERS = 'others'
/** Maximum number of remembered (address, user) logins. The least recently used pair is evicted. */
const MAX_KNOWN_LOGINS = 10_000

export class LoginThrottle {
  readonly #delayMs: number
  /** Pending delays, keyed by address and then by the digest of the wrong password. */
  readonly #addresses = new Map<string, Map<string, Promise<void>>>()

  /** (address, user) pairs that have logged in, least recently used first. */
  readonly #knownLogins = new Set<string>()

  constructor(delayMs: number = DELAY_MS) {
    this.#delayMs = delayMs
  }

  /** Returns whether the address has reached its limit of wrong passwords. */
  isThrottled(address: string): boolean {
    return (this.#addresses.get(this.#keyOf(address))?.size ?? 0) >= MAX_GUESSES
  }

  /** Returns whether a user who gave the correct password may log in from this address. */
  admits(address: string, name: string): boolean {
    const pair = `${networkOf(address)} ${name}`
    if (!this.#knownLogins.delete(pair) && this.isThrottled(address)) return false
    this.#knownLogins.add(pair)
    const [oldest = ''] = this.#knownLogins
    if (this.#knownLogins.size > MAX_KNOWN_LOGINS) this.#knownLogins.delete(oldest)
    return true
  }

  /**
   * Records a wrong password. Repeating the same password does not count as a new guess, so that an application with an
   * outdated password cannot lock out other clients at its address.
   * @returns a promise that resolves when the reply may be sent
   */
  recordFailure(address: string, digest: Buffer): Promise<void> {
    const key = this.#keyOf(address)
    const guesses = this.#addresses.getOrInsert(key, new Map<string, Promise<void>>())
    const guess = digest.toString('base64')
    const known = guesses.get(guess)
    if (known !== undefined) return known
    const over = wait(this.#delayMs, undefined, { ref: false }).then(() => {
      guesses.delete(guess)
      if (guesses.size === 0) this.#addresses.delete(key)
    })
    guesses.set(guess, over)
    return over
  }

  #keyOf(address: string): string {
    const network = networkOf(address)
    return this.#addresses.size < MAX_ADDRESSES || this.#addresses.has(network) ? network : OTHERS
  }
}

/**
 * Returns an IPv4 address unchanged, and the /64 prefix of an IPv6 address, because one client controls the whole
 * prefix.
 */
function networkOf(address: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address)?.[1]
  if (mapped !== undefined || !address.includes(':')) return mapped ?? address
  const [head = '', tail] = address.split('::')
  const [first, last] = [head, tail ?? ''].map((part) => (part === '' ? [] : part.split(':')))
  const zeros = tail === undefined ? 0 : 8 - (first?.length ?? 0) - (last?.length ?? 0)
  return [...(first ?? []), ...Array<string>(Math.max(0, zeros)).fill('0'), ...(last ?? [])].slice(0, 4).join(':')
}
