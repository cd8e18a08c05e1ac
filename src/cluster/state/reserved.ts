// Identifies the library's own records among the application's maps, locks and `once` keys. From state version 5 they
// have reserved space, so that full budgets can't stop the cron job that would empty them. All nodes must agree on
// these values, so changing one needs a new state version.

/** The map in which the node-cron coordinator keeps each task's run history. */
export const CRON_MAP = 'node-cron'
/** How the names of the node-cron coordinator's locks begin. */
export const CRON_LOCK_PREFIX = 'node-cron '

/**
 * The reserve of each kind of record. Within it, a record passes whatever the budgets say; beyond it, the record
 * competes with the application's data.
 */
export const RESERVE: { readonly items: number; readonly mapBytes: number } = {
  /** The number of `once` keys, of lock tickets, and of keys in each map. */
  items: 10_000,
  /** The size of the keys and values of each map. A cron task's history takes about 750 bytes. */
  mapBytes: 4 * 1024 * 1024,
}

/** How many map names beyond the limit only session stores may take, so that a first login succeeds. */
export const SESSION_MAP_NAMES = 16

const LONGEST_APPLICATION_NAME = 1_024

/** Returns whether a map name or `once` key is one that applications can't use: empty, or too long. */
export function isInternalName(name: string): boolean {
  return name === '' || name.length > LONGEST_APPLICATION_NAME
}

/** Returns whether the library itself writes to this map. */
export function isLibraryMap(name: string): boolean {
  return name === CRON_MAP || isInternalName(name)
}

/** Returns whether a map has a reserve. The map with the empty name has none, because it holds the application's jobs. */
export function hasReserve(map: string): boolean {
  return map !== '' && isLibraryMap(map)
}
