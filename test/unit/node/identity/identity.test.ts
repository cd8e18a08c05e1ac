import type { MemberSpec, StoreIdentity } from 'helios-raft'
import type { Configuration } from 'helios-raft/core'
import { describe, expect, test } from 'vitest'
import { decodeHello, encodeHello, type Hello } from '../../../../src/codec/hello.js'
import { bootstrapConfiguration } from '../../../../src/core/configuration.js'
import { Identity } from '../../../../src/node/identity/identity.js'
import { PeerTable } from '../../../../src/node/identity/peer-table.js'

import {
  identityOn,
  list,
  digestOf,
  runtimeOf,
  voters,
  waitingIdentity,
  bootstrappingIdentity,
  memberIdentity,
} from './store-identities.js'
import type { TestClock } from '../../../support/test-cluster.js'

const hello: Hello = {
  minVersion: 1,
  maxVersion: 12,
  clusterId: 'blue',
  nonce: '',
  nodeId: 'b',
  storeId: 'store-b',
  bootCount: 1,
  bootstrapDigest: digestOf('a', 'b'),
  maxMessageBytes: 8 * 1024 * 1024,
}
/** The hello of `b` as a member of the cluster with the nonce 'first'. */
const member: Hello = { ...hello, nonce: 'first', bootstrapDigest: '' }

function identityOf(
  identity: StoreIdentity,
  {
    inForce = null,
    ...changes
  }: { inForce?: Configuration | null; bootstrap?: readonly MemberSpec[] | undefined } = {},
) {
  const runtime = runtimeOf(changes)
  runtime.configuration = inForce
  return identityOn(runtime, identity)
}
const hears = (own: Identity, said: Hello) => own.accept(encodeHello(said))
const refusal = (own: Identity, said: Hello) => {
  try {
    hears(own, said)
  } catch (error) {
    return error as { code: string; message: string }
  }
  return null
}

describe('Identity.accept (H47, H49)', () => {
  const own = identityOf(waitingIdentity)

  // Hazard: H122
  test("the handshake check accepts any node of the same cluster, whether or not it is a member, and returns that node's id", () => {
    expect(hears(own, hello)).toBe('b')
    expect(hears(own, { ...hello, nodeId: 'stranger' })).toBe('stranger')
    expect(hears(own, { ...hello, clusterId: '', bootstrapDigest: '' })).toBe('b')
    expect(hears(own, { ...hello, maxVersion: 13 })).toBe('b')
    expect(hears(own, { ...hello, maxVersion: 11 })).toBe('b')
  })

  test.each([
    ['another cluster id', { clusterId: 'red' }, 'RAFT_IDENTITY', /'red'.*'blue'/],
    [
      'the id of another, bootstrapped cluster',
      { clusterId: 'red', nonce: 'n', bootstrapDigest: '' },
      'RAFT_IDENTITY',
      /let 'a' join/,
    ],
    ['another bootstrap list (H113)', { bootstrapDigest: 'feed' }, 'RAFT_IDENTITY', /feed/],
    ['our own id', { nodeId: 'a' }, 'RAFT_IDENTITY', /id of its own/],
    ['our own store', { storeId: 'store-a' }, 'RAFT_IDENTITY', /copy/],
    ['a receive limit below our commands (H124)', { maxMessageBytes: 1024 }, 'RAFT_IDENTITY', /1024.*1048704/],
    ['only newer protocol versions', { minVersion: 13, maxVersion: 14 }, 'RAFT_VERSION', /13 to 14.*upgrade 'a'/],
    ['only older protocol versions', { maxVersion: 10 }, 'RAFT_VERSION', /1 to 10.*4a1f92602.*or stop all members/],
  ] as const)('the handshake check refuses a peer with %s', (_what, changes, code, message) => {
    const refused = refusal(own, { ...hello, ...changes })
    expect(refused?.code).toBe(code)
    expect(refused?.message).toMatch(message)
  })

  test('the handshake check throws RAFT_CORRUPTION for bytes that are not a valid handshake message', () => {
    expect(() => own.accept(new Uint8Array(20))).toThrow(expect.objectContaining({ code: 'RAFT_CORRUPTION' }))
  })

  test('a node without a cluster accepts only peers with the clusterId from its options', () => {
    const joiner = identityOn(runtimeOf({ bootstrap: undefined, clusterId: 'blue' }), {
      ...waitingIdentity,
      clusterId: '',
      bootstrapDigest: '',
    })
    expect(hears(joiner, member)).toBe('b')
    expect(refusal(joiner, { ...member, clusterId: 'red' })?.message).toMatch(/'red' and 'a' to 'blue'/)
  })

  test("a node's handshake message is encoded into a fresh buffer each time, so a transport that modifies the buffer cannot corrupt later handshakes", () => {
    own.hello.fill(0)
    expect(decodeHello(own.hello)).toMatchObject({
      ...hello,
      nodeId: 'a',
      storeId: 'store-a',
      bootCount: 4,
    })
  })
})

