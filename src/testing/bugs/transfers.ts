// Seeded bugs in leadership transfer (thesis §3.10). None of them loses data, but each stalls the cluster for longer
// than guaranteed.
import type { BugTable } from './seeded-bug.js'
import { alterMessages, tampered } from './tampered-core.js'

export const TRANSFER_BUGS: BugTable = {
  'timeout-now-too-early': {
    description: 'the target of a transfer is told to campaign before it has caught up',
    hazard: 'H20',
    profile: 'liveness',
    internals: { rules: { isCaughtUp: () => true } },
  },
  'proposals-during-transfer': {
    description: 'a leader that hands over takes proposals all the same: the target need never catch up',
    hazard: 'H20',
    profile: 'liveness',
    internals: { rules: { takesProposals: () => true } },
  },
  'transfer-never-given-up': {
    description: 'a leader whose target is away waits for it forever, and so do all proposals',
    hazard: 'H20',
    profile: 'liveness',
    internals: { rules: { isTransferOver: () => false } },
  },
  'slow-disk-hands-to-slower': {
    description: 'a leader whose disk takes too long hands over to a voter that has no more on its own',
    hazard: 'H87, H125',
    internals: { rules: { isAheadOfStall: () => true } },
  },
  'stuck-leader-stays': {
    description: 'a leader whose state machine hangs never asks another voter to take over',
    hazard: 'H87',
    profile: 'liveness',
    internals: { rules: { isStuck: () => false } },
  },
  'heartbeats-keep-leader': {
    description: 'a leader stays while its heartbeats are answered, although its entries never reach a majority',
    hazard: 'H132',
    profile: 'liveness',
    internals: { rules: { isCutOffFromEntries: () => false } },
  },
  'lost-forward-untold': {
    description: 'a follower never tells its leader that large commands get lost on their way there',
    hazard: 'H132',
    profile: 'liveness',
    internals: { rules: { isForwardOverdue: () => false } },
  },
  'every-candidate-disturbs': {
    description: 'each vote is asked for as if the leader had told the candidate to campaign: nobody is sticky',
    hazard: 'H20, H9',
    profile: 'liveness',
    internals: tampered(() => ({
      after: (output) =>
        alterMessages(output, ({ message }) =>
          message.type === 'requestVote' ? { ...message, leadershipTransfer: true } : message,
        ),
    })),
  },
}
