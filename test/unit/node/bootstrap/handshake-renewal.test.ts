// Tests a leader that offered to create a cluster but then joined an existing one: it repeats the handshake with each
// peer that received the outdated offer.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, it, vi } from 'vitest'
import { HandshakeRenewal } from '../../../../src/node/bootstrap/handshake-renewal.js'

function leaderWith(offerWithdrawnAt: number | null) {
  const helloAt: Record<string, number> = { early: 5, late: 20 }
  const members = Object.keys(helloAt).map((id) => ({ id, address: `${id}:1`, suffrage: 'voter' }))
  const whoIsAt = vi.fn(async (_: string) => 'early')
  const runtime = { configuration: { members, votersOutgoing: [] }, options: { transport: { whoIsAt } } }
  const identity = { offerWithdrawnAt, heardOf: (id: string) => ({ at: helloAt[id] }) }
  const renewal = new HandshakeRenewal(runtime as never, identity as never)
  const send = (type: string) => renewal.onSend(members.map(({ id }) => ({ to: id, message: { type } })) as never)
  return { helloAt, whoIsAt, send }
}

it('a leader that withdrew its offer to create a cluster retries the handshake with a peer that received the offer, one attempt at a time, until it succeeds', async () => {
  const { helloAt, whoIsAt, send } = leaderWith(10)
  whoIsAt.mockRejectedValueOnce(new Error('nobody answers'))
  send('heartbeat')
  send('heartbeat')
  await nextTurn()
  expect(whoIsAt.mock.calls).toEqual([['early:1']])
  send('heartbeat')
  helloAt['early'] = 30
  await nextTurn()
  send('heartbeat')
  await nextTurn()
  expect(whoIsAt).toHaveBeenCalledTimes(2)
})

it('neither a follower nor a leader that never withdrew an offer to create a cluster repeats a handshake', async () => {
  const follower = leaderWith(10)
  const leader = leaderWith(null)
  follower.send('heartbeatResponse')
  leader.send('heartbeat')
  await nextTurn()
  expect([follower.whoIsAt.mock.calls, leader.whoIsAt.mock.calls]).toEqual([[], []])
})
