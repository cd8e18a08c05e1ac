// Compares the digests and hashes of one index to find out which members have the same state.
import type { LogIndex, NodeId } from '../../core/types.js'
import type { Hashes } from './state-hashes.js'

/** Members whose states differ after applying the same entries. */
export interface Divergence {
  /** The index at which their digests differed. */
  readonly index: LogIndex
  /** The last index at which this leader saw them agree; 0 for none. */
  readonly agreedIndex: LogIndex
  /** Members grouped by state, largest group first. */
  readonly groups: readonly (readonly NodeId[])[]
  /**
   * The top-level fields that differ, such as `count`, or `orders/total` in a part. Set only for a `createStateMachine`
   * without a `digest`.
   */
  readonly fields?: readonly string[] | undefined
}

/** A top-level field of a plain state that isn't compared, or not all of it. */
export interface UncomparedField {
  readonly field: string
  readonly reason: string
}

/** What the members have answered for one index. */
interface Answers extends Pick<Divergence, 'fields'> {
  /** A summary of each member's state. */
  readonly summaries: ReadonlyMap<NodeId, string>
}

/** Follows one leader's comparisons, either of digests or of hashes. */
export class DivergenceTracker {
  /** The latest divergence; null if the members agree. */
  current: Divergence | null = null
  #agreedIndex: LogIndex = 0
  readonly #onDiverged: (divergence: Divergence) => void

  /** @param onDiverged - called when members begin to differ, or are grouped in another way */
  constructor(onDiverged: (divergence: Divergence) => void) {
    this.#onDiverged = onDiverged
  }

  reset(): void {
    this.current = null
    this.#agreedIndex = 0
  }

  /** Records a comparison. Returns its result among the members that answered; null if they agree. */
  record(index: LogIndex, members: readonly NodeId[], { summaries, fields }: Answers): Divergence | null {
    const groups = groupsOf(summaries)
    const before = this.current
    if (groups.length > 1) {
      this.current = { index, agreedIndex: this.#agreedIndex, groups, ...(fields && { fields }) }
      if (before?.groups.join('|') !== groups.join('|')) this.#onDiverged(this.current)
      return this.current
    }
    const missing = members.filter((id) => !summaries.has(id))
    // Keep reporting the earlier divergence until every member involved in it has answered again, apart from members
    // that were removed.
    if (before?.groups.flat().some((id) => missing.includes(id)) !== true) this.current = null
    if (missing.length === 0) this.#agreedIndex = index
    return null
  }
}

/** Groups the members by summary, largest group first. */
export function groupsOf(summaries: Answers['summaries']): Divergence['groups'] {
  const groups = new Map<string, NodeId[]>()
  for (const [id, summary] of summaries) groups.set(summary, [...(groups.get(summary) ?? []), id])
  const sorted = [...groups.values()].map((ids) => ids.toSorted())
  return sorted.toSorted((one, other) => other.length - one.length || (String(one) < String(other) ? -1 : 1))
}

/**
 * Summarizes each member's state by the fields that differ. A member that hasn't hashed the first of them is left out,
 * and so is a later field that not all of the remaining members have hashed.
 * @param names - the field of each key
 */
export function summarizeHashes(hashes: ReadonlyMap<NodeId, Hashes>, names: ReadonlyMap<number, string>): Answers {
  let members = [...hashes]
  const keys: number[] = []
  const fields = new Set<string>()
  for (const [key, name] of names) {
    const holders = members.filter(([, each]) => each.has(key))
    const differs = new Set(holders.map(([, each]) => each.get(key))).size > 1
    if (!differs || (keys.length > 0 && holders.length < members.length)) continue
    members = holders
    keys.push(key)
    fields.add(name)
  }
  const summaries = new Map(members.map(([id, each]) => [id, keys.map((key) => each.get(key)).join()]))
  return { summaries, fields: [...fields] }
}

/**
 * Whether the largest group contains more than half of the voters. Otherwise there is no way to tell which state is
 * wrong.
 */
export function holdsMajority({ groups }: Divergence, voters: readonly NodeId[]): boolean {
  const [largest = []] = groups
  return voters.filter((id) => largest.includes(id)).length > voters.length / 2
}
