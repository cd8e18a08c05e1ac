// The default comparison of records that refer to each other.
import * as fc from 'fast-check'
import { createStateMachine, diagnose } from 'helios-raft'
import { expect, it } from 'vitest'
import { graphKeyOf, StateHashes } from '../../../../src/node/digests/state-hashes.js'
import { hashOfText, MAX_COST } from '../../../../src/node/digests/structural-hash.js'
import { ComparedCluster, IDS } from '../../../support/compared-cluster.js'
import { createPeople } from '../../../support/cyclic-state.js'

const KEY = hashOfText('data') >>> 0

function hashesOf(data: unknown, otherFields = {}) {
  const given = createStateMachine({ initialState: { data: null as unknown, ...otherFields }, apply() {} })
  given.state.data = typeof data === 'function' ? data(given.state) : data
  return new StateHashes({ given, diskStates: new Map() }, () => {}).compute(500)
}

/** For each person, the positions of some friends. The first two are friends of each other. */
const friendships = fc
  .array(fc.array(fc.nat(), { maxLength: 3 }), { minLength: 2, maxLength: 20 })
  .map((lists) => lists.map((list, at) => [at === 0 ? 1 : 0, ...list.map((each) => each % lists.length)]))

function peopleOf(lists: number[][], isReversed = false) {
  const inOrder = <Item>(items: Item[]) => (isReversed ? items.toReversed() : items)
  const people: any[] = lists.map(() => ({}))
  for (const [id, list] of lists.entries()) {
    const friends = list.map((at) => people[at])
    const since = new Map(inOrder(friends).map((friend) => [friend, new Date(id)]))
    const fields = { id, friends, circle: new Set(inOrder(friends)), since, photo: Uint8Array.of(id) }
    Object.assign(people[id], Object.fromEntries(inOrder(Object.entries(fields))))
  }
  return new Map(inOrder([...people.entries()]))
}

it('records that form cycles have the same hash in any order of keys, and none under the key of 0.2', async () => {
  const property = fc.property(friendships, (lists) => {
    const hashes = hashesOf(peopleOf(lists))
    expect([hashes.has(graphKeyOf(KEY)), hashes.has(KEY)]).toEqual([true, false])
    expect(hashesOf(peopleOf(lists, true))).toEqual(hashes)
  })
  await fc.assert(property, { numRuns: 100, seed: 1 })
})

it('the hash of sample records that form cycles stays the same between releases', () => {
  expect([graphKeyOf(KEY), hashesOf(peopleOf([[1, 2], [0], [0]])).get(graphKeyOf(KEY))]).toMatchInlineSnapshot(`
    [
      482088666,
      2641133477,
    ]
  `)
})

it.each<[string, (person: any, people: Map<unknown, unknown>) => unknown]>([
  ['a value', (person) => (person.id += 0.5)],
  ['a byte', (person) => (person.photo[0] += 1)],
  ['a date', (person) => person.since.values().next().value.setTime(-1)],
  ['a reference', (person) => (person.friends[0] = person)],
  ['a Set', (person) => person.circle.add('x')],
  ['a key', (person, people) => people.set('x', person).delete(person.id)],
])('changing %s in records that form cycles changes their hash', async (_, change) => {
  const property = fc.property(friendships, fc.nat(), (lists, at) => {
    const people = peopleOf(lists)
    const before = hashesOf(people).get(graphKeyOf(KEY))
    change(people.get(at % lists.length), people)
    expect([before, undefined]).not.toContain(hashesOf(people).get(graphKeyOf(KEY)))
  })
  await fc.assert(property, { numRuns: 30, seed: 1 })
})

it('beside cycles, a shared constant hashes like copies of it, and a reference to the state is not followed', () => {
  const create = (settings: () => object) => (state: object) => [peopleOf([[1], [0]]), settings(), settings(), state]
  const constant = { tags: ['a'] }
  const shared = hashesOf(create(() => constant))
  const copied = hashesOf(
    create(() => structuredClone(constant)),
    { added: 1 },
  )
  expect(copied.get(graphKeyOf(KEY))).toBe(shared.get(graphKeyOf(KEY)) ?? 'no hash')
})

it.each([0.3, 0.4])('a field with cycles that costs %f of the limit is hashed whole only within a third', (share) => {
  const hashes = hashesOf([peopleOf([[1], [0]]), 'x'.repeat(8 * share * MAX_COST)])
  expect([hashes.has(graphKeyOf(KEY)), hashes.has(KEY)]).toEqual([share < 1 / 3, false])
})

it('deploying another order of keys in records that form cycles raises no alarm, and needs no window', async () => {
  const cluster = await new ComparedCluster('alone').start(() => ({ main: createPeople() }))
  const windows: unknown[] = []
  cluster.rewrite = (message) => {
    if (message.type === 'digestRequest' && message.pathWindow) windows.push(message.pathWindow)
    return message
  }
  for (const id of IDS) {
    await cluster.propose(id)
    await cluster.compare()
    await cluster.restart(id, { main: createPeople({ isSorted: true }) })
    await cluster.lead('a')
  }
  await cluster.compare()
  expect([cluster.lines, cluster.alarms, diagnose(cluster.statuses), windows]).toEqual([[], [], [], []])
})

it('a release that changes a value in records that form cycles fails its replay check', async () => {
  const cluster = await new ComparedCluster('alone').start(() => ({ main: createPeople() }))
  await cluster.propose('team')
  await cluster.compare()
  await expect(cluster.restart('c', { main: createPeople({ age: 1 }) })).rejects.toThrow(/replay.*'teams'/is)
})
