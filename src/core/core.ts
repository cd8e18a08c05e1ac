// The context passed to every function of the core: the state, the rules, and the Output of the current event.
import type { Output } from './output.js'
import { findMember } from './configuration.js'
import { isVoter, quorumOf } from './quorum.js'
import type { Rules } from './rules.js'
import type { CoreOptions, CoreState, CoreView } from './state.js'
import type { Configuration } from './types.js'

export interface Core {
  /** Current options. Only `reconfigure` changes them, by replacing the whole object. */
  options: CoreOptions
  readonly rules: Rules
  readonly state: CoreState
  output: Output
}

/** Returns the current configuration: the latest one in the log, committed or not (§6). */
export function currentConfiguration(state: CoreView): Configuration | null {
  return state.log.configurations.at(-1)?.configuration ?? null
}

/**
 * Returns whether this node may campaign. It must be a voter in the current configuration or, while that is
 * uncommitted, in the previous one: a removed voter may have the only log that can win, and then no other node could
 * commit that configuration (H17, H44). A node never campaigns while it installs a snapshot, or while a log write is
 * stalled, because its own vote would be queued after that write.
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
 * Returns whether the configuration refers to this node rather than an earlier node with the same id, by comparing
 * store ids (H19). This matters because a node that is added again after a disk wipe receives the whole log, including
 * old configurations that list its id as a voter, or even as the only voter.
 */
function hasOwnStore({ options, rules }: Core, configuration: Configuration): boolean {
  const expected = findMember(configuration, options.id)?.storeId
  const own = options.storeId
  return expected === undefined || own === undefined || rules.isOwnStore(expected, own)
}
