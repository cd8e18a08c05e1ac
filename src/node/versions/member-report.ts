// Builds the message in which a member reports what its program supports. A new capability is a new field of it.
import type { SupportReport } from '../../core/messages.js'
import type { Lists } from '../options/member-tags.js'
import type { NodeRuntime } from '../runtime/runtime.js'

interface Program {
  readonly wantedVersion: number
  /** Only for a new cluster: reported in place of `wantedVersion` if `maxVersion` allows it. */
  readonly initialVersion?: number
  readonly lists: Lists
}

export function memberReport({ settings }: NodeRuntime, term: number, program: Program): SupportReport {
  const { wantedVersion, initialVersion = wantedVersion, lists } = program
  const version = initialVersion <= settings.maxVersion ? initialVersion : Math.min(wantedVersion, settings.maxVersion)
  return { type: 'supportReport', term, version, ...lists }
}
