// Table tests of the configuration that results from each membership change (§6, thesis §4.3, H48).
import * as fc from 'fast-check'
import {
  type Configuration,
  configurationProblem,
  type Member,
  type MembershipChange,
  wantedMembers,
} from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import {
  isSameMembers,
  nextConfiguration,
  votersThatDiffer,
  withNewLearners,
} from '../../../src/core/membership-change.js'
import { OVERFLOW_KEY } from '../../../src/core/tag-values.js'

/**
 * Parses members such as `a b c? d!2`: `?` marks a learner, and `!` precedes the index of the entry that added the
 * member.
 */
function membersOf(text: string): Member[] {
  return text
    .split(' ')
    .filter((word) => word !== '')
    .map((word) => {
      const [name = '', addedAt] = word.split('!')
      const id = name.replace('?', '')
      const session = addedAt === undefined ? {} : { addedAt: Number(addedAt) }
      return { id, address: `${id}:1`, suffrage: name.endsWith('?') ? 'learner' : 'voter', ...session }
    })
}
function textOf(members: readonly Member[]): string {
  const session = ({ addedAt }: Member) => (addedAt === undefined ? '' : `!${addedAt}`)
  return members.map((member) => `${member.id}${member.suffrage === 'voter' ? '' : '?'}${session(member)}`).join(' ')
}
const simple = (text: string): Configuration => ({ members: membersOf(text), votersOutgoing: [] })

function asked(text: string): MembershipChange {
  const [type, ...names] = text.split(' ')
  return { type: type as MembershipChange['type'], members: membersOf(names.join(' ')) }
}

describe('isSameMembers', () => {
  it('isSameMembers compares address, suffrage and metadata, but not key order, storeId or addedAt', () => {
    const [held] = membersOf('a') as [Member]
    const described = { ...held, metadata: { zone: 'x', rack: '1' } }
    const others: Member[] = [
      { ...described, address: 'z:9' },
      { ...described, suffrage: 'learner' },
      { ...described, metadata: { zone: 'y', rack: '1' } },
      { ...described, metadata: { zone: 'x' } },
      { ...described, metadata: { zone: 'x', rack: '1', host: 'h' } },
      { ...described, metadata: { zone: 'x', host: '1' } },
      held,
    ]
    for (const other of others) {
      expect(isSameMembers([described], [other]), JSON.stringify(other)).toBe(false)
      expect(isSameMembers([other], [described]), JSON.stringify(other)).toBe(false)
    }
    const sameInOtherOrder = { ...described, metadata: { rack: '1', zone: 'x' }, storeId: 's', addedAt: 4 }
    expect(isSameMembers([described], [sameInOtherOrder])).toBe(true)
  })
})

describe('withNewLearners', () => {
  it('withNewLearners adds all future voters as learners in one configuration, sorted by id (thesis §4.2.1)', () => {
    const added = withNewLearners(simple('b d'), membersOf('a b c d e?'), 7)
    expect(textOf(added?.members ?? [])).toBe('a?!7 b c?!7 d')
    expect(withNewLearners(simple('b d'), membersOf('b d e?'), 7)).toBeNull()
  })
})

