// Bootstrap lists, configurations and identities of stores, for the tests of who belongs to whom.
import type { MemberSpec, StoreIdentity } from 'helios-raft'
import type { Configuration } from 'helios-raft/core'
import { bootstrapConfiguration } from '../../../../src/core/configuration.js'
import { bootstrapDigest } from '../../../../src/node/peers/store-identity.js'
import { FakeRuntime } from '../../../support/fake-runtime.js'

export const list = (...ids: string[]): MemberSpec[] => ids.map((id) => ({ id, address: `${id}:1` }))
export const digestOf = (...ids: string[]) => bootstrapDigest(bootstrapConfiguration(list(...ids)))
export const wireOf = (changes: object = {}) => new FakeRuntime({ bootstrap: list('a', 'b'), ...changes })
export const options = (changes: object = {}) => wireOf(changes).options

/** Voters with the stores that they were added with: `store-a` of `a`. */
export const voters = (...ids: string[]): Configuration => ({
  members: ids.map((id) => ({ id, address: `${id}:1`, suffrage: 'voter', storeId: `store-${id}` })),
  votersOutgoing: [],
})
/** What the founder's log begins with. */
export const alone = (founder: string, ...others: string[]): Configuration => ({
  members: [
    ...voters(founder).members,
    ...voters(...others).members.map((m) => ({ ...m, suffrage: 'learner' as const })),
  ],
  votersOutgoing: [],
})

/** Of a node that waits for its cluster to be founded, and will not found it. */
export const waiting: StoreIdentity = {
  clusterId: 'blue',
  nonce: '',
  storeId: 'store-a',
  bootCount: 4,
  leasePromiseMs: 0,
  nodeId: 'a',
  bootstrapDigest: digestOf('a', 'b'),
}
/** Of the founder before it has founded. */
export const founder: StoreIdentity = { ...waiting, nonce: 'offered' }
export const founded: StoreIdentity = { ...waiting, nonce: 'first', bootstrapDigest: '' }

/** The hello of `b`, which waits with the list of all. */
