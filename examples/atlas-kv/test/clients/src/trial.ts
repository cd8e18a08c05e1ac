// Defines a trial: a compatibility test of one client library against the cluster.
import type { TrialCluster } from './trial-cluster.js'

export interface Trial {
  readonly library: string
  /** Returns the installed library's version. Throws NotTried if it isn't installed. */
  version(): string | Promise<string>
  /** Description of the scenario, as shown in the results table. */
  readonly tried: string
  /** Resolves with a short summary of the result. Rejects if the trial fails. */
  run(cluster: TrialCluster): Promise<string>
}

/** Thrown when a prerequisite is missing on this machine. The message names it and explains how to install it. */
export class NotTried extends Error {}

export function expectEqual(actual: unknown, expected: unknown, what: string): void {
  const seen = JSON.stringify(actual)
  const wanted = JSON.stringify(expected)
  if (seen !== wanted) throw new Error(`${what}: ${seen}, and not ${wanted}`)
}