describe('Identity.accept: bootstrap nonces and store ids', () => {
  test("the handshake refuses a peer from a separately created cluster with the same cluster id, and the error gives both clusters' bootstrap ids (H120)", () => {
    const refused = refusal(identityOf(memberIdentity), { ...member, nonce: 'second' })
    expect(refused?.code).toBe('RAFT_IDENTITY')
    expect(refused?.message).toMatch(/bootstrap id 'second' of cluster 'blue' and 'a' has 'first'.*must be wiped/)
  })

  test('two nodes with different bootstrap ids (random ids chosen at cluster creation) can still connect while one of them has no cluster yet', () => {
    const own = identityOf(memberIdentity)
    expect(hears(own, { ...hello, nonce: 'its own' })).toBe('b')
    expect(hears(identityOf(bootstrappingIdentity), member)).toBe('b')
  })

  test('a wiped member is refused even with the bootstrap list, but accepted with its original store (H19, H112)', () => {
    const own = identityOf(memberIdentity, { inForce: voters('a', 'b') })
    for (const empty of [hello, { ...hello, nonce: 'offered' }, { ...hello, bootstrapDigest: '', clusterId: '' }]) {
      const refused = refusal(own, { ...empty, storeId: 'wiped' })
      expect(refused?.code).toBe('RAFT_IDENTITY')
      expect(refused?.message).toMatch(/'b' was added with store 'store-b' .* 'wiped'.* remove 'b' .* add it again/)
      expect(hears(own, empty)).toBe('b')
    }
    // A non-member, or a member that isn't bound to a store yet, may have any store id.
    expect(hears(own, { ...hello, nodeId: 'c', storeId: 'any' })).toBe('c')
    const unbound = identityOf(memberIdentity, { inForce: bootstrapConfiguration(list('a', 'b')) })
    expect(hears(unbound, { ...hello, storeId: 'any' })).toBe('b')
  })

  test('the handshake accepts a member of this cluster whose store id differs from the recorded id, since the member may have been re-added (H122)', () => {
    const own = identityOf(memberIdentity, { inForce: voters('a', 'b') })
    expect(hears(own, { ...member, storeId: 'new' })).toBe('b')
    expect(own.hasOtherStore('b')).toBe(true)
    expect(hears(own, member)).toBe('b')
    expect(own.hasOtherStore('b')).toBe(false)
    expect(own.hasOtherStore('never heard')).toBe(false)
    hears(own, { ...member, nodeId: 'c', storeId: 'any' })
    expect(own.hasOtherStore('c')).toBe(false)
  })

  test("after a member's data store has been replaced, a handshake from that member using the old store is refused", () => {
    const older = '00000000000aold'
    const newer = '00000000000bnew'
    const inForce = {
      ...voters('a', 'b'),
      members: [{ id: 'b', address: 'b:1', suffrage: 'voter', storeId: newer }],
    } as const
    const own = identityOf(memberIdentity, { inForce })
    expect(hears(own, { ...member, storeId: newer })).toBe('b')
    expect(refusal(own, { ...member, storeId: older })?.message).toMatch(/older than that of the member/)
    expect(own.hasOtherStore('b')).toBe(false)
    // A node with an outdated configuration accepts the newer store, which may be its leader's (H122).
    const behind = { ...inForce, members: [{ ...inForce.members[0], storeId: older }] }
    const late = identityOf(memberIdentity, { inForce: behind })
    expect(hears(late, { ...member, storeId: older })).toBe('b')
    expect(hears(late, { ...member, storeId: newer })).toBe('b')
  })

  test('a node without a leader accepts a peer whose store id looks older than the configured one (its clock may be behind), unless the configured store is connected', async () => {
    const listed = '00000000000bold'
    const replacement = '00000000000anew'
    const runtime = runtimeOf({})
    runtime.configuration = {
      members: [{ id: 'b', address: 'b:1', suffrage: 'voter', storeId: listed }],
      votersOutgoing: [],
    }
    const table = new PeerTable(runtime.clock)
    const own = new Identity(runtime, memberIdentity, table)
    hears(own, { ...member, storeId: listed })
    table.onStatus('b', 'up')
    await (runtime.clock as TestClock).run(runtime.settings.electionTimeoutMs)
    expect(refusal(own, { ...member, storeId: replacement })?.code).toBe('RAFT_IDENTITY')
    table.onStatus('b', 'closed')
    expect([hears(own, { ...member, storeId: replacement }), own.hasOtherStore('b')]).toEqual(['b', true])
  })

  test("a peer's store that was empty when it first connected counts as replacing the configured store once it has joined the cluster, even if its id looks older", () => {
    const listed = '00000000000bold'
    const replacement = '00000000000anew'
    const runtime = runtimeOf({})
    runtime.configuration = null
    const own = identityOn(runtime, memberIdentity)
    hears(own, { ...member, nonce: '', storeId: replacement })
    runtime.configuration = {
      members: [{ id: 'b', address: 'b:1', suffrage: 'voter', storeId: listed }],
      votersOutgoing: [],
    }
    hears(own, { ...member, storeId: replacement })
    expect(own.hasLaterStore('b')).toBe(true)
  })

  test('a node that is bootstrapping refuses a peer from another bootstrap', () => {
    const alone = identityOf(bootstrappingIdentity, { inForce: voters('a') })
    expect(refusal(alone, { ...member, nonce: 'another' })?.code).toBe('RAFT_IDENTITY')
  })

  test('the handshake refuses a peer whose persisted restart counter went backwards, unless the peer has a new data store (H19)', () => {
    const own = identityOf(memberIdentity)
    hears(own, { ...member, bootCount: 7 })
    expect(hears(own, { ...member, bootCount: 7 })).toBe('b')
    expect(refusal(own, { ...member, bootCount: 6 })?.message).toMatch(/boot count 6, but had 7 .* restart it/)
    // A refused hello is not recorded.
    expect(own.heardOf('b')?.bootCount).toBe(7)
    expect(hears(own, { ...member, bootCount: 1, storeId: 'new' })).toBe('b')
  })
})

