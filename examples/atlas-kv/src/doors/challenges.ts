// Challenges for signed requests: random numbers issued by this process, each valid for one request within a minute. They carry their own
// proof, so strangers who ask for them cost no memory; only used ones are remembered. Only this process measures the time, so clock
// differences between machines don't matter, and a restart invalidates all earlier challenges.
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'

/** More than a request takes to arrive. */
const LIFE_MS = 60_000
/** Requests with the right signature within that time. */
const MAX_USED = 16_384
const PART = /^([0-9a-f]{1,12})\.([0-9a-f]{32})\.([0-9a-f]{64})$/

export class Challenges {
  readonly #secret = randomBytes(32)
  readonly #now: () => number
  /** The expiry of each, oldest first. */
  readonly #used = new Map<string, number>()

  /** @param now - ms of a monotonic clock */
  constructor(now: () => number = () => performance.now()) {
    this.#now = now
  }

  issue(): string {
    const text = `${Math.floor(this.#now()).toString(16)}.${randomBytes(16).toString('hex')}`
    return `${text}.${this.#macOf(text)}`
  }

  /** Whether it was issued here, hasn't expired, and is unused. */
  isGood(challenge: string): boolean {
    const [, time = '', random = '', mac = ''] = PART.exec(challenge) ?? []
    if (mac === '') return false
    const isOurs = timingSafeEqual(Buffer.from(mac), Buffer.from(this.#macOf(`${time}.${random}`)))
    return isOurs && this.#now() - Number.parseInt(time, 16) < LIFE_MS && !this.#used.has(challenge)
  }

  /** Marks a valid one as used. False if too many are already used. */
  use(challenge: string): boolean {
    const now = this.#now()
    for (const [used, endsAt] of this.#used) {
      if (endsAt > now) break
      this.#used.delete(used)
    }
    if (this.#used.size >= MAX_USED) return false
    this.#used.set(challenge, now + LIFE_MS)
    return true
  }

  #macOf(text: string): string {
    return createHmac('sha256', this.#secret).update(text).digest('hex')
  }
}
