// What has happened to one incarnation of a member, as seen from its messages and its disk.
import type { DigestVerdict } from '../../../../dist/core/digest-messages.js'
import type { LogIndex, NodeId } from '../../../../dist/core/types.js'
import type { StoredAnswer } from '../../../../dist/node/digests/stored-answer.js'
import type { Ledger } from './releases.js'

interface Start {
  readonly id: NodeId
  readonly isVoter: boolean
  readonly atMs: number
  readonly state: Ledger
  /** The index of the snapshot on its disk. */
  readonly snapshotIndex: LogIndex
  /** The majority's answer on its disk. */
  readonly stored: StoredAnswer | null
}

export class MemberRecord {
  readonly start: Start
  /** The index of the last comparison in which it agreed with a majority; 0 if there is none. */
  agreedIndex: LogIndex = 0
  /** The verdict against it that no agreement has followed; null if there is none. */
  contradiction: DigestVerdict | null = null
  /** Whether it has installed a snapshot that the changed rule has touched. */
  hasForeignChange = false
  /** The indexes at which it has answered a comparison, the latest last. */
  readonly answered: LogIndex[] = []
  #verdict: DigestVerdict | null = null

  constructor(start: Start) {
    this.start = start
  }

  get isEstablished(): boolean {
    return this.agreedIndex > 0
  }

  /** Takes a verdict into account, unless a later one has arrived first. */
  hear(verdict: DigestVerdict): void {
    const { term = 0, number = 0 } = this.#verdict ?? {}
    if (verdict.term < term || (verdict.term === term && verdict.number <= number)) return
    this.#verdict = verdict
    this.contradiction = verdict.outcome === 'agreed' ? null : verdict
    if (verdict.outcome === 'agreed') this.agreedIndex = verdict.index
  }

  /** Whether its disk held enough at the start to reveal a difference that begins at `changedAt`. */
  couldNoticeInReplay(changedAt: LogIndex): boolean {
    const { stored, snapshotIndex } = this.start
    if (stored === null || this.hasForeignChange || stored.index < changedAt) return false
    return snapshotIndex <= stored.index || stored.outvotedIn !== undefined
  }
}