describe('adopt', () => {
  test("a joining node adopts the leader's cluster id and bootstrap id, and sends both in its later handshakes", () => {
    const own = identityOf({ ...waitingIdentity, clusterId: '', bootstrapDigest: '' }, { bootstrap: undefined })
    hears(own, member)
    expect(own.belongsToCluster).toBe(false)
    expect(own.adopt('b', 'first')).toEqual({ ...waitingIdentity, nonce: 'first', bootstrapDigest: '' })
    expect(own.belongsToCluster).toBe(true)
    expect(own.clusterId).toBe('blue')
    expect(decodeHello(own.hello)).toMatchObject({ clusterId: 'blue', nonce: 'first', bootstrapDigest: '' })
  })
})

describe('isFromOtherCluster', () => {
  test('once a node joins a cluster, it recognizes which of the peers that connected earlier belong to a different cluster', () => {
    const own = identityOf({ ...waitingIdentity, clusterId: '', bootstrapDigest: '' }, { bootstrap: undefined })
    hears(own, { ...member, nodeId: 'red', storeId: 'store-red', clusterId: 'red' })
    hears(own, { ...member, nodeId: 'late', storeId: 'store-late', nonce: 'second' })
    hears(own, member)
    expect(['red', 'late', 'b', 'never heard'].filter((id) => own.isFromOtherCluster(id, false))).toEqual([])
    own.adopt('b', 'first')
    expect(['red', 'late', 'b', 'never heard'].filter((id) => own.isFromOtherCluster(id, false))).toEqual([
      'red',
      'late',
    ])
  })
})

