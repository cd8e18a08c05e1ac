// Members with conflicting settings get one warning.
import type { Member } from 'helios-raft'
import { expect, it } from 'vitest'
import { memberMismatchWarner } from '../../src/server/member-mismatch.js'

const member = (id: string, metadata: Record<string, string>): Member => ({
  id,
  address: `${id}:1`,
  suffrage: 'voter',
  metadata,
})

function observed(followerWrites: 'forward' | 'moved') {
  const lines: string[] = []
  const observe = memberMismatchWarner({ logger: { warn: (_, message) => void lines.push(message) }, followerWrites })
  return { lines, see: (...members: readonly Member[]) => observe({ members, votersOutgoing: [] }) }
}

// Atlas KV promise: mixed passwords
it('one warning is logged when some members require a client password and another member does not', () => {
  const { lines, see } = observed('forward')
  const a = member('a', { login: 'password' })
  const b = member('b', { login: 'none' })
  const old = member('c', {})
  see(a, old)
  see(b, old)
  expect(lines).toEqual([])
  see(a, b, old)
  see(a, b, old, member('d', { login: 'password' }))
  expect(lines).toEqual([expect.stringMatching(/^Clients need no password at b, and one at a: .* --requirepass-file$/)])
})

it('a warning about members that advertise the same client address is logged only when followers redirect writes (--follower-writes=moved)', () => {
  const all = ['a', 'b'].map((id) => member(id, { resp: 'proxy:6379' }))
  const forwarding = observed('forward')
  forwarding.see(...all)
  expect(forwarding.lines).toEqual([])
  const { lines, see } = observed('moved')
  see(member('a', { resp: 'h:1' }), member('b', { resp: 'h:2' }), member('c', {}), member('d', {}))
  expect(lines).toEqual([])
  see(...all)
  expect(lines).toEqual([expect.stringMatching(/^a, b announce the same client address, proxy:6379, .* --announce/)])
})
