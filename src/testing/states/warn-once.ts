// Emits process warnings about what a test could not check or determine, because a passing test has no other output.

const WARNED = new Set<string>()

/** Emits each distinct message once, as a process warning. */
export function warnOnce(warnings: Iterable<string>): void {
  for (const warning of warnings) {
    if (WARNED.has(warning)) continue
    WARNED.add(warning)
    process.emitWarning(warning, 'HeliosRaftWarning')
  }
}
