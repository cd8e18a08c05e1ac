// The inputs to a status, and what both the status and its explanation derive from them.
import { findMember } from '../../core/configuration.js'
import { currentConfiguration } from '../../core/core.js'
import type { CoreView } from '../../core/state.js'
import type { LogIndex, Member, NodeId } from '../../core/types.js'
import type { UncomparedVoter } from '../digests/comparison-schedule.js'
import type { Phase } from '../digests/divergence-rules.js'
import type { Divergence, UncomparedField } from '../digests/divergence.js'
import type { Skip } from '../failures/divergence-text.js'
import type { FixedOptions } from '../options/options.js'
import type { DelayFigures } from '../platform/delays.js'
import { failureTolerance, weakerHalf } from './failure-tolerance.js'
import type { DiskSpaceStatus } from '../free-space/space-status.js'
import type { PeerStatusFacts } from './peer-status.js'
import type { Standstill } from './standstill.js'
import type { StateVersionStatus } from './version-status.js'

/** The inputs to a status, other than the core's state. */
export interface StatusFacts extends PeerStatusFacts {
  readonly options: Pick<FixedOptions, 'id' | 'ownAddress' | 'joinAs'>
  readonly wallTimeMs: number
  readonly isReady: boolean
  /** Result of the digest check, which compares the members' states. */
  readonly digests: {
    readonly divergence: Divergence | null
    readonly outvotedAt: LogIndex
    readonly phase: Phase
    readonly refusal: string | null
    readonly unconfirmedSkip?: Skip | null
    readonly uncomparedFields?: readonly UncomparedField[]
    readonly uncomparedVoters?: readonly UncomparedVoter[]
  }
  readonly pendingProposals: number
  readonly uncommittedBytes: number
  readonly delays?: DelayFigures | undefined
  readonly diskSpace?: DiskSpaceStatus | undefined
  readonly stateVersion?: StateVersionStatus | undefined
  readonly sessionTable?: { readonly usedBytes: number; readonly limitBytes: number } | undefined
  /** Omitted if nothing tracks how long there has been no leader. */
  readonly standstill?: Standstill | null
  readonly leaderlessSince?: number | null
}

/** Looks up a leader by id. A leader that isn't in the configuration gets an empty address. */
export function memberOf(state: CoreView, id: NodeId): Member {
  const configuration = currentConfiguration(state)
  return findMember(configuration, id) ?? { id, address: '', suffrage: 'voter' }
}

export function isQuorumOk(state: CoreView, facts: StatusFacts): boolean {
  if (state.role === 'leader') return toleranceWithout([], state, facts) >= 0
  return state.leaderId !== null && isRecent(state.leaderContactAt, facts)
}

/** A voter that can't be dialled acknowledges writes, so it keeps the quorum, but may be missing in the next election. */
export function leaderFaultTolerance(state: CoreView, facts: StatusFacts): number {
  const { unreachable = [], refused = [] } = facts
  return isQuorumOk(state, facts) ? Math.max(0, toleranceWithout([...unreachable, ...refused], state, facts)) : -1
}

function toleranceWithout(excluded: readonly NodeId[], { quorum, progress }: CoreView, facts: StatusFacts): number {
  const counts = (id: NodeId): boolean =>
    id === facts.options.id || (isRecent(progress.get(id)?.contactAt ?? null, facts) && !excluded.includes(id))
  return failureTolerance(weakerHalf(quorum, counts), counts)
}

function isRecent(at: number | null, { settings, now }: StatusFacts): boolean {
  return at !== null && now - at < settings.electionTimeoutMs
}
