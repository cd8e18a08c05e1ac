// Runs INCR while leaders are killed, to detect commands that ran twice. Each key has one writer, which waits for each
// reply, so a reply must be the previous one plus 1, plus at most the number of commands that failed in between.
import { setTimeout as wait } from 'node:timers/promises'
import type { TrialCluster, KeyWriter } from './trial-cluster.js'

/** Number of commands in flight. Some of them are in the log but unacknowledged when the leader is killed. */
export const COUNTERS = 32
/** Delay before retrying after an error. */
const PAUSE_MS = 20

export class IncrementChecker {
  readonly acknowledged: string[] = []
  readonly errors = new Map<string, number>()
  readonly #keys = new Map<string, { readonly value: number; readonly failed: number }>()
  #duplicates = 0
  #lost = 0

  answered(key: string, value: number): void {
    const { value: last, failed } = this.#keys.get(key) ?? { value: 0, failed: 0 }
    if (value <= last) this.#lost += last + 1 - value
    this.#duplicates += Math.max(0, value - last - 1 - failed)
    this.#keys.set(key, { value, failed: 0 })
    this.acknowledged.push(key)
  }

  failed(key: string, text: string): void {
    const { value, failed } = this.#keys.get(key) ?? { value: 0, failed: 0 }
    this.#keys.set(key, { value, failed: failed + 1 })
    this.errors.set(text, (this.errors.get(text) ?? 0) + 1)
  }

  /**
   * Kills leaders repeatedly, then stops the client and returns a summary of the counts.
   * @param repeats - whether the client is known to resend commands; if not, a command that ran twice fails the trial
   */
  async underKills(
    cluster: TrialCluster,
    { end, repeats }: Pick<KeyWriter, 'end'> & { repeats: boolean },
  ): Promise<string> {
    await cluster.killLeaders(this).finally(end)
    const errors = [...this.errors.values()].reduce((sum, count) => sum + count, 0)
    const text = `${this.acknowledged.length} answered, ${errors} errors, ${this.#duplicates} counted twice, ${this.#lost} lost`
    if (this.#lost > 0 || (this.#duplicates > 0 && !repeats)) throw new Error(text)
    return text
  }
}

interface Counter {
  /** Prefix of the counter keys. */
  readonly prefix: string
  readonly repeats: boolean
  increment(key: string): Promise<unknown>
}

/** Runs the counting workload with an in-process client while leaders are killed. */
export function countUnderKills(cluster: TrialCluster, { prefix, repeats, increment }: Counter): Promise<string> {
  const counting = new IncrementChecker()
  let isEnding = false
  const count = async (key: string): Promise<void> => {
    while (!isEnding) {
      try {
        counting.answered(key, Number(await increment(key)))
      } catch (error) {
        counting.failed(key, String(error))
        await wait(PAUSE_MS)
      }
    }
  }
  const done = Promise.all(Array.from({ length: COUNTERS }, (_, at) => count(`{${prefix}-${at}}`)))
  const end = async (): Promise<void> => {
    isEnding = true
    await done
  }
  return counting.underKills(cluster, { end, repeats })
}
