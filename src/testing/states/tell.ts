// Emits process warnings about what a test could not check or determine, because a passing test has no other output.

const TOLD = new Set<string>()

/** Emits each distinct message once, as a process warning. */
export function tell(doubts: readonly string[]): void {
  for (const doubt of doubts) {
    if (TOLD.has(doubt)) continue
    TOLD.add(doubt)
    process.emitWarning(doubt, 'HeliosRaftWarning')
  }
}
