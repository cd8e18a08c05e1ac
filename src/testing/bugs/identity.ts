// Seeded bugs in node identity: a member with a wiped disk is mistaken for the old member, by its peers or by itself.
import type { BugTable } from './seeded-bug.js'

export const IDENTITY_BUGS: BugTable = {
  'wiped-member-returns': {
    description: 'a member whose disk was wiped is readmitted, and its votes and acknowledgements count',
    hazard: 'H19, H112',
    profile: 'storage',
    internals: { nodeRules: { isMembersStore: () => true } },
  },
  'lost-store-campaigns': {
    description: 'a re-added node campaigns under a configuration that refers to its lost store',
    hazard: 'H19',
    profile: 'storage',
    // Also disable the check that a candidate holds the commit index it learned from the leader. That check would mask
    // this bug, except in the very rare case that the node restarts at just the wrong moment.
    internals: { rules: { isOwnStore: () => true, holdsKnownCommit: () => true } },
  },
  'copy-speaks-first': {
    description: 'a node started from a cloned disk participates without probing for the original',
    hazard: 'H19',
    profile: 'deployments',
    internals: { nodeRules: { checksForOriginal: () => false } },
  },
  'copy-taken-for-restart': {
    description: 'a member admits a second process with the store of a peer, although the first still responds',
    hazard: 'H19',
    profile: 'deployments',
    internals: { nodeRules: { keepsToEarlierRun: () => false } },
  },
  'founded-twice': {
    description: 'an initial member bootstraps a cluster although other stores already belong to one',
    hazard: 'H112',
    profile: 'membership',
    internals: { nodeRules: { isEmptyStore: () => true } },
  },
}
