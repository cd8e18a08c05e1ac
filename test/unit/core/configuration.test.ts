// Validation of configurations. An invalid one is rejected with a readable message before anything is written.
import { bootstrapConfiguration, type Configuration, configurationProblem, type Member } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { findMember, isNodeId, peersOf } from '../../../src/core/configuration.js'

const member = (id: string, more: Partial<Member> = {}): Member => ({
  id,
  address: `${id}:1`,
  suffrage: 'voter',
  ...more,
})
const of = (members: readonly Member[], votersOutgoing: readonly Member[] = []): Configuration => ({
  members,
  votersOutgoing,
})
const many = (count: number) => Array.from({ length: count }, (_, at) => member(`n${at}`))

describe('configurationProblem', () => {
  it.each<[string, Configuration]>([
    ['there are 65 members: at most 64 are allowed', of(many(65))],
    ["'a b' is not a node id (1 to 64 of A-Z a-z 0-9 . _ -)", of([member('a b')])],
    ["member 'a' is listed twice", of([member('a'), member('b'), member('a')])],
    ['there is no voter', of([member('a', { suffrage: 'learner' })])],
    ['there is no voter', of([])],
    ['an outgoing voter is listed twice', of([member('a')], [member('b'), member('b')])],
    ["'b c' is not a node id (1 to 64 of A-Z a-z 0-9 . _ -)", of([member('a')], [member('b c')])],
    [
      "the metadata of 'b' has 1025 characters: at most 1024 are allowed",
      of([member('a')], [member('b', { metadata: { zone: 'x'.repeat(1_021) } })]),
    ],
    ["the address of 'a' has 256 characters: at most 255 are allowed", of([member('a', { address: 'x'.repeat(256) })])],
    [
      "the metadata of 'a' has 1025 characters: at most 1024 are allowed",
      of([member('a', { metadata: { zone: 'x'.repeat(1_000), rack: 'y'.repeat(17) } })]),
    ],
  ])('validating an invalid cluster configuration reports the problem "%s"', (problem, configuration) => {
    expect(configurationProblem(configuration)).toBe(problem)
  })

  it('configurationProblem accepts a configuration that is exactly at each limit', () => {
    const longest = { address: 'x'.repeat(255), metadata: { zone: 'x'.repeat(1_000), rack: 'y'.repeat(16) } }
    expect(configurationProblem(of(many(64), many(64)))).toBeNull()
    expect(configurationProblem(of([member('a', longest), member('b', { suffrage: 'learner' })]))).toBeNull()
  })
})

describe('isNodeId', () => {
  it('isNodeId accepts only 1 to 64 letters, digits, dots, underscores and hyphens', () => {
    for (const id of ['a', 'Node-1.eu_west', 'x'.repeat(64)]) expect(isNodeId(id), id).toBe(true)
    for (const id of ['', 'x'.repeat(65), 'a/b', ' a', 'a ', 'ä', 7, undefined]) {
      expect(isNodeId(id), `${id}`).toBe(false)
    }
  })
})

describe('bootstrapConfiguration', () => {
  it('the initial configuration of a new cluster lists its members sorted by id, and makes them voters by default', () => {
    const list = ['c', 'a', 'b'].map((id) => ({ id, address: id, ...(id === 'b' && { suffrage: 'learner' as const }) }))
    const { members, votersOutgoing } = bootstrapConfiguration(list)
    expect(members.map(({ id, suffrage }) => `${id} ${suffrage}`)).toEqual(['a voter', 'b learner', 'c voter'])
    expect(votersOutgoing).toEqual([])
    expect(bootstrapConfiguration(list.toReversed())).toEqual({ members, votersOutgoing })
  })
})

describe('a joint configuration (§6)', () => {
  const joint = of([member('a'), member('b'), member('c', { address: 'new:1' })], [member('c'), member('d')])

  it('peersOf includes the outgoing voters of a joint configuration, without duplicates', () => {
    expect(peersOf(joint, 'a')).toEqual(['b', 'c', 'd'])
  })

  it("findMember finds outgoing voters, and prefers a member's new entry over its outgoing one", () => {
    expect(findMember(joint, 'd')?.id).toBe('d')
    expect(findMember(joint, 'c')?.address).toBe('new:1')
    expect(findMember(joint, 'x')).toBeNull()
    expect(findMember(null, 'a')).toBeNull()
  })
})
