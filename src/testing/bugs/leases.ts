// Seeded bugs in leases (thesis §6.4.1). Each lets a new leader be elected while the old one still serves lease reads.
// Bugs in which a restart loses a lease promise are in `restarts.ts`.
import type { BugTable } from './seeded-bug.js'
import { received, tampered, withFields } from './tampered-core.js'

export const LEASE_BUGS: BugTable = {
  'lease-from-receipt': {
    description: 'a lease counts from when the answer came, not from when the leader had sent what it answers',
    hazard: 'H68',
    profile: 'lease',
    internals: { rules: { leaseBegins: (_sentMs, receivedMs) => receivedMs } },
  },
  'lease-by-stickiness-alone': {
    description:
      'a voter keeps no promise: it defends its leader for an election timeout of its own, as without leases',
    hazard: 'H117',
    profile: 'lease',
    internals: { rules: { isPromiseKept: () => false } },
  },
  'lease-ended-by-reset': {
    description: 'a voter that sees the connection of its leader end owes it nothing any more',
    hazard: 'H117',
    profile: 'lease',
    internals: tampered(({ state }) => ({
      before: (event) => {
        const isOfLeader = event.type === 'peerStatus' && event.status === 'reset' && event.peer === state.leaderId
        if (isOfLeader) state.promisedUntil = Number.NEGATIVE_INFINITY
        return event
      },
    })),
  },
  'lease-during-transfer': {
    description: 'a leader keeps using its lease after it told another one to campaign',
    hazard: 'H20, H117',
    profile: 'lease',
    internals: tampered(({ state }) => ({
      after: () => {
        state.hasEndedLease = false
      },
    })),
  },
  'lease-as-long-as-promised': {
    description:
      'a leader counts on a promise for as long as it was made, although the clock of the voter may be faster',
    hazard: 'H68',
    profile: 'lease',
    internals: tampered(({ options }) => ({
      before: (event) => {
        const leaseMs = received(event, 'heartbeatResponse')?.leaseMs ?? 0
        return withFields(event, 'heartbeatResponse', { leaseMs: leaseMs * (1 + options.maxClockDriftRatio) })
      },
    })),
  },
  'lease-through-suspend': {
    description: 'a leader trusts a clock that stood still while its machine was suspended',
    hazard: 'H117',
    profile: 'lease',
    internals: { rules: { isClockJump: () => false } },
  },
}
