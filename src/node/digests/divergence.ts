// Compares the digests of one index to find out which members have the same state.
import type { LogIndex, NodeId } from '../../core/types.js'

/** Members whose states differ after applying the same entries. */
export interface Divergence {
  /** The index at which their digests differed. */
  readonly index: LogIndex
  /** The last index at which this leader saw them agree; 0 for none. */
  readonly agreedIndex: LogIndex
  /** Members grouped by state, largest group first. */
  readonly groups: readonly (readonly NodeId[])[]
}

/** Groups the members by digest. Returns null if all digests are equal. */
export function divergenceOf(
  digests: ReadonlyMap<NodeId, string>,
  at: Pick<Divergence, 'index' | 'agreedIndex'>,
): Divergence | null {
  const groups = new Map<string, NodeId[]>()
  for (const [id, digest] of digests) groups.set(digest, [...(groups.get(digest) ?? []), id])
  if (groups.size < 2) return null
  const sorted = [...groups.values()].map((ids) => ids.toSorted())
  return {
    ...at,
    groups: sorted.toSorted((one, other) => other.length - one.length || (String(one) < String(other) ? -1 : 1)),
  }
}

/**
 * Whether the largest group contains more than half of the voters. Otherwise there is no way to tell which state is
 * wrong.
 */
export function holdsMajority({ groups }: Divergence, voters: readonly NodeId[]): boolean {
  const [largest = []] = groups
  return voters.filter((id) => largest.includes(id)).length > voters.length / 2
}
