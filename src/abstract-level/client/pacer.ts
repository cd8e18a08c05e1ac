// Spreads the work of many feeds over turns of the event loop. A limit for each feed wouldn't do: a thousand feeds that
// wake together would still block the node for long enough to cause an election.
import { Queue } from '../../base/queue.js'
import { LEVEL_LIMITS } from '../limits.js'

export class Pacer {
  readonly #nextTurn: () => Promise<void>
  /** A feed waits for one piece of work at a time, so the number of feeds bounds this queue. */
  readonly #waiting = new Queue<{ readonly sizeBytes: number; readonly resolve: () => void }>()
  #admittedBytes = 0

  constructor(nextTurn: () => Promise<void>) {
    this.#nextTurn = nextTurn
  }

  /** Resolves when the caller may process this many bytes. Callers are admitted in order. */
  async admit(sizeBytes: number): Promise<void> {
    if (this.#admittedBytes < LEVEL_LIMITS.feedTurnBytes) {
      this.#admittedBytes += sizeBytes
    } else {
      await new Promise<void>((resolve) => {
        this.#waiting.push({ sizeBytes, resolve })
        if (this.#waiting.size === 1) void this.#drain()
      })
    }
  }

  async #drain(): Promise<void> {
    while (this.#waiting.size > 0) {
      await this.#nextTurn()
      for (this.#admittedBytes = 0; this.#admittedBytes < LEVEL_LIMITS.feedTurnBytes;) {
        const next = this.#waiting.shift()
        if (next === undefined) return
        this.#admittedBytes += next.sizeBytes
        next.resolve()
      }
    }
  }
}
