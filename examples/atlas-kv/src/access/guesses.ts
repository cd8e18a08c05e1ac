// Slows down password guessing without affecting anyone else. A wrong password is answered after a second, the right
// one at once. An address that has tried many different passwords within that second is refused until it is over,
// except for users who have logged in from there before: behind a proxy or on one machine, a stranger must not lock
// them out. Memory use is bounded.
import { setTimeout as wait } from 'node:timers/promises'

const DELAY_MS = 1_000
/** Different wrong passwords of an address within the delay. */
const MAX_GUESSES = 16
/** Addresses that are told apart; all further ones count as one. */
const MAX_ADDRESSES = 4_096
const OTHERS = 'others'
/** Pairs of an address and a user who logged in from it; the least recently seen is dropped. */
const MAX_FAMILIAR = 10_000

export class Guesses {
  readonly #delayMs: number
  /** The end of the delay by address and wrong password, as a digest. */
  readonly #addresses = new Map<string, Map<string, Promise<void>>>()

  /** The one seen last is at the end. */
  readonly #familiar = new Set<string>()

  constructor(delayMs: number = DELAY_MS) {
    this.#delayMs = delayMs
  }

  /** Whether that address has tried too many. */
  isCrowded(address: string): boolean {
    return (this.#addresses.get(this.#keyOf(address))?.size ?? 0) >= MAX_GUESSES
  }

  /** Whether a user with the right password is let in. */
  admits(address: string, name: string): boolean {
    const pair = `${networkOf(address)} ${name}`
    if (!this.#familiar.delete(pair) && this.isCrowded(address)) return false
    this.#familiar.add(pair)
    const [oldest = ''] = this.#familiar
    if (this.#familiar.size > MAX_FAMILIAR) this.#familiar.delete(oldest)
    return true
  }

  /**
   * Records a wrong password. Repeating the same one is not a new guess: an application with an old password must not
   * lock out its neighbours.
   * @returns when the client may get its answer
   */
  note(address: string, digest: Buffer): Promise<void> {
    const key = this.#keyOf(address)
    const guesses = this.#addresses.get(key) ?? new Map<string, Promise<void>>()
    this.#addresses.set(key, guesses)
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

/** For IPv6, the first half only, because one client owns all addresses with that prefix. */
function networkOf(address: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address)?.[1]
  if (mapped !== undefined || !address.includes(':')) return mapped ?? address
  const [head = '', tail] = address.split('::')
  const [first, last] = [head, tail ?? ''].map((part) => (part === '' ? [] : part.split(':')))
  const zeros = tail === undefined ? 0 : 8 - (first?.length ?? 0) - (last?.length ?? 0)
  return [...(first ?? []), ...Array<string>(Math.max(0, zeros)).fill('0'), ...(last ?? [])].slice(0, 4).join(':')
}
