import type { MemberSpec } from 'helios-raft'
import type { Configuration } from 'helios-raft/core'
import { describe, expect, test } from 'vitest'
import { bootstrapConfiguration } from '../../../../src/core/configuration.js'
import {
  bootstrapDigest,
  founderOf,
  identityAtStart,
  isStillFounding,
  makeStoreId,
  nextBootCount,
} from '../../../../src/node/peers/store-identity.js'

import { list, digestOf, options, voters, alone, waiting, founder, founded } from './store-identities.js'

describe('founderOf', () => {
  test('is the voter with the smallest id, whatever the order, and never a learner', () => {
    expect(founderOf(voters('c', 'b', 'd'))).toBe('b')
    expect(founderOf(alone('c', 'a', 'b'))).toBe('c')
  })
})

describe('nextBootCount', () => {
  const madeAtMs = Date.UTC(2026, 0, 1)
  const storeId = makeStoreId(madeAtMs, 'f'.repeat(32))

  test('never repeats the count of a start that the disk has forgotten (H131)', () => {
    const copy = { storeId, bootCount: 1 }
    expect(nextBootCount(copy, madeAtMs + 60_000)).toBe(60)
    expect(nextBootCount(copy, madeAtMs + 61_000)).toBe(61)
  })

  test.each([
    ['within a second', storeId, madeAtMs + 60_999],
    ['when the clock went back', storeId, madeAtMs - 3_600_000],
    ['where the store does not tell its age', 'of-a-user', madeAtMs],
  ])('rises by one %s', (_, id, wallMs) => {
    expect(nextBootCount({ storeId: id, bootCount: 60 }, wallMs)).toBe(61)
  })
})

describe('identityAtStart of an empty store', () => {
  const empty = { identity: null, configuration: null }

  test('makes a store id of its own, and counts the first boot', () => {
    const first = identityAtStart(options(), empty)
    expect(first).toMatchObject({ bootCount: 1, leasePromiseMs: 0, nodeId: 'a' })
    expect(first.storeId).toMatch(/^[0-9a-f]{32}$/)
    expect(first.storeId).not.toBe(identityAtStart(options(), empty).storeId)
  })

  test('offers a nonce only where it founds, and says by which list it waits until then', () => {
    const asFounder = identityAtStart(options(), empty)
    expect(asFounder).toMatchObject({ bootstrapDigest: digestOf('a', 'b'), clusterId: digestOf('a', 'b') })
    expect(asFounder.nonce).toMatch(/^[0-9a-f]{32}$/)
    expect(asFounder.nonce).not.toBe(asFounder.storeId)
    const asOther = identityAtStart(options({ id: 'b', bootstrap: list('b', 'a') }), empty)
    expect(asOther).toMatchObject({ nonce: '', bootstrapDigest: digestOf('a', 'b') })
    const asJoiner = identityAtStart(options({ bootstrap: undefined, clusterId: 'blue' }), empty)
    // It says no cluster before one has taken it.
    expect(asJoiner).toMatchObject({ nonce: '', bootstrapDigest: '', clusterId: '' })
    expect(identityAtStart(options({ clusterId: 'blue' }), empty).clusterId).toBe('blue')
  })

  test('takes another list as long as nothing has happened, and with it another founder', () => {
    const begun = { identity: { ...founder, clusterId: digestOf('a', 'b') }, configuration: null }
    const same = identityAtStart(options(), begun)
    expect(same).toEqual({ ...begun.identity, bootCount: 5 })
    const wider = identityAtStart(options({ bootstrap: list('a', 'b', 'c') }), begun)
    expect(wider).toMatchObject({ nonce: 'offered', bootstrapDigest: digestOf('a', 'b', 'c') })
    expect(wider).toMatchObject({ clusterId: digestOf('a', 'b', 'c'), storeId: 'store-a', bootCount: 5 })
    const bootstrap = [{ id: 'a', address: 'a:1', suffrage: 'learner' } as const, ...list('b')]
    expect(identityAtStart(options({ bootstrap }), begun).nonce).toBe('')
    const none = identityAtStart(options({ bootstrap: undefined }), begun)
    expect(none).toMatchObject({ nonce: '', bootstrapDigest: '', clusterId: '' })
    const late = { identity: { ...waiting, clusterId: '', bootstrapDigest: '' }, configuration: null }
    const joiner = identityAtStart(options({ clusterId: 'red' }), late)
    expect(joiner).toMatchObject({ clusterId: 'red', bootstrapDigest: digestOf('a', 'b') })
    expect(joiner.nonce).toMatch(/^[0-9a-f]{32}$/)
  })
})

