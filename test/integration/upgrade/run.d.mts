/** What became of a run. */
export interface UpgradeRun {
  /** Acknowledged. */
  readonly writes: number
  /** Of them, those that some node doesn't count. */
  readonly lost: number
  /** Counted more often than acknowledged. */
  readonly doubled: number
  /** Writes whose result was not their own. */
  readonly wrongResults: number
  /** Longest time between two acknowledged writes. */
  readonly longestGapMs: number
}

export function upgrade(options: {
  readonly directory: string
  readonly earlier: string
  readonly secondsEach: number
}): Promise<UpgradeRun>

export function repairEarlier(options: { readonly directory: string; readonly earlier: string }): Promise<UpgradeRun>
