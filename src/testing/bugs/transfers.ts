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
    description: 'a leader accepts proposals during a leadership transfer, so the target may never catch up',
    hazard: 'H20',
    profile: 'liveness',
    internals: { rules: { takesProposals: () => true } },
  },
  'transfer-never-given-up': {
    description: 'a leader waits forever for an unreachable transfer target, which blocks all proposals',
    hazard: 'H20',
    profile: 'liveness',
    internals: { rules: { isTransferOver: () => false } },
  },
  'slow-disk-hands-to-slower': {
    description: 'a leader with a slow disk transfers leadership to a voter that has persisted no more than it has',
    hazard: 'H87, H125',
    internals: { rules: { isAheadOfStall: () => true } },
  },
  'stuck-leader-stays': {
    description: 'a leader whose state machine hangs never asks another voter to take over',
    hazard: 'H87',
    profile: 'liveness',
    internals: { rules: { isStuck: () => false } },
  },
  'backlog-accepts-leadership': {
    description: 'a node that is far behind in applying its log accepts an offer of leadership',
    hazard: 'H87',
    profile: 'liveness',
    internals: tampered(() => ({
      before: (event) => (event.type === 'applied' ? { ...event, backlogMs: undefined } : event),
    })),
  },
  'heartbeats-keep-leader': {
    description: 'a leader stays while its heartbeats are answered, although its entries never reach a majority',
    hazard: 'H132',
    profile: 'liveness',
    internals: { rules: { isCutOffFromEntries: () => false } },
  },
  'lost-forward-untold': {
    description: 'a follower never reports to its leader that large forwarded commands are being lost',
    hazard: 'H132',
    profile: 'liveness',
    internals: { rules: { isForwardOverdue: () => false } },
  },
  'every-candidate-disturbs': {
    description: 'every vote request is marked as a leadership transfer, which bypasses leader stickiness',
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
