// When a transport reports that a peer's handshakes fail for their credentials.
import { beforeEach, expect, it } from 'vitest'
import { CredentialRefusals, MAX_REFUSED_PEERS } from '../../../src/transports/tcp/security/credential-refusals.js'

const REFUSED = { peer: 'b', address: 'b:1', reason: 'it refused our secret' }

let nowMs: number
let refusals: CredentialRefusals

beforeEach(() => {
  nowMs = 0
  refusals = new CredentialRefusals(() => nowMs)
})

function refuseFor(ms: number, refused = REFUSED): void {
  refusals.record(refused)
  nowMs += ms
  refusals.record(refused)
}

it.each([
  [999, []],
  [1_000, [REFUSED]],
])('refusals that continue for %d ms are reported as %j', (ms, expected) => {
  refuseFor(ms)
  expect(refusals.current).toEqual(expected)
})

it('two refusals half a minute apart are not reported', () => {
  refuseFor(30_000)
  expect(refusals.current).toEqual([])
})

it.each([
  ['the peer authenticates', () => refusals.accepted('b')],
  ['nothing listens at that address', () => refusals.absent('b', 'b:1')],
  ['the peer is not dialled for half a minute', () => void (nowMs += 30_000)],
])('a refusal is no longer reported once %s', (_, change) => {
  refuseFor(1_000)
  change()
  expect(refusals.current).toEqual([])
})

it("a refusal stays reported if nothing listens at another of the peer's addresses", () => {
  refuseFor(1_000)
  refusals.absent('b', 'b:2')
  expect(refusals.current).toEqual([REFUSED])
})

it.each([-1, 0, 1])('with %d peers beyond the limit, no more than the limit are reported', (beyond) => {
  const peers = Array.from({ length: MAX_REFUSED_PEERS + beyond }, (_, at) => `peer-${at}`)
  for (nowMs of [0, 1_000]) for (const peer of peers) refusals.record({ ...REFUSED, peer })
  expect(refusals.current.map(({ peer }) => peer)).toEqual(peers.slice(0, MAX_REFUSED_PEERS))
})
