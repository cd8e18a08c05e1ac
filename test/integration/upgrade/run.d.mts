/** The result of a run. */
export interface UpgradeRun {
  /** Number of acknowledged writes. */
  readonly writes: number
  /** Acknowledged writes that some node did not count. */
  readonly lost: number
  /** Writes that were counted more often than they were acknowledged. */
  readonly doubled: number
  /** Writes that got another write's result. */
  readonly wrongResults: number
  /** Longest time between two acknowledged writes. */
  readonly longestGapMs: number
}

export function upgrade(options: {
  readonly directory: string
  readonly earlier: string
  readonly store?: 'wal' | 'level'
  readonly secondsEach: number
}): Promise<UpgradeRun>

export function repairEarlier(options: { readonly directory: string; readonly earlier: string }): Promise<UpgradeRun>