describe('wantedMembers', () => {
  // Parity: E confchange simple_promote_demote; H nextConfiguration table; C assign.*
  it.each([
    ['a b c', 'add d', 'a b c d'],
    ['a b c', 'add d?', 'a b c d?'],
    ['a b c d?', 'add d', 'a b c d'],
    ['a b c d?!7', 'add d', 'a b c d!7'],
    ['b c', 'add a', 'a b c'],
    ['a b c', 'add b', 'a b c'],
    ['a b c d?', 'promote d', 'a b c d'],
    ['a b c', 'promote c', 'a b c'],
    ['a b c', 'demote c', 'a b c?'],
    ['a b c', 'remove c', 'a b'],
    ['a b c', 'remove x', 'a b c'],
    ['a b c?!3 d', 'set c d e', 'c!3 d e'],
  ])('given the members "%s", the change "%s" results in "%s"', (current, change, expected) => {
    const wanted = wantedMembers(simple(current), asked(change))
    expect('members' in wanted ? textOf(wanted.members) : wanted.problem).toBe(expected)
  })

  // Parity: E confchange joint_idempotency; E confchange zero; C raft_add.DuplicateId
  it.each([
    ['a', 'remove a', "'a' is the last voter: add another one first"],
    ['a b?', 'demote a', "'a' is the last voter: add another one first"],
    ['a b', 'remove a b', "'a', 'b' are the last voters: add another one first"],
    ['a b', 'promote x', "'x' is not a member: add it first, or name one of a, b"],
    ['a b', 'demote x', "'x' is not a member: add it first, or name one of a, b"],
    ['a b', 'update x', "'x' is not a member: add it first, or name one of a, b"],
    ['a b', 'add b?', "'b' is already a voter: demote it"],
    ['a b', 'set a? b?', 'there is no voter'],
    ['a b', 'set a a', "member 'a' is listed twice"],
    ['a b', 'set', 'there is no voter'],
  ])(
    'given the members "%s", the membership change "%s" is rejected with the reason: %s',
    (current, change, problem) => {
      expect(wantedMembers(simple(current), asked(change))).toEqual({ problem })
    },
  )

  // Parity: E confchange update; H AddKnownPeer
  it("wantedMembers rejects re-adding a member at another address, and an update keeps the member's other fields", () => {
    const [held] = membersOf('a')
    const current = simple('a b')
    const moved = { type: 'add', members: [{ ...held!, address: 'z:9' }] } as const
    expect(wantedMembers(current, moved)).toEqual({
      problem: "'a' is already a member at a:1: change its address with updateMember, or remove it",
    })
    const known = { members: [{ ...held!, metadata: { zone: 'x' }, storeId: 's', addedAt: 4 }], votersOutgoing: [] }
    const update = { type: 'update', members: [{ ...held!, address: 'z:9' }] } as const
    expect(wantedMembers(known, update)).toEqual({
      members: [{ ...held!, address: 'z:9', metadata: { zone: 'x' }, storeId: 's', addedAt: 4 }],
    })
    const facts = { type: 'update', members: [{ ...held!, address: '', metadata: { zone: 'y' } }] } as const
    expect(wantedMembers(known, facts)).toMatchObject({ members: [{ address: 'a:1', metadata: { zone: 'y' } }] })
  })

  it("replacing a member's metadata keeps the tag that is stored with an empty value", () => {
    const [held] = membersOf('a') as [Member]
    const tagged = { members: [{ ...held, metadata: { zone: 'x', [OVERFLOW_KEY]: '' } }], votersOutgoing: [] }
    const update = { type: 'update', members: [{ ...held, metadata: { rack: '1' } }] } as const
    expect(wantedMembers(tagged, update)).toEqual({
      members: [{ ...held, metadata: { rack: '1', [OVERFLOW_KEY]: '' } }],
    })
  })

  // Parity: E confchange quick: joint equals simple
  it('no sequence of changes yields an invalid configuration or lets a client set addedAt or storeId (H48)', async () => {
    const id = fc.constantFrom('a', 'b', 'c', 'd', 'e')
    const member: fc.Arbitrary<Member> = fc.record({
      id,
      address: fc.constantFrom('x:1', 'y:2'),
      suffrage: fc.constantFrom('voter', 'learner'),
      addedAt: fc.constant(99),
      storeId: fc.constant('forged'),
    })
    const change = fc.record({
      type: fc.constantFrom<MembershipChange['type']>('add', 'update', 'promote', 'demote', 'remove', 'set'),
      members: fc.array(member, { minLength: 1, maxLength: 3 }),
    })
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 20 }), (changes) => {
        let current = simple('a b c')
        let index = 1
        for (const each of changes) {
          const wanted = wantedMembers(current, each)
          if ('problem' in wanted) continue
          index += 1
          const isJoint = votersThatDiffer(current.members, wanted.members) > 1
          const next = nextConfiguration(current, { wanted: wanted.members, index, isJoint })
          expect(configurationProblem(next)).toBeNull()
          for (const { addedAt = 0, storeId } of next.members) {
            expect(addedAt).toBeLessThanOrEqual(index)
            expect(storeId).toBeUndefined()
          }
          current = { members: next.members, votersOutgoing: [] }
        }
      }),
    )
  })
})

describe('intermediate configurations', () => {
  // Parity: E confchange simple_safety
  it.each([
    ['a b c', 'a b c', 0],
    ['a b c', 'a b c d', 1],
    ['a b c', 'a b', 1],
    ['a b c', 'a b c?', 1],
    ['a b c', 'a b d', 2],
    ['a b', 'c d', 4],
  ])('comparing the member lists "%s" and "%s" finds %d added or removed voters', (from, to, count) => {
    expect(votersThatDiffer(membersOf(from), membersOf(to))).toBe(count)
    expect(votersThatDiffer(membersOf(to), membersOf(from))).toBe(count)
  })

  it('a node that is added as a learner before its promotion records the index of the log entry that added it (addedAt)', () => {
    const learners = withNewLearners(simple('a b c'), membersOf('a d e f?'), 9)
    expect(textOf(learners?.members ?? [])).toBe('a b c d?!9 e?!9')
    expect(withNewLearners(simple('a b c d?'), membersOf('a d'), 9)).toBeNull()
  })

  // Parity: E confchange joint_learners_next
  it('a joint configuration keeps the outgoing voters with their addresses (H126)', () => {
    const current = simple('a b c d?!4')
    const joint = nextConfiguration(current, { wanted: membersOf('d e?'), index: 12, isJoint: true })
    expect(textOf(joint.members)).toBe('d!4 e?!12')
    expect(joint.votersOutgoing).toEqual(membersOf('a b c'))
  })
})

describe('member metadata', () => {
  const [member] = membersOf('a') as [Member]
  const current = { members: [{ ...member, metadata: { 'helios.disk': 'yes', zone: 'east' } }], votersOutgoing: [] }

  it.each([
    [{ rack: '' }, { 'helios.disk': 'yes', rack: '' }],
    [{ 'helios.disk': '', zone: 'west' }, { zone: 'west' }],
  ])(
    "updating a member's metadata to %j replaces its old metadata, but keeps the reserved helios.* keys unless they are set to ''",
    (metadata, expected) => {
      const { members: wanted } = wantedMembers(current, { type: 'update', members: [{ ...member, metadata }] }) as {
        members: Member[]
      }
      expect(nextConfiguration(current, { wanted, index: 2, isJoint: false }).members[0]?.metadata).toEqual(expected)
    },
  )

  it('an added member keeps the metadata that it was given', () => {
    const added = { ...member, id: 'b', address: 'b:1', metadata: { zone: 'west' } }
    expect(wantedMembers(current, { type: 'add', members: [added] })).toEqual({ members: [...current.members, added] })
  })
})
