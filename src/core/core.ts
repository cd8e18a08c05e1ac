// The context passed to every file of the core: the state, the rules, and the Output of the current event.
import type { Output } from './output.js'
import { findMember } from './configuration.js'
import { isVoter, quorumOf } from './quorum.js'
import type { Rules } from './rules.js'
import type { CoreOptions, CoreState, CoreView } from './state.js'
import type { Configuration } from './types.js'

export interface Core {
  /** Replaced as a whole, by `reconfigure` only. */
  options: CoreOptions
  readonly rules: Rules
  readonly state: CoreState
  output: Output
}

/** The configuration in force: the last one in the log, committed or not (§6). */
export function currentConfiguration(state: CoreView): Configuration | null {
  return state.log.configurations.at(-1)?.configuration ?? null
}

/**
 * Whether this node may campaign: as a voter of the configuration in force or, while that is uncommitted, of the one before. A voter that
 * the new configuration leaves out may hold the only log that can win, and then nobody else could commit that configuration (H17, H44). No
 * node campaigns while a snapshot replaces its log, nor while a log write takes too long: its own vote would be queued after that write.
 */
export function isPromotable(core: Core): boolean {
  const { state, options } = core
  const latest = state.log.configurations.at(-1)
  if (state.installing !== null || state.storageStall.since !== null || latest === undefined) return false
  if (isVoter(state.quorum, options.id)) return hasOwnStore(core, latest.configuration)
  const previous = state.log.configurations.at(-2)
  if (previous === undefined || latest.index <= state.commitIndex) return false
  return isVoter(quorumOf(previous.configuration), options.id) && hasOwnStore(core, previous.configuration)
}

/**
 * Whether the configuration refers to this node, and not an earlier one with the same id. A node that was added again after its disk was
 * wiped receives the whole log, with older configurations in which its id is a voter, or even the only one: that voter had another store
 * (H19).
 */
function hasOwnStore({ options, rules }: Core, configuration: Configuration): boolean {
  const [expected, own] = [findMember(configuration, options.id)?.storeId, options.storeId]
  return expected === undefined || own === undefined || rules.isOwnStore(expected, own)
}