describe('identityAtStart of a store that is used', () => {
  test('ignores every list, and none, once it knows its cluster, and says none either', () => {
    const adopted = { identity: founded, configuration: null }
    const grown = { identity: founded, configuration: voters('a', 'b') }
    for (const bootstrap of [list('a', 'b'), list('a', 'c'), list('a'), undefined]) {
      for (const stored of [adopted, grown]) {
        expect(identityAtStart(options({ bootstrap }), stored)).toEqual({ ...founded, bootCount: 5 })
      }
    }
  })

  test('forgets the digest where the list came into force and nobody was told any more', () => {
    const stored = { identity: founder, configuration: voters('a', 'b') }
    expect(identityAtStart(options(), stored)).toEqual({ ...founder, bootstrapDigest: '', bootCount: 5 })
    const joint: Configuration = { ...voters('a', 'b'), votersOutgoing: voters('a').members }
    expect(isStillFounding(founder, joint, bootstrapConfiguration(list('a', 'b')))).toBe(false)
  })

  test('in the middle of a founding goes on with its list, and refuses another one and none (H113)', () => {
    const stored = { identity: founder, configuration: alone('a', 'b') }
    expect(identityAtStart(options(), stored)).toEqual({ ...founder, bootCount: 5 })
    const moved = options({ bootstrap: [{ id: 'b', address: 'elsewhere:1' }, ...list('a')] })
    expect(identityAtStart(moved, stored).bootstrapDigest).toBe(digestOf('a', 'b'))
    expect(() => identityAtStart(options({ bootstrap: list('a', 'c') }), stored)).toThrow(
      new RegExp(`${digestOf('a', 'b')}.*${digestOf('a', 'c')}.*give the list that it began with`),
    )
    expect(() => identityAtStart(options({ bootstrap: undefined }), stored)).toThrow(/the options have none/)
  })

  test('founded all of its list where that names nobody else to vote', () => {
    const bootstrap: MemberSpec[] = [...list('a'), { id: 'b', address: 'b:1', suffrage: 'learner' }]
    const digest = bootstrapDigest(bootstrapConfiguration(bootstrap))
    const stored = { identity: { ...founder, bootstrapDigest: digest }, configuration: alone('a', 'b') }
    expect(identityAtStart(options({ bootstrap }), stored).bootstrapDigest).toBe('')
  })

  test('refuses the store of another node, whose votes it would forget or repeat (H19)', () => {
    const stored = { identity: { ...founded, nodeId: 'b' }, configuration: null }
    expect(() => identityAtStart(options(), stored)).toThrow(/the store belongs to node 'b' and the options say 'a'/)
    const nameless = { identity: { ...founded, nodeId: undefined }, configuration: null }
    expect(identityAtStart(options(), nameless).nodeId).toBe('a')
  })

  test('refuses another cluster, with both names', () => {
    const stored = { identity: founded, configuration: voters('a') }
    expect(() => identityAtStart(options({ clusterId: 'red' }), stored)).toThrow(/'blue'.*'red'/)
    expect(identityAtStart(options({ clusterId: 'blue' }), stored).clusterId).toBe('blue')
  })
})

describe('bootstrapDigest', () => {
  test('is that of the sorted ids and suffrages, whatever the order and the addresses', () => {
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
