// The ids that `cluster.exclude` keeps out of the cluster. They are the keys of an ordinary map, so that members on
// every state version can apply the commands.
import type { ClusterState } from './cluster-state.js'

/** The map's name, which is too long for applications to use. */
export const EXCLUDED_MAP: string = 'excluded'.padEnd(1_025)

/** Returns whether the id is excluded, according to the local state. */
export function isExcluded({ parts }: ClusterState, id: string): boolean {
  return parts.maps.table(EXCLUDED_MAP)?.entries.has(id) === true
}

/** Returns the excluded ids, sorted. */
export function excludedIds({ parts }: ClusterState): readonly string[] {
  return [...(parts.maps.table(EXCLUDED_MAP)?.entries.keys() ?? [])].sort()
}

/** Explains to an excluded process why it does nothing, and how to undo that. */
export function exclusionText(id: string): string {
  return `'${id}' is excluded from the cluster, and gets no vote, lock, role or job. To undo that, call cluster.readmit('${id}') on a member, and restart this process if it doesn't return`
}
