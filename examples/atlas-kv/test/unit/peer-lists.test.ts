// Tests when a node that has no bootstrap list accepts a list that its peers send.
import { decodeMessage, encodeMessage } from 'helios-raft'
import { expect, it } from 'vitest'
import type { Peer } from '../../src/config/values.js'
import { agreedPeers, listIn, listMessage } from '../../src/server/peer-lists.js'

const listOf = (ids: string): readonly Peer[] => [...ids].map((id) => ({ id, address: `${id}:7000` }))
const agreed = (lists: Record<string, string>) =>
  agreedPeers('a', new Map(Object.entries(lists).map(([id, ids]) => [id, listOf(ids)])))

it('a node accepts a bootstrap list that all other listed nodes have sent, whatever the order of its members', () => {
  expect(agreed({ x: 'axy', c: 'cab', b: 'bac' })).toEqual(listOf('bc'))
})

it.each<[string, Record<string, string>]>([
  ['one node has sent none', { b: 'bac' }],
  ['one node lists fewer', { b: 'bac', c: 'cb' }],
  ['one node lists more', { b: 'bac', c: 'cabd' }],
  ['the list leaves it out', { b: 'bc', c: 'cb' }],
  ['the list names no other node', { b: 'a' }],
])('a node accepts no bootstrap list from its peers if %s', (_, lists) => {
  expect(agreed(lists)).toBeNull()
})

it("a peer's wildcard address in a bootstrap list is replaced by the address that another peer lists for it", () => {
  const lists = new Map([['b', [{ id: 'b', address: '0.0.0.0:7000' }, ...listOf('ac')]]])
  expect(agreedPeers('a', new Map([...lists, ['c', listOf('cab')]]))).toEqual(listOf('bc'))
  expect(agreedPeers('a', new Map([['b', [{ id: 'b', address: 'nowhere' }, ...listOf('a')]]]))).toBeNull()
})

it('a bootstrap list survives message encoding, and a real request to add members is not mistaken for a list', () => {
  const message = listMessage(listOf('abc'))
  expect(listIn(decodeMessage(encodeMessage(message)))).toEqual(listOf('abc'))
  expect(listIn({ ...message, boot: 1 } as typeof message)).toBeNull()
})
