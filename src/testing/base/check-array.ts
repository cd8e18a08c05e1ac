// Validates the lists among the options of the test tools.
import { refuse, show } from '../../base/option-checks.js'

/** Returns `value` if it is an array. @throws RaftError RAFT_INVALID_OPTION */
export function checkArray(name: string, value: unknown, use: string): readonly unknown[] {
  return Array.isArray(value) ? (value as readonly unknown[]) : refuse(`${name} is ${show(value)}: use ${use}`)
}
