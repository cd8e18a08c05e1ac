import type { MemberSpec } from 'helios-raft'
import type { Configuration } from 'helios-raft/core'
import { describe, expect, test } from 'vitest'
import { bootstrapConfiguration } from '../../../../src/core/configuration.js'
import {
  bootstrapDigest,
  bootstrapNodeOf,
  identityAtStart,
  isStillBootstrapping,
  makeStoreId,
  nextBootCount,
} from '../../../../src/node/identity/store-identity.js'

import {
  list,
  digestOf,
  options,
  voters,
  initialConfiguration,
  waitingIdentity,
  bootstrappingIdentity,
  memberIdentity,
} from './store-identities.js'

describe('bootstrapNodeOf', () => {
  test('the node chosen to create the cluster is the voter with the smallest id, regardless of list order, and never a learner', () => {
    expect(bootstrapNodeOf(voters('c', 'b', 'd'))).toBe('b')
    expect(bootstrapNodeOf(initialConfiguration('c', 'a', 'b'))).toBe('c')
  })
})

describe('nextBootCount', () => {
  const madeAtMs = Date.UTC(2026, 0, 1)
  const storeId = makeStoreId(madeAtMs, 'f'.repeat(32))

  test("a node's restart counter advances with the wall clock, so a value is not reused after the disk is rolled back (H131)", () => {
    const copy = { storeId, bootCount: 1 }
    expect(nextBootCount(copy, madeAtMs + 60_000)).toBe(60)
    expect(nextBootCount(copy, madeAtMs + 61_000)).toBe(61)
  })

  test.each([
    ['on a restart within a second', storeId, madeAtMs + 60_999],
    ['when the clock went back', storeId, madeAtMs - 3_600_000],
    ['when the store id has no creation time', 'of-a-user', madeAtMs],
  ])("a node's restart counter increases by exactly one %s", (_, id, wallMs) => {
    expect(nextBootCount({ storeId: id, bootCount: 60 }, wallMs)).toBe(61)
  })
})

describe('identityAtStart with an empty store', () => {
  const empty = { identity: null, configuration: null }

  test('identityAtStart generates a random store id and sets bootCount to 1 for an empty store', () => {
    const first = identityAtStart(options(), empty)
    expect(first).toMatchObject({ bootCount: 1, leasePromiseMs: 0, nodeId: 'a' })
    expect(first.storeId).toMatch(/^[0-9a-f]{32}$/)
    expect(first.storeId).not.toBe(identityAtStart(options(), empty).storeId)
  })

  test('on first start, only the node that will create the cluster generates a bootstrap id, while every initial member stores a hash of the member list', () => {
    const asCreator = identityAtStart(options(), empty)
    expect(asCreator).toMatchObject({ bootstrapDigest: digestOf('a', 'b'), clusterId: digestOf('a', 'b') })
    expect(asCreator.nonce).toMatch(/^[0-9a-f]{32}$/)
    expect(asCreator.nonce).not.toBe(asCreator.storeId)
    const asOther = identityAtStart(options({ id: 'b', bootstrap: list('b', 'a') }), empty)
    expect(asOther).toMatchObject({ nonce: '', bootstrapDigest: digestOf('a', 'b') })
    const asJoiner = identityAtStart(options({ bootstrap: undefined, clusterId: 'blue' }), empty)
    // A joining node announces no cluster id until a cluster has added it.
    expect(asJoiner).toMatchObject({ nonce: '', bootstrapDigest: '', clusterId: '' })
    expect(identityAtStart(options({ clusterId: 'blue' }), empty).clusterId).toBe('blue')
  })

  test('a node may restart with a different initial member list as long as the cluster has not been created, even if that changes which node creates it', () => {
    const begun = { identity: { ...bootstrappingIdentity, clusterId: digestOf('a', 'b') }, configuration: null }
    const same = identityAtStart(options(), begun)
    expect(same).toEqual({ ...begun.identity, bootCount: 5 })
    const wider = identityAtStart(options({ bootstrap: list('a', 'b', 'c') }), begun)
    expect(wider).toMatchObject({ nonce: 'offered', bootstrapDigest: digestOf('a', 'b', 'c') })
    expect(wider).toMatchObject({ clusterId: digestOf('a', 'b', 'c'), storeId: 'store-a', bootCount: 5 })
    const bootstrap = [{ id: 'a', address: 'a:1', suffrage: 'learner' } as const, ...list('b')]
    expect(identityAtStart(options({ bootstrap }), begun).nonce).toBe('')
    const none = identityAtStart(options({ bootstrap: undefined }), begun)
    expect(none).toMatchObject({ nonce: '', bootstrapDigest: '', clusterId: '' })
    const late = { identity: { ...waitingIdentity, clusterId: '', bootstrapDigest: '' }, configuration: null }
    const joiner = identityAtStart(options({ clusterId: 'red' }), late)
    expect(joiner).toMatchObject({ clusterId: 'red', bootstrapDigest: digestOf('a', 'b') })
    expect(joiner.nonce).toMatch(/^[0-9a-f]{24}store-a$/)
  })
})

