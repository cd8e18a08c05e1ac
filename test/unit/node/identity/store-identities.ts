// Bootstrap lists, configurations and store identities for the cluster identity tests.
import type { MemberSpec, StoreIdentity } from 'helios-raft'
import type { Configuration } from 'helios-raft/core'
import { bootstrapConfiguration } from '../../../../src/core/configuration.js'
import { Identity } from '../../../../src/node/identity/identity.js'
import { PeerTable } from '../../../../src/node/identity/peer-table.js'
import { bootstrapDigest } from '../../../../src/node/identity/store-identity.js'
import { FakeRuntime } from '../../../support/fake-runtime.js'

export const list = (...ids: string[]): MemberSpec[] => ids.map((id) => ({ id, address: `${id}:1` }))
export const digestOf = (...ids: string[]) => bootstrapDigest(bootstrapConfiguration(list(...ids)))
export const runtimeOf = (changes: object = {}) => new FakeRuntime({ bootstrap: list('a', 'b'), ...changes })
export const options = (changes: object = {}) => runtimeOf(changes).options
/** Builds the `Identity` of a node that has met no peers. */
export const identityOn = (runtime: FakeRuntime, stored: StoreIdentity) =>
  new Identity(runtime, stored, new PeerTable(runtime.clock))

/** Builds a configuration of voters, each bound to a store: `store-a` for `a`. */
export const voters = (...ids: string[]): Configuration => ({
  members: ids.map((id) => ({ id, address: `${id}:1`, suffrage: 'voter', storeId: `store-${id}` })),
  votersOutgoing: [],
})
/** Builds the first configuration in the bootstrapping node's log: itself as the voter, the others as learners. */
export const initialConfiguration = (creator: string, ...others: string[]): Configuration => ({
  members: [
    ...voters(creator).members,
    ...voters(...others).members.map((m) => ({ ...m, suffrage: 'learner' as const })),
  ],
  votersOutgoing: [],
})

/** Identity of a node that waits for another node to bootstrap the cluster. */
export const waitingIdentity: StoreIdentity = {
  clusterId: 'blue',
  nonce: '',
  storeId: 'store-a',
  bootCount: 4,
  leasePromiseMs: 0,
  nodeId: 'a',
  bootstrapDigest: digestOf('a', 'b'),
}
/** Identity of the bootstrapping node before the bootstrap. */
export const bootstrappingIdentity: StoreIdentity = { ...waitingIdentity, nonce: 'offered' }
export const memberIdentity: StoreIdentity = { ...waitingIdentity, nonce: 'first', bootstrapDigest: '' }
