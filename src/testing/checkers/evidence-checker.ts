// Checks two things across the restarts of one node. If the node can't be elected because it lacks entries that it
// knows to be committed, a restart must preserve that knowledge (H131). And the node must not stop because of damaged
// entries that it has already applied.
import { mayLead } from '../../core/disk-rollback.js'
import { RULES } from '../../core/rules.js'
import type { CoreView } from '../../core/state.js'
import type { LogIndex } from '../../core/types.js'
import type { RaftError } from '../../base/errors.js'

interface CheckedDisk {
  /** Identifies the disk's contents: a new object after each wipe or rollback. */
  readonly held: object
  readonly rottenIndex: LogIndex | null
}

export class EvidenceChecker {
  readonly #disk: CheckedDisk
  /**
   * The index that this node knows to be committed but lacks, and since when that has kept it from being elected while
   * there is no leader.
   */
  #blocking: { readonly index: LogIndex; readonly since: number } | null = null
  /** The index that the node must still know to be committed after a restart on this disk. */
  #owed: { readonly index: LogIndex; readonly held: object } | null = null
  #lastApplied: LogIndex = 0

  constructor(disk: CheckedDisk) {
    this.#disk = disk
  }

  /** Returns what is wrong with the node's state right after a start, or null. */
  startProblem({ knownCommitIndex, log }: CoreView): string | null {
    this.#blocking = null
    this.#lastApplied = 0
    const owed = this.#owed
    if (owed?.held !== this.#disk.held || Math.max(knownCommitIndex, log.lastIndex) >= owed.index) return null
    return `it lacked entries that it knew to be committed up to ${owed.index}, and knows of only ${knownCommitIndex} after a restart`
  }

  /**
   * Tracks whether the node can't be elected because it lacks entries that it knows to be committed. Called after each
   * step of the core.
   */
  onStep(state: CoreView, electionTimeoutMs: number): void {
    const { now, leaderId, knownCommitIndex: index } = state
    this.#lastApplied = state.lastApplied
    const lacksEntries = !mayLead({ state, rules: RULES })
    if (state.log.lastIndex >= (this.#owed?.index ?? 0)) this.#owed = null
    if (!lacksEntries || leaderId !== null) this.#blocking = null
    else if (this.#blocking?.index !== index) this.#blocking = { index, since: now }
    else if (now - this.#blocking.since >= electionTimeoutMs) this.#owed = { index, held: this.#disk.held }
  }

  /**
   * Returns why a running node should have survived this error, or null. An error with a `cause` comes from a failed
   * repair, which is a valid reason to stop.
   */
  fatalProblem({ code, cause }: RaftError): string | null {
    const { rottenIndex } = this.#disk
    if (code !== 'RAFT_CORRUPTION' || cause !== undefined || rottenIndex === null) return null
    return rottenIndex <= this.#lastApplied ? `it stopped for damaged entry ${rottenIndex}, which it had applied` : null
  }
}
