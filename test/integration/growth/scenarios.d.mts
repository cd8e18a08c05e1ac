interface Outcome {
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
  /** The final state of each process. */
  readonly summaries: readonly { readonly bonus?: number }[]
}

export function serviceLife(options: { readonly directory: string }): Promise<Outcome>

export function recipe(options: { readonly directory: string; readonly filled: number }): Promise<Outcome>
