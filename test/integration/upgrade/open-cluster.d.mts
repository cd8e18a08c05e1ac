export function upgradeOpenCluster(options: {
  readonly directory: string
  readonly earlier: string
  readonly isLeaderFirst: boolean
  readonly secondsEach: number
}): Promise<{
  /** Number of acknowledged writes. */
  readonly writes: number
  /** Largest number of acknowledged writes that any process is missing. */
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
