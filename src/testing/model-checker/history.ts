// Facts about a run that the invariants need but no node stores: the leader of each term, every committed entry and the
// term in which it was committed, the index that each read must observe, and the number of crashes. This history is
// immutable and is part of every cluster state.
import type { LogIndex, Term } from '../../core/types.js'
import type { Permutation } from './symmetry.js'

export interface CommittedEntry {
  readonly term: Term
  /** Term of the leader that committed it. */
  readonly inTerm: Term
  /** The quorum that committed the entry, as a bit set: bit n is the node at position n. */
  readonly incoming: number
  /** The outgoing half of that quorum; empty except in joint consensus. */
  readonly outgoing: number
}

export interface History {
  readonly crashes: number
  /** Number of membership changes requested. */
  readonly changes: number
  /** Position of each term's leader, indexed by term - 1; -1 if the term had none. */
  readonly leaders: readonly number[]
  /** The committed entries, indexed by log index - 1. */
  readonly committed: readonly CommittedEntry[]
  /** The commit index when each read was requested, indexed by read id - 1; -1 once the read has finished. */
  readonly asked: readonly LogIndex[]
}

export const NO_HISTORY: History = { crashes: 0, changes: 0, leaders: [], committed: [], asked: [] }

/** Returns a key that is equal for equal histories, after applying the permutation. */
export function historyText(history: History, permutation: Permutation): string {
  const { crashes, changes, leaders, committed, asked } = history
  const names = leaders.map((leader) => (leader < 0 ? '-' : String(permutation[leader]))).join('')
  const entries = committed.map(({ term, inTerm, incoming, outgoing }) => {
    return `${term}.${inTerm}.${renamed(incoming, permutation)}.${renamed(outgoing, permutation)}`
  })
  return `${crashes} ${changes}/${names}/${entries.join()}/${asked.join()}`
}

function renamed(set: number, permutation: Permutation): number {
  let result = 0
  permutation.forEach((to, from) => {
    if ((set & (1 << from)) !== 0) result |= 1 << to
  })
  return result
}