describe('identityAtStart with a used store', () => {
  test('a starting node ignores its `bootstrap` option (the initial member list) once its store belongs to a cluster', () => {
    const adopted = { identity: memberIdentity, configuration: null }
    const grown = { identity: memberIdentity, configuration: voters('a', 'b') }
    for (const bootstrap of [list('a', 'b'), list('a', 'c'), list('a'), undefined]) {
      for (const stored of [adopted, grown]) {
        expect(identityAtStart(options({ bootstrap }), stored)).toEqual({ ...memberIdentity, bootCount: 5 })
      }
    }
  })

  test('a starting node clears its stored hash of the initial member list if the initial membership has already taken effect', () => {
    const stored = { identity: bootstrappingIdentity, configuration: voters('a', 'b') }
    expect(identityAtStart(options(), stored)).toEqual({ ...bootstrappingIdentity, bootstrapDigest: '', bootCount: 5 })
    const joint: Configuration = { ...voters('a', 'b'), votersOutgoing: voters('a').members }
    expect(isStillBootstrapping(bootstrappingIdentity, joint, bootstrapConfiguration(list('a', 'b')))).toBe(false)
  })

  test('a node restarted midway through creating the cluster resumes with the same initial member list, and rejects a different or missing list (H113)', () => {
    const stored = { identity: bootstrappingIdentity, configuration: initialConfiguration('a', 'b') }
    expect(identityAtStart(options(), stored)).toEqual({ ...bootstrappingIdentity, bootCount: 5 })
    const moved = options({ bootstrap: [{ id: 'b', address: 'elsewhere:1' }, ...list('a')] })
    expect(identityAtStart(moved, stored).bootstrapDigest).toBe(digestOf('a', 'b'))
    expect(() => identityAtStart(options({ bootstrap: list('a', 'c') }), stored)).toThrow(
      new RegExp(`${digestOf('a', 'b')}.*${digestOf('a', 'c')}.*give the list that it began with`),
    )
    expect(() => identityAtStart(options({ bootstrap: undefined }), stored)).toThrow(/the options have none/)
  })

  test('a node restarted while creating the cluster treats the creation as complete if it is the only voter in the initial member list', () => {
    const bootstrap: MemberSpec[] = [...list('a'), { id: 'b', address: 'b:1', suffrage: 'learner' }]
    const digest = bootstrapDigest(bootstrapConfiguration(bootstrap))
    const stored = {
      identity: { ...bootstrappingIdentity, bootstrapDigest: digest },
      configuration: initialConfiguration('a', 'b'),
    }
    expect(identityAtStart(options({ bootstrap }), stored).bootstrapDigest).toBe('')
  })

  test("a node refuses to start on another node's store, because that could lose or duplicate votes (H19)", () => {
    const stored = { identity: { ...memberIdentity, nodeId: 'b' }, configuration: null }
    expect(() => identityAtStart(options(), stored)).toThrow(/the store belongs to node 'b' and the options say 'a'/)
    const nameless = { identity: { ...memberIdentity, nodeId: undefined }, configuration: null }
    expect(identityAtStart(options(), nameless).nodeId).toBe('a')
  })

  test('a node refuses to start on a store from another cluster, and the error gives both cluster ids', () => {
    const stored = { identity: memberIdentity, configuration: voters('a') }
    expect(() => identityAtStart(options({ clusterId: 'red' }), stored)).toThrow(/'blue'.*'red'/)
    expect(identityAtStart(options({ clusterId: 'blue' }), stored).clusterId).toBe('blue')
  })
})

describe('bootstrapDigest', () => {
  test('the hash of the initial member list depends on member ids and voter or learner status, but not on list order or addresses', () => {
    const digest = digestOf('a', 'b', 'c')
    expect(digest).toBe('bee82c135d990aed')
    expect(digestOf('c', 'a', 'b')).toBe(digest)
    expect(bootstrapDigest(bootstrapConfiguration([...list('a', 'b'), { id: 'c', address: '0.0.0.0:9' }]))).toBe(digest)
    expect(
      bootstrapDigest(bootstrapConfiguration([...list('a', 'b'), { id: 'c', address: 'c:1', suffrage: 'learner' }])),
    ).not.toBe(digest)
    expect(digestOf('a', 'b')).not.toBe(digest)
    expect(bootstrapDigest(null)).toBe('')
  })
})
