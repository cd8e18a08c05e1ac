// The ids that `cluster.exclude` keeps out of the cluster. They are stored in an ordinary replicated map, so that
// members on every state version can apply the commands. All ids share one key, so that concurrent calls conflict.
// Otherwise each call could pass its safety check, and together they could exclude every voter.
import type { Maps } from './maps/maps.js'

/**
 * The name of the map of excluded ids. It is padded beyond the maximum length of a map name, so that applications can't
 * use it.
 */
export const EXCLUDED_MAP: string = 'excluded'.padEnd(1_025)
export const EXCLUDED_KEY = 'ids'

interface StateWithMaps {
  readonly parts: { readonly maps: Maps }
}

/** What `readmit` needs to add a member again. */
interface FormerMember {
  readonly address: string
  readonly metadata: Readonly<Record<string, string>>
}

/** An excluded id and its former membership details, which are null if it wasn't a member when it was excluded. */
export type Exclusion = readonly [id: string, former: FormerMember | null]

/** Returns the excluded processes according to the local state, and the version of the map key that stores them. */
export function exclusionsOf({ parts }: StateWithMaps): {
  readonly all: readonly Exclusion[]
  readonly version: number
} {
  const entry = parts.maps.table(EXCLUDED_MAP)?.entries.get(EXCLUDED_KEY)
  return { all: (entry?.value ?? []) as readonly Exclusion[], version: entry?.version ?? 0 }
}

/** Returns whether the id is excluded, according to the local state. */
export function isExcluded(state: StateWithMaps, id: string): boolean {
  return exclusionsOf(state).all.some(([each]) => each === id)
}

/** Returns the excluded ids, sorted. */
export function excludedIds(state: StateWithMaps): readonly string[] {
  return exclusionsOf(state)
    .all.map(([id]) => id)
    .toSorted()
}

/** Returns the message that tells an excluded process's operator why the process is idle, and how to readmit it. */
export function exclusionText(id: string): string {
  return `'${id}' is excluded from the cluster, and gets no vote, lock, role or job. To undo that, call cluster.readmit('${id}') on a member, and restart this process if it doesn't return`
}
