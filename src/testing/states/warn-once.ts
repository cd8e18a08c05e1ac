// Emits process warnings about what a test could not check or determine, because a passing test has no other output.

const WARNED = new Set<string>()

/** Precedes each item of a list at the end of a warning. */
export const ITEM = '\n  - '

/**
 * Emits each cause once, as a process warning. A cause is a warning's text, or one item of its list. Lists under the same
 * heading are merged, because a library's object may have dozens of causes.
 */
export function warnOnce(warnings: Iterable<string>): void {
  const texts = new Map<string, string>()
  for (const warning of warnings) {
    const [heading = '', ...items] = warning.split(ITEM)
    for (const cause of items.length > 0 ? items.map((item) => ITEM + item) : ['']) {
      if (WARNED.has(heading + cause)) continue
      WARNED.add(heading + cause)
      texts.set(heading, (texts.get(heading) ?? heading) + cause)
    }
  }
  for (const text of texts.values()) process.emitWarning(text, 'HeliosRaftWarning')
}
