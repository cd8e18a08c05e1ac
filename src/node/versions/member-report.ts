// Builds the message in which a member reports what its program supports. A new capability is a new field of it.
import type { SupportReport } from '../../core/messages.js'
import type { Lists } from '../options/member-tags.js'

/** @param version - the newest version that the member accepts */
export function memberReport(term: number, version: number, lists: Lists): SupportReport {
  return { type: 'supportReport', term, version, ...lists }
}
