// Invariants for the state machine version in effect.
import { stateVersionOf } from '../../core/state-version.js'
import type { CoreState } from '../../core/state.js'
import type { HeldConfiguration } from './configurations.js'
import type { BrokenInvariant } from './invariants.js'
import { nodeId, nodeNumber } from './model.js'
import type { ReportedVersions } from './versions.js'

/**
 * Checks that a leader raises the state machine version only after every member has reported support for it. A report
 * counts only if the member hasn't restarted since, as far as the leader knows.
 */
export function checkRaised(
  before: CoreState,
  { role, log }: CoreState,
  reported: ReportedVersions,
  own: { readonly node: number; readonly version: number },
): BrokenInvariant | null {
  if (role !== 'leader') return null
  for (const [at, { index, configuration }] of log.configurations.entries()) {
    const version = stateVersionOf(configuration)
    if (index <= before.log.lastIndex || version <= stateVersionOf(log.configurations[at - 1]?.configuration ?? null)) {
      continue
    }
    const canApply = (node: number): boolean =>
      (node === own.node ? own.version : (reported.get(node)?.version ?? 0)) >= version
    const unable = configuration.members.map(({ id }) => nodeNumber(id)).find((node) => !canApply(node))
    if (unable === undefined) continue
    const detail = `${nodeId(own.node)} raises the version to ${version}, and ${nodeId(unable)} has not said that it can apply it`
    return { invariant: 'all members can apply the next version', detail }
  }
  return null
}

/** Checks that the version never decreases from one committed configuration to the next. */
export function checkRising({ log, commitIndex }: CoreState): BrokenInvariant | null {
  let last = 0
  for (const { index, configuration } of log.configurations) {
    const version = stateVersionOf(configuration)
    if (index <= commitIndex && version < last) {
      return { invariant: 'the version never falls', detail: `entry ${index} commits version ${version} after ${last}` }
    }
    last = version
  }
  return null
}

/** Returns the first index at which two nodes committed configurations with different versions; 0 if there is none. */
export function versionMismatch(one: CoreState, other: CoreState): number {
  const committed = Math.min(one.commitIndex, other.commitIndex)
  const differs = ({ index, configuration }: HeldConfiguration): boolean => {
    const same = other.log.configurations.find((each) => each.index === index)
    return same !== undefined && stateVersionOf(same.configuration) !== stateVersionOf(configuration)
  }
  return one.log.configurations.find((held) => held.index <= committed && differs(held))?.index ?? 0
}
