// Turns the lists that a member reports about its program into tags.
import { findMember } from '../../core/configuration.js'
import { withMemberTag } from '../../core/member-tags.js'
import { OVERFLOW_KEY, OVERFLOWED, tagValue } from '../../core/tag-values.js'
import type { Configuration, MemberTag, NodeId } from '../../core/types.js'
import { LIST_TAGS, type Lists } from './member-tags.js'

/**
 * Returns the tags that must change for the configuration to record a member's lists. If there is no space for the list
 * of its states without commands, the overflow tag says that it has some.
 */
export function changedListTags(
  configuration: Configuration,
  { id, withoutCommands = '', parts = '' }: Partial<Lists> & { readonly id: NodeId },
  entryBytes: number | undefined,
): readonly MemberTag[] {
  const listed = { id, key: LIST_TAGS.withoutCommands, value: withoutCommands }
  const fits = withMemberTag(configuration, listed, entryBytes) !== null
  const tags = [
    fits ? listed : { ...listed, value: '' },
    { id, key: OVERFLOW_KEY, value: fits ? '' : OVERFLOWED },
    { id, key: LIST_TAGS.parts, value: parts },
  ]
  const member = findMember(configuration, id)
  return tags.filter(({ key, value }) => value !== tagValue(member, key))
}
