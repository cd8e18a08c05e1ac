// Checks, across the incarnations of one node, that a restart keeps a commit index that blocks an election (H131), and
// that the node doesn't stop for damaged entries that it has already applied.
import { mayLead } from '../../core/disk-rollback.js'
import { RULES } from '../../core/rules.js'
import type { CoreView } from '../../core/state.js'
import type { LogIndex } from '../../core/types.js'
import type { RaftError } from '../../errors.js'

interface CheckedDisk {
  /** Identifies the disk's contents: a new object after each wipe or rollback. */
  readonly held: object
  readonly rottenIndex: LogIndex | null
}

export class EvidenceChecker {
  readonly #disk: CheckedDisk
  /** The known commit index that keeps this leaderless node from being elected, and the time at which that began. */
  #blocking: { readonly index: LogIndex; readonly since: number } | null = null
  /** The known commit index that must survive a restart on this disk. */
  #owed: { readonly index: LogIndex; readonly held: object } | null = null
  #lastApplied: LogIndex = 0

  constructor(disk: CheckedDisk) {
    this.#disk = disk
  }

  /** Returns what is wrong with the initial state of an incarnation, or null. */
  startProblem({ knownCommitIndex, log }: CoreView): string | null {
    this.#blocking = null
    this.#lastApplied = 0
    const owed = this.#owed
    if (owed?.held !== this.#disk.held || Math.max(knownCommitIndex, log.lastIndex) >= owed.index) return null
    return `it lacked entries that it knew to be committed up to ${owed.index}, and knows of only ${knownCommitIndex} after a restart`
  }

  /** Tracks whether a known commit index blocks the node's election. Called after each step of the core. */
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
   * Returns why a running node should have survived this error, or null. An error with a cause is a failed repair,
   * which may stop the node.
   */
  fatalProblem({ code, cause }: RaftError): string | null {
    const { rottenIndex } = this.#disk
    if (code !== 'RAFT_CORRUPTION' || cause !== undefined || rottenIndex === null) return null
    return rottenIndex <= this.#lastApplied ? `it stopped for damaged entry ${rottenIndex}, which it had applied` : null
  }
}
