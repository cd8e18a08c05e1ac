// Emits process warnings about what a test could not check or determine, because a passing test has no other output.

const WARNED = new Set<string>()

/** Emits each distinct message once, as a process warning. */
export function warnOnce(doubts: readonly string[]): void {
  for (const doubt of doubts) {
    if (WARNED.has(doubt)) continue
    WARNED.add(doubt)
    process.emitWarning(doubt, 'HeliosRaftWarning')
  }
}
