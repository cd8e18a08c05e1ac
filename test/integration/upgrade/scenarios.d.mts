export interface ScenarioOptions {
  /** Holds the data of all nodes. */
  readonly directory: string
  /** The folder of the previous release's build. */
  readonly previous: string
  /** The store of the scenarios on `RaftNode`. The others use `walStorage`. */
  readonly store: 'wal' | 'level'
  /** The time under load between two changes. */
  readonly secondsEach: number
  readonly onStep: (description: string) => void
}

export interface ScenarioResult {
  /** What the scenario has measured, such as the number of acknowledged writes. */
  readonly figures: Readonly<Record<string, number>>
  /** Describes each violation. The scenario has passed if there is none. */
  readonly problems: readonly string[]
}

export type ScenarioName =
  | 'rolling'
  | 'new-cluster'
  | 'repair'
  | 'added-members'
  | 'leader-first'
  | 'leader-last'
  | 'queues'
  | 'newest-version'
  | 'replicated-level'
  | 'transactions-release'
  | 'transactions-move'

/** A scenario rejects if a node doesn't start, or the cluster stops acknowledging writes. */
export const SCENARIOS: Readonly<Record<ScenarioName, (options: ScenarioOptions) => Promise<ScenarioResult>>>
