// Seeded bugs in node identity: a member with a wiped disk is mistaken for the old member, by its peers or by itself.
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
    // The commit index learned from the leader would also stop the node from campaigning, unless it restarts at just
    // the wrong moment, which is very rare.
    internals: { rules: { isOwnStore: () => true, holdsKnownCommit: () => true } },
  },
  'copy-speaks-first': {
    description: 'a node that was started with a copy of a disk takes part without looking for its original',
    hazard: 'H19',
    profile: 'deployments',
    internals: { nodeRules: { checksForOriginal: () => false } },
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
