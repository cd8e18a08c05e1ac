// Emits process warnings about what a test could not check or determine, because a passing test has no other output.

const WARNED = new Set<string>()

/**
 * Emits one process warning for each cause.
 * @param cause - what the warnings have in common with their repetitions. By default it is a warning's first line, so
 *   details that vary between runs go on a second line
 */
export function warnOnce(warnings: Iterable<string>, cause?: string): void {
  for (const warning of warnings) {
    const key = cause ?? warning.replace(/\n.*/s, '')
    if (WARNED.has(key)) continue
    WARNED.add(key)
    process.emitWarning(warning, 'HeliosRaftWarning')
  }
}
