// The library's read consistency levels, by the names that flags, commands and queries use.
import type { ReadConsistency } from 'helios-raft'

export const READ_CONSISTENCIES: readonly ReadConsistency[] = ['linearizable', 'lease', 'local']

/** The valid levels, for error messages. */
export const READ_CONSISTENCY_NAMES = 'linearizable, lease or local'

export function isReadConsistency(text: string): text is ReadConsistency {
  return (READ_CONSISTENCIES as readonly string[]).includes(text)
}
