// Seeded bugs in the rules that handle a rolled-back disk.
import type { BugTable } from './seeded-bug.js'
import { received, tampered, withMessage } from './tampered-core.js'

export const DISK_ROLLBACK_BUGS: BugTable = {
  'leader-without-known-commit': {
    description: 'a node is elected although it or its voter knows of committed entries that it lacks',
    hazard: 'H131',
    profile: 'figure8',
    internals: { rules: { holdsKnownCommit: () => true } },
  },
  'known-commit-lost-at-restart': {
    description: 'a restarted node no longer knows of the committed entries that it lacks',
    hazard: 'H131',
    profile: 'figure8',
    internals: tampered(({ state }) => {
      Object.assign(state, { knownCommitIndex: 0, knownCommitTerm: 0, knownCommitFrom: null })
      return {}
    }),
  },
  'match-survives-lost-entries': {
    description: 'a leader keeps counting acknowledgements from before the disk of a member was rolled back',
    hazard: 'H24, H131',
    internals: { rules: { isMatchDenied: () => false } },
  },
  'late-answer-counts-again': {
    description: 'an acknowledgement from before a disk rollback counts if it arrives during the repair',
    hazard: 'H24, H131',
    profile: 'lateCopies',
    internals: tampered(({ state }) => ({
      before: (event) => {
        const message = received(event, 'appendEntriesResponse')
        const progress = event.type === 'receive' ? state.progress.get(event.from) : undefined
        if (message === null || message.addedAt !== progress?.addedAt) return event
        return withMessage(event, { ...message, addedAt: progress.session })
      },
    })),
  },
  'empty-store-repaired-in-place': {
    description: 'a leader mistakes the empty store of a removed member for a rolled-back disk',
    hazard: 'H19, H131',
    profile: 'membership',
    internals: tampered(({ state }) => ({
      before: (event) => {
        if (event.type !== 'receive' || event.message.type !== 'heartbeatResponse' || event.message.index >= 0)
          return event
        const progress = state.progress.get(event.from)
        if (progress !== undefined) progress.storeId = state.stores.get(event.from)
        return event
      },
    })),
  },
  'vote-beside-known-leader': {
    description: 'a node votes in a term after hearing from the leader of that term',
    hazard: 'H131',
    profile: 'elections',
    internals: { rules: { voteOfFollower: (votedFor) => votedFor } },
  },
}
