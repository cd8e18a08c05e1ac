// Which peer messages reach the core: no votes or acknowledgements from a store that isn't the member's, and nothing
// from another cluster.
import type { Message } from 'helios-raft/core'
import { describe, expect, test } from 'vitest'
import type { Identity } from '../../../../src/node/identity/identity.js'
import { PeerTable } from '../../../../src/node/identity/peer-table.js'
import { Inbound } from '../../../../src/node/peers/inbound.js'
import { FakeRuntime } from '../../../support/fake-runtime.js'

const heartbeat = { type: 'heartbeat', term: 1 } as Message

function createInbound(identity: Partial<Identity>, leaderNonce = '') {
  const pushed: string[] = []
  const adopted: unknown[] = []
  const told = { isUnattached: false, isFromOtherCluster: () => false, hasOtherStore: () => false }
  const runtime = new FakeRuntime()
  runtime.push = (item) => void pushed.push(item.type === 'receive' ? item.message.type : item.type)
  const nobody = {
    heard: () => undefined,
    onPeerStatus: () => undefined,
    onDisconnected: () => undefined,
    onMessage: () => undefined,
  }
  const { local } = new Inbound(runtime, {
    addresses: nobody,
    bootstrap: nobody,
    traced: null,
    identity: { ...told, cloneGuard: nobody, ...identity } as Identity,
    handshakes: { accept: () => 'b', onRefused: () => {} },
    guard: { onPeerUp: () => {} },
    table: new PeerTable(runtime.clock),
    adoption: { nonceOf: () => leaderNonce },
    log: { writeIdentity: (each) => void adopted.push(each) },
  })
  return { local, pushed, adopted }
}

describe('Inbound.receive', () => {
  test("a node drops votes and acknowledgements from a peer whose store id differs from the one in the membership, but still handles the peer's requests", () => {
    const { local, pushed } = createInbound({ hasOtherStore: (peer) => peer === 'b' })
    const answers = [
      'preVoteResponse',
      'requestVoteResponse',
      'appendEntriesResponse',
      'heartbeatResponse',
      'installSnapshotResponse',
    ]
    const others = [
      'preVote',
      'requestVote',
      'appendEntries',
      'heartbeat',
      'installSnapshot',
      'timeoutNow',
      'proposeRequest',
    ]
    for (const type of [...answers, ...others]) local.receive('b', { type, term: 1 } as Message)
    expect(pushed).toEqual(others)
    for (const type of answers) local.receive('c', { type, term: 1 } as Message)
    expect(pushed).toEqual([...others, ...answers])
  })

  test('Inbound drops all messages from a peer of another cluster', () => {
    const { local, pushed } = createInbound({ isFromOtherCluster: () => true })
    local.receive('b', heartbeat)
    expect(pushed).toEqual([])
  })

  test("a joining node adopts the leader's cluster id before handling the leader's messages, and drops those messages while the id is unknown", () => {
    const mute = createInbound({ isUnattached: true })
    mute.local.receive('b', heartbeat)
    expect([mute.pushed, mute.adopted]).toEqual([[], []])
    const identity = { clusterId: 'blue' } as ReturnType<Identity['bootstrapped']>
    const { local, pushed, adopted } = createInbound({ isUnattached: true, adopt: () => identity }, 'first')
    local.receive('b', { type: 'requestVote', term: 1 } as Message)
    expect(adopted).toEqual([])
    local.receive('b', heartbeat)
    expect([pushed, adopted]).toEqual([['requestVote', 'heartbeat'], [identity]])
  })
})
