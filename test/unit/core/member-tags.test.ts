// The leader records tags in its members' metadata, within the limits of a configuration.
import { describe, expect, it } from 'vitest'
import { MAX_METADATA_LENGTH } from '../../../src/core/configuration.js'
import type { Core } from '../../../src/core/core.js'
import { withMemberTags } from '../../../src/core/member-tags.js'
import type { Member } from '../../../src/core/types.js'

function tagged(metadata: Member['metadata'], value: string, entryBytes?: number): Member['metadata'] {
  const core = { options: { memberTags: [{ id: 'a', key: 'k', value }], entryBytes } } as unknown as Core
  const members = [{ id: 'a', address: 'a', suffrage: 'voter', metadata }] as const
  return withMemberTags(core, { members, votersOutgoing: [] }).members[0]?.metadata
}

describe('withMemberTags', () => {
  it("setting or removing a member's tag keeps its other metadata, and leaves no empty metadata", () => {
    expect(tagged({ zone: 'x' }, 'v')).toEqual({ zone: 'x', k: 'v' })
    expect(tagged({ zone: 'x', k: 'v' }, '')).toEqual({ zone: 'x' })
    expect(tagged({ k: 'v' }, '')).toBeUndefined()
  })

  it('a tag is skipped if the metadata or the configuration entry would exceed its limit', () => {
    expect(tagged(undefined, 'v'.repeat(MAX_METADATA_LENGTH - 1))).toBeDefined()
    expect(tagged(undefined, 'v'.repeat(MAX_METADATA_LENGTH))).toBeUndefined()
    expect(tagged(undefined, 'v'.repeat(200), 300)).toBeUndefined()
  })
})
