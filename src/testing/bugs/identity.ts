// Seeded bugs of identity: the others, or the node itself, believe that a member with a wiped disk is still the old member.
import type { BugTable } from './seeded-bug.js'

export const IDENTITY_BUGS: BugTable = {
  'wiped-member-returns': {
    description: 'a member whose disk was wiped is let in again, and its votes and acknowledgements count',
    hazard: 'H19, H112',
    profile: 'storage',
    internals: { nodeRules: { isMembersStore: () => true } },
  },
  'lost-store-campaigns': {
    description: 'a node that was added again campaigns by a configuration that means the store it lost',
    hazard: 'H19',
    profile: 'storage',
    // What the leader told it about commits would also stop it, unless it restarts at the wrong moment, which is very
    // rare.
    internals: { rules: { isOwnStore: () => true, holdsKnownCommit: () => true } },
  },
  'copy-speaks-first': {
    description: 'a node that was started with a copy of a disk takes part without looking for its original',
    hazard: 'H19',
    profile: 'deployments',
    internals: { nodeRules: { looksForOriginal: () => false } },
  },
  'copy-taken-for-restart': {
    description: 'a member lets a second process on the store of a peer in, although the first still answers',
    hazard: 'H19',
    profile: 'deployments',
    internals: { nodeRules: { keepsToEarlierRun: () => false } },
  },
  'founded-twice': {
    description: 'a founder creates a cluster although the stores of other nodes already belong to one',
    hazard: 'H112',
    profile: 'membership',
    internals: { nodeRules: { isEmptyStore: () => true } },
  },
}
