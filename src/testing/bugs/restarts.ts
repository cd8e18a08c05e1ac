// Seeded bugs in the state that a restart or a snapshot install must restore. Bugs in restoring votes, boot counts,
// configurations, sessions, versions and the log itself are in the files for those topics.
import { lastTerm } from '../../core/log-trail.js'
import type { CoreState } from '../../core/state.js'
import type { BugTable } from './seeded-bug.js'
import { tampered } from './tampered-core.js'

export const RESTART_BUGS: BugTable = {
  'promise-forgotten-at-restart': {
    description: 'a voter that restarts knows nothing of what it promised its leader',
    hazard: 'H69',
    profile: 'lease',
    internals: atStart((state) => {
      state.promisedUntil = Number.NEGATIVE_INFINITY
    }),
  },
  'no-promise-after-restart': {
    description:
      'a voter that restarts takes its longest promise for one that is not stored yet, and never promises again',
    hazard: 'H69',
    profile: 'lease',
    internals: atStart((state) => {
      state.persistedLeasePromiseMs = 0
    }),
  },
  'promise-before-durable': {
    description: 'a voter promises its leader more time than its store holds: a restart forgets that',
    hazard: 'H69',
    profile: 'lease',
    internals: { rules: { isPromiseDurable: () => true } },
  },
  'term-forgotten-at-restart': {
    description: 'a node comes back in the term of its last entry, whatever it has seen since',
    hazard: 'H2',
    internals: atStart((state) => {
      const currentTerm = lastTerm(state.log)
      if (currentTerm === state.currentTerm) return
      Object.assign(state, { currentTerm, votedFor: null, persistedHardState: { currentTerm, votedFor: null } })
    }),
  },
  'log-time-stands-still-while-down': {
    description: 'log time resumes where it stopped after a restart, as if no time had passed since',
    hazard: 'H127',
    internals: atStart((state) => {
      if (state.logTime > 0) state.isLogTimeKnown = true
    }),
  },
  'fresh-at-restart': {
    description: 'a node that restarts takes its state for as new as its start',
    hazard: 'H70',
    internals: atStart((state) => {
      state.freshAt = state.now
    }),
  },
  'log-time-forgotten-at-restart': {
    description: 'a node that restarts has only its own clock for log time, whatever the last entry says',
    hazard: 'H127',
    internals: atStart((state) => {
      state.logTime = 0
      state.logAheadMs = -state.now
    }),
  },
  'log-time-not-taken-from-snapshot': {
    description: 'a follower takes no log time from a snapshot that it installs',
    hazard: 'H127',
    profile: 'snapshots',
    internals: tampered(({ state }) => {
      let { logTime, logTimeAt, logAheadMs } = state
      return {
        before: (event) => {
          ;({ logTime, logTimeAt, logAheadMs } = state)
          return event
        },
        after: (_output, event) => {
          if (event.type === 'snapshotInstalled') Object.assign(state, { logTime, logTimeAt, logAheadMs })
        },
      }
    }),
  },
  'installed-configuration-ignored': {
    description: 'a follower keeps the members that it knew before it installed a snapshot',
    hazard: 'H59',
    profile: 'membership',
    internals: tampered(({ state }) => {
      let { quorum } = state
      return {
        before: (event) => {
          quorum = state.quorum
          return event
        },
        after: (_output, event) => {
          if (event.type === 'snapshotInstalled') state.quorum = quorum
        },
      }
    }),
  },
  'log-kept-before-snapshot': {
    description: 'a log that ends before the snapshot, after a crash between the two, is not reset at the start',
    hazard: 'H55',
    profile: 'snapshots',
    internals: {},
    wrappers: {
      logStore: (store) => ({
        open: () => store.open(),
        write: ({ resetTo, ...batch }) =>
          store.write(resetTo === undefined || batch.identity !== undefined ? batch : { resetTo, ...batch }),
        read: (first, last, maxBytes) => store.read(first, last, maxBytes),
        compact: (index) => store.compact(index),
        close: () => store.close(),
      }),
    },
  },
  'founding-forgotten-at-restart': {
    description: 'a founder that restarts forgets whom it still has to bring in',
    hazard: 'H112',
    profile: 'membership',
    internals: atStart((state) => {
      state.founding = null
    }),
  },
}

/** Alters the initial state of each incarnation of a node. */
function atStart(forget: (state: CoreState) => void): ReturnType<typeof tampered> {
  return tampered(({ state }) => {
    forget(state)
    return {}
  })
}