describe('isFromOtherCluster for a peer that offers its own bootstrap nonce (H49)', () => {
  const offers = { ...hello, nonce: 'its own', storeId: 'store-b' }

  test('a non-member whose handshake showed it was about to create its own cluster is treated as belonging to another cluster', () => {
    const own = identityOf(memberIdentity, { inForce: voters('a') })
    hears(own, offers)
    expect(own.isFromOtherCluster('b', false)).toBe(true)
  })

  test("a peer that was about to create a cluster is not treated as foreign if it is a member, or if the local node has no cluster or joined the peer's", () => {
    const member = identityOf(memberIdentity, { inForce: voters('a', 'b') })
    hears(member, offers)
    expect(member.isFromOtherCluster('b', false)).toBe(false)
    const waits = identityOf(waitingIdentity)
    hears(waits, offers)
    expect(waits.isFromOtherCluster('b', false)).toBe(false)
    waits.adopt('b', 'its own')
    expect(waits.isFromOtherCluster('b', false)).toBe(false)
  })
})

describe('isSeenAsForeign', () => {
  /** Has `b` add a node with an empty log to its cluster, whose configuration then lists the stores of `known`. */
  const joins = (identity: StoreIdentity, ...known: string[]) => {
    const runtime = runtimeOf()
    const own = identityOn(runtime, identity)
    hears(own, member)
    const before = own.isSeenAsForeign
    own.adopt('b', 'first')
    runtime.configuration = voters(...known)
    return [before, own.isSeenAsForeign]
  }

  test("when the cluster's creator is wiped and rejoins, it knows that peers treat it as foreign until the membership records its new store id", () => {
    expect(joins(bootstrappingIdentity, 'b')).toEqual([false, true])
    expect(joins(bootstrappingIdentity, 'a', 'b')).toEqual([false, false])
  })

  test('a node does not expect peers to treat it as foreign if it never tried to create a cluster, or if it created the current cluster', () => {
    expect(joins(waitingIdentity, 'b')).toEqual([false, false])
    const own = identityOf(bootstrappingIdentity, { inForce: voters('b') })
    own.bootstrapped()
    expect(own.isSeenAsForeign).toBe(false)
  })
})

describe('Identity.bootstrapped', () => {
  test('once a node has created the cluster, its bootstrap id is final and handshakes with a different bootstrap id are refused', () => {
    const own = identityOf(bootstrappingIdentity)
    expect(own.belongsToCluster).toBe(false)
    expect(own.bootstrapped()).toEqual({ ...bootstrappingIdentity, bootstrapDigest: '' })
    expect(own.belongsToCluster).toBe(true)
    expect(refusal(own, { ...member, nonce: 'second' })?.code).toBe('RAFT_IDENTITY')
  })
})

describe('Identity.heardOf', () => {
  test('a node remembers the handshakes of up to 1024 peers, and evicts the least recent handshake to stay within that limit', () => {
    const own = identityOf(memberIdentity)
    const hear = (number: number) => hears(own, { ...member, nodeId: `n${number}`, storeId: `store-${number}` })
    for (let number = 1; number <= 1_023; number++) hear(number)
    expect(own.heardOf('n1')).toMatchObject({ storeId: 'store-1', nonce: 'first' })
    hear(1_024)
    expect(own.heardOf('n1')).not.toBeNull()
    hear(1)
    hear(1_025)
    expect(own.heardOf('n1')).not.toBeNull()
    expect(own.heardOf('n2')).toBeNull()
    expect(own.heardOf('n1025')).not.toBeNull()
  })
})
