// What is tried with one client library, and what came of it.
import type { TrialCluster } from './trial-cluster.js'

export interface Trial {
  readonly library: string
  /** Of the installed library. Throws NotTried where there is none. */
  version(): string | Promise<string>
  /** What it is for, as the table shows it. */
  readonly tried: string
  /** Resolves with what was seen, in a few words. Rejects when the library doesn't do its job. */
  run(cluster: TrialCluster): Promise<string>
}

/** Something is missing on this machine. The message says what, and how to get it. */
export class NotTried extends Error {}

export function expectEqual(actual: unknown, expected: unknown, what: string): void {
  const [seen, wanted] = [JSON.stringify(actual), JSON.stringify(expected)]
  if (seen !== wanted) throw new Error(`${what}: ${seen}, and not ${wanted}`)
}
