// Restarts the deadline of a call for as long as the call makes progress.
import type { AnyRaftNode } from '../node/raft-node.js'
import { progressMark } from '../node/reporting/progress-text.js'

/** Interval between two checks of a call's progress. */
const POLL_MS = 250

/** Calls `onProgress` each time that `hasAdvanced` returns true. Returns a function that ends the checks. */
export function pollProgress(hasAdvanced: () => boolean, onProgress: () => void): () => void {
  const timer = setInterval(() => {
    if (hasAdvanced()) onProgress()
  }, POLL_MS)
  return () => clearInterval(timer)
}

/** Returns a check of whether the node's snapshot has begun, advanced or ended since the previous check. */
export function snapshotWatch(node: AnyRaftNode): () => boolean {
  let mark = progressMark(node.status().snapshotProgress)
  return () => {
    const before = mark
    mark = progressMark(node.status().snapshotProgress)
    return mark !== before
  }
}
