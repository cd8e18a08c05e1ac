// The check of a finite duration, for the options of the stores, the layers and the test tools. A node has no such option.
import { refuse, show } from './option-checks.js'

/** Validates a simulated time or a duration, in ms. @throws RaftError RAFT_INVALID_OPTION */
export function checkMs(name: string, value: unknown): number {
  if (typeof value === 'number' && value >= 0 && Number.isFinite(value)) return value
  return refuse(`${name} is ${show(value)}: use a non-negative number of ms`)
}
