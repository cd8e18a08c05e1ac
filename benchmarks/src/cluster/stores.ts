// The log stores that a cluster under test can use.

export type Store = 'memory' | 'level' | 'wal'
export const STORES: readonly Store[] = ['memory', 'level', 'wal']
/** Stores that survive a crash. */
export const DURABLE_STORES: readonly Store[] = ['level', 'wal']
/** The store that the performance targets are measured with. */
export const BEST_STORE: Store = 'wal'
