// Challenges for signed requests: random values issued by this process, each valid for one request within a minute. A
// challenge carries its own MAC, so only used ones are stored and unauthenticated clients cost no memory. Only this
// process's clock is used, so clock skew doesn't matter. A restart invalidates all earlier challenges.
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'

/** Lifetime of a challenge; well above the time a request takes to arrive. */
const TTL_MS = 60_000
/** Maximum number of correctly signed requests within one challenge lifetime. */
const MAX_USED = 16_384
const PART = /^([0-9a-f]{1,12})\.([0-9a-f]{32})\.([0-9a-f]{64})$/

export class Challenges {
  readonly #secret = randomBytes(32)
  readonly #now: () => number
  /** Expiry time of each used challenge, oldest first. */
  readonly #used = new Map<string, number>()

  /** @param now - monotonic clock, in ms */
  constructor(now: () => number = () => performance.now()) {
    this.#now = now
  }

  issue(): string {
    const text = `${Math.floor(this.#now()).toString(16)}.${randomBytes(16).toString('hex')}`
    return `${text}.${this.#macOf(text)}`
  }

  /** Returns whether the challenge was issued by this process, has not expired, and is unused. */
  isValid(challenge: string): boolean {
    const [, time = '', random = '', mac = ''] = PART.exec(challenge) ?? []
    if (mac === '') return false
    const isOurs = timingSafeEqual(Buffer.from(mac), Buffer.from(this.#macOf(`${time}.${random}`)))
    return isOurs && this.#now() - Number.parseInt(time, 16) < TTL_MS && !this.#used.has(challenge)
  }

  /** Marks a valid challenge as used. Returns false if the table of used challenges is full. */
  use(challenge: string): boolean {
    const now = this.#now()
    for (const [used, endsAt] of this.#used) {
      if (endsAt > now) break
      this.#used.delete(used)
    }
    if (this.#used.size >= MAX_USED) return false
    this.#used.set(challenge, now + TTL_MS)
    return true
  }

  #macOf(text: string): string {
    return createHmac('sha256', this.#secret).update(text).digest('hex')
  }
}
