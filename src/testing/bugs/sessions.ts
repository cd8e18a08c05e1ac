// Seeded bugs in client sessions: a retry is treated as a new command, results are not cached, or snapshots omit the
// session table.
import type { BugTable } from './seeded-bug.js'

export const SESSION_BUGS: BugTable = {
  'session-retry-renumbered': {
    description: 'a command of a session that is sent again gets a number of its own',
    hazard: 'H114, H71',
    profile: 'sessions',
    internals: { nodeRules: { sequenceOfAttempt: (sequence, attempt) => sequence + attempt - 1 } },
  },
  'session-answer-not-kept': {
    description: 'what a command of a session returned is forgotten: a retry is told that it never ran',
    hazard: 'H114',
    profile: 'sessions',
    internals: { nodeRules: { isSessionAnswerKept: () => false } },
  },
  'sessions-not-in-snapshot': {
    description: 'a snapshot holds the state and not the sessions: a node restored from it has none',
    hazard: 'H51, H114',
    profile: 'sessions',
    internals: { nodeRules: { keepsSessionsInSnapshots: () => false } },
  },
}
