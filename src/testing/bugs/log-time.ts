// Seeded bugs in log time, the only clock available to a state machine.
import type { BugTable } from './seeded-bug.js'
import { tampered } from './tampered-core.js'

export const LOG_TIME_BUGS: BugTable = {
  'log-time-runs-back': {
    description: 'a leader stamps entries with its own clock, whatever the last entry says',
    hazard: 'H127',
    internals: tampered(({ state }) => ({
      before: (event) => {
        state.logTime = 0
        state.isLogTimeKnown = true
        state.logAheadMs = state.wallAheadMs
        return event
      },
    })),
  },
  'log-time-is-wall-clock': {
    description:
      'a leader stamps entries with its wall clock, and with the last timestamp where that clock came back from a jump',
    hazard: 'H127',
    profile: 'lease',
    internals: tampered(({ state }) => ({
      before: (event) => {
        if ('wallTime' in event) state.logAheadMs = event.wallTime - event.now
        state.isLogTimeKnown = true
        return event
      },
    })),
  },
  'wall-clock-untried': {
    description: 'a leader follows its wall clock at once after a jump, which may be over a moment later',
    hazard: 'H127',
    profile: 'lease',
    internals: { rules: { isWallClockTried: () => true } },
  },
}
