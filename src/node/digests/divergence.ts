// Describes which members have the same state at one index, for reports.
import type { LogIndex, NodeId } from '../../core/types.js'
import type { Hashes } from './state-hashes.js'

/** Members whose states differ after applying the same entries. */
export interface Divergence {
  /** The index at which their digests differed. */
  readonly index: LogIndex
  /** The last index at which this leader saw them agree; 0 for none. */
  readonly agreedIndex: LogIndex
  /** Members grouped by state, largest group first. After a failed replay check, just that member. */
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

/** Groups the members by summary, largest group first. */
export function groupsOf<Summary>(summaries: ReadonlyMap<NodeId, Summary>): Divergence['groups'] {
  const groups = new Map<Summary, NodeId[]>()
  for (const [id, summary] of summaries) groups.set(summary, [...(groups.get(summary) ?? []), id])
  const sorted = [...groups.values()].map((ids) => ids.toSorted())
  return sorted.toSorted((one, other) => other.length - one.length || (String(one) < String(other) ? -1 : 1))
}

/**
 * Groups the members by their hashes under the keys that differ, and returns the keys that it has used. A member that
 * lacks the first key is left out, and so is a later key that not all of the remaining members have.
 */
export function groupByKeys(
  answers: ReadonlyMap<NodeId, { readonly hashes: Hashes }>,
  differingKeys: readonly number[],
): { readonly groups: Divergence['groups']; readonly keys: readonly number[] } {
  const [first = 0] = differingKeys
  const members = [...answers].filter(([, { hashes }]) => hashes.has(first))
  const keys = differingKeys.filter((key) => members.every(([, { hashes }]) => hashes.has(key)))
  const summaries = new Map(members.map(([id, { hashes }]) => [id, keys.map((key) => hashes.get(key)).join()]))
  return { groups: groupsOf(summaries), keys }
}
