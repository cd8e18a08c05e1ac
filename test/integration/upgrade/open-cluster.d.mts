export function upgradeOpenCluster(options: {
  readonly directory: string
  readonly earlier: string
  readonly isLeaderFirst: boolean
  readonly secondsEach: number
}): Promise<{
  /** Acknowledged. */
  readonly writes: number
  /** Of them, the most that some process lacks. */
  readonly lost: number
  readonly refusals: readonly string[]
  readonly longestPauseMs: number
  /** Entries that changed the configuration. */
  readonly configurations: number
  /** The members after each step. */
  readonly steps: readonly {
    readonly step: string
    readonly voters: readonly string[]
    readonly others: readonly string[]
  }[]
}>
