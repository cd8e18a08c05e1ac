// Names, formats and readers of the markers that a node stores next to its log, so that evidence of lost or damaged
// data survives a restart (H131).
import { termAt } from '../../core/log-trail.js'
import { RULES } from '../../core/rules.js'
import type { CoreView, RestoredState } from '../../core/state.js'
import type { LogIndex } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import { CONFLICT_ADVICE } from './failures.js'

/** The marker written when a leader contradicts this node's committed entries. It holds the failed assertion. */
export const CONFLICT_MARKER = 'history-conflict'
/**
 * The marker that exists while this node lacks entries that it knows to be committed. It holds a `KnownCommit` as JSON.
 */
export const KNOWN_COMMIT_MARKER = 'known-commit'
/** The marker written when a state on disk is found damaged. It describes the damage. */
export const DAMAGED_STATE_MARKER = 'damaged-state'
/** The marker with the last answer on which a majority agreed, which the node must reproduce at its next start. */
export const AGREED_STATE_MARKER = 'agreed-state'
/** The same under `onDivergence: 'report'`. It is kept apart, so that it never stops a node after a repair. */
export const REPORTED_STATE_MARKER = 'reported-state'

/** The part of a store's `LogMarkers` that startup uses. */
interface StoredMarkers {
  read(name: string): Promise<string | null>
  describe(name: string): string
}

export type KnownCommit = NonNullable<RestoredState['knownCommit']>

/**
 * Refuses to start a node whose committed entries were found to conflict with its cluster's log, because the cluster
 * would overwrite them.
 * @throws RaftError RAFT_INVARIANT, or what the store throws
 */
export async function refuseAfterConflict(markers: StoredMarkers | undefined): Promise<void> {
  const text = (await markers?.read(CONFLICT_MARKER)) ?? null
  if (markers === undefined || text === null) return
  throw new RaftError(
    'RAFT_INVARIANT',
    `this node stays off, because its cluster contradicted its history (${text.trim()}), and it may hold the last copy of acknowledged ` +
      `writes: ${CONFLICT_ADVICE}; the conflict is recorded in ${markers.describe(CONFLICT_MARKER)}`,
  )
}

/** Reads the recorded commit index; undefined if there is none. @throws RaftError RAFT_CORRUPTION, or what the store throws */
export async function readKnownCommit(markers: StoredMarkers | undefined): Promise<KnownCommit | undefined> {
  const text = (await markers?.read(KNOWN_COMMIT_MARKER)) ?? null
  if (markers === undefined || text === null) return undefined
  const known = parseKnownCommit(text)
  if (known !== null) return known
  throw new RaftError(
    'RAFT_CORRUPTION',
    `the record of committed entries that this node lacks is damaged: once the other voters have a leader, delete ${markers.describe(KNOWN_COMMIT_MARKER)}`,
  )
}

function parseKnownCommit(text: string): KnownCommit | null {
  try {
    const { index, term, toldBy } = JSON.parse(text) as KnownCommit
    const isValid = Number.isSafeInteger(index) && Number.isSafeInteger(term) && typeof toldBy === 'string'
    return isValid ? { index, term, toldBy } : null
  } catch {
    return null
  }
}

/** Returns the highest commit index that a leader has reported, with its term and sender; null if there is none. */
export function knownCommitOf(state: CoreView): KnownCommit | null {
  const { knownCommitIndex: index, knownCommitTerm: term, knownCommitFrom: toldBy } = state
  return toldBy === null ? null : { index, term, toldBy }
}

/** Whether the log up to `lastLogIndex` could hold everything that is known to be committed. */
export function reaches({ log }: CoreView, lastLogIndex: LogIndex, known: KnownCommit): boolean {
  return RULES.holdsKnownCommit({ lastLogIndex, lastLogTerm: termAt(log, lastLogIndex) ?? 0 }, known)
}
