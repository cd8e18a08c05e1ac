// Lets reads that start together catch up with the leader once. The node already gives the reads of one turn a common
// round trip, but limits how many may wait.

/** Shares `sync` among the calls of a burst. A call never joins one that has begun, which could precede an acknowledged write. */
export function sharedSync(sync: () => Promise<void>): () => Promise<void> {
  let next: Promise<void> | null = null
  const begin = (): Promise<void> => {
    next = null
    return sync()
  }
  return () => (next ??= Promise.resolve().then(begin))
}
