// Tests which cluster a node with an empty store joins when a leader first contacts it (H49). The cluster nonce is
// the random id that tells a cluster from an earlier one with the same name.
import { describe, expect, test } from 'vitest'
import { encodeHello, type Hello } from '../../../../src/codec/hello.js'
import { AddressBook } from '../../../../src/node/peers/address-book.js'
import { Adoption } from '../../../../src/node/bootstrap/adoption.js'
import { NO_TRANSPORT } from '../../../support/fake-runtime.js'
import { identityOn, digestOf, list, runtimeOf, waitingIdentity } from '../identity/store-identities.js'

const bootstrapDigest = digestOf('0', 'a', 'b')
const MEMBER = { bootstrapDigest: '' }

/** Builds node 'a' of the initial members '0', 'a' and 'b'. Node '0' creates the cluster. */
function createNode({ canProbe }: { canProbe: boolean }) {
  const probed: string[] = []
  const whoIsAt = async (address: string) => String(probed.push(address))
  const runtime = runtimeOf({
    bootstrap: list('0', 'a', 'b'),
    transport: { ...NO_TRANSPORT, ...(canProbe && { whoIsAt }) },
  })
  const identity = identityOn(runtime, { ...waitingIdentity, bootstrapDigest })
  const hears = (nodeId: string, changes: Partial<Hello> = {}) => {
    const common = { minVersion: 1, maxVersion: 11, clusterId: 'blue', bootCount: 1, maxMessageBytes: 8 << 20 }
    identity.accept(
      encodeHello({ ...common, nodeId, storeId: `store-${nodeId}`, nonce: '', bootstrapDigest, ...changes }),
    )
  }
  return { adoption: new Adoption(runtime, identity, new AddressBook(runtime, 1)), hears, probed }
}

describe.each([true, false])('with a transport that can probe: %s', (canProbe) => {
  test("a node with an empty store adopts the cluster nonce in the leader's handshake, whatever other peers announced", () => {
    const { adoption, hears } = createNode({ canProbe })
    hears('pod', { ...MEMBER, nonce: 'old' })
    hears('b', { ...MEMBER, nonce: 'new' })
    expect(adoption.nonceOf('b')).toBe('new')
  })

  test('a node with an empty store adopts the cluster nonce that the leader offered before creating the cluster, if no peer announced another', () => {
    const { adoption, hears } = createNode({ canProbe })
    hears('0', { nonce: 'offered' })
    expect(adoption.nonceOf('0')).toBe('offered')
  })

  test("a node with an empty store adopts no cluster nonce while the leader's handshake has none, even if another peer has announced one", () => {
    const { adoption, hears } = createNode({ canProbe })
    expect(adoption.nonceOf('b')).toBe('')
    hears('b')
    hears('pod', { ...MEMBER, nonce: 'old' })
    expect(adoption.nonceOf('b')).toBe('')
  })
})

describe('a leader whose hello is from before the cluster existed', () => {
  test("if the leader and another peer announce different cluster nonces, a node repeats the handshake with the leader once and adopts the leader's nonce", async () => {
    const { adoption, hears, probed } = createNode({ canProbe: true })
    hears('pod', { ...MEMBER, nonce: 'old' })
    hears('0', { nonce: 'offered' })
    expect([adoption.nonceOf('0'), adoption.nonceOf('0')]).toEqual(['', ''])
    await Promise.resolve()
    expect(probed).toEqual(['0:1'])
    hears('0', { nonce: 'offered' })
    expect(adoption.nonceOf('0')).toBe('offered')
  })

  test("if the leader offered to create a cluster but has since joined an existing one, a node adopts the existing cluster's nonce", () => {
    const { adoption, hears } = createNode({ canProbe: true })
    hears('b', { ...MEMBER, nonce: 'existing' })
    hears('0', { nonce: 'never used' })
    expect(adoption.nonceOf('0')).toBe('')
    hears('0', { ...MEMBER, nonce: 'existing' })
    expect(adoption.nonceOf('0')).toBe('existing')
  })

  test("a node whose transport can't repeat a handshake adopts the cluster nonce of the other initial members, and ignores a peer outside the bootstrap list", () => {
    const { adoption, hears } = createNode({ canProbe: false })
    hears('pod', { ...MEMBER, nonce: 'old' })
    hears('0', { nonce: 'offered' })
    hears('b')
    expect([adoption.nonceOf('0'), adoption.nonceOf('b')]).toEqual(['offered', 'offered'])
    hears('b', { ...MEMBER, nonce: 'existing' })
    expect(adoption.nonceOf('0')).toBe('existing')
  })
})
