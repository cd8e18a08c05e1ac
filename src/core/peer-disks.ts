// What a leader knows of its followers' disk space. A follower repeats its report for as long as space is short, so one
// without a recent report has enough.
import type { Core } from './core.js'
import type { SpaceReport } from './messages.js'
import type { CoreOptions, CoreView } from './state.js'
import type { NodeId } from './types.js'

/**
 * At `reserve`, a disk has no space for additions: it is inside its reserve, or its next snapshot needs the rest. A
 * `full` one accepts no entries.
 */
export type DiskLevel = 'ok' | 'reserve' | 'full'

/** A report of disk space expires after this many election timeouts. */
export const EXPIRY_TIMEOUTS = 4

/** Leader only: records a follower's report. */
export function handleSpaceReport({ state }: Core, from: NodeId, { term, isFull, spareBytes }: SpaceReport): void {
  const progress = state.progress.get(from)
  if (progress === undefined || term !== state.currentTerm) return
  progress.lowDisk = isFull || spareBytes === 0 ? { isFull, reportedAt: state.now } : null
}

/** Returns the level in the peer's latest report, unless that has expired. `ok` for this node. */
export function diskLevelOf(
  { state, options }: { readonly state: CoreView; readonly options: Pick<CoreOptions, 'electionTimeoutMs'> },
  id: NodeId,
): DiskLevel {
  const report = state.progress.get(id)?.lowDisk ?? null
  if (report === null || state.now - report.reportedAt >= EXPIRY_TIMEOUTS * options.electionTimeoutMs) return 'ok'
  return report.isFull ? 'full' : 'reserve'
}
