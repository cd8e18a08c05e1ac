// Reports what a test could not check or determine where the user will see it: a passing test has no other output.

const TOLD = new Set<string>()

/** Reports each sentence once, where the user will see it. */
export function tell(doubts: readonly string[]): void {
  for (const doubt of doubts) {
    if (TOLD.has(doubt)) continue
    TOLD.add(doubt)
    process.emitWarning(doubt, 'HeliosRaftWarning')
  }
}
