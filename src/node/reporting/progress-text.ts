// Reads and describes the progress of a snapshot. A status may come from another release or another program, so
// malformed progress data is ignored.
import { bytes } from './number-text.js'

/** What `snapshotProgress` of a node and `snapshotTransfer` of a peer have in common. */
export interface ByteProgress<Activity extends string = string> {
  readonly activity: Activity
  readonly doneBytes: number
  readonly totalBytes: number | null
}

/** Returns the progress if it is well-formed and its activity is one of the given activities; otherwise null. */
export function progressIn<Activity extends string>(
  value: unknown,
  ...activities: readonly Activity[]
): ByteProgress<Activity> | null {
  const { activity: given, doneBytes, totalBytes = null } = (value ?? {}) as Readonly<Record<string, unknown>>
  const activity = activities.find((each) => each === given)
  if (activity === undefined || !isCount(doneBytes) || (totalBytes !== null && !isCount(totalBytes))) return null
  return { activity, doneBytes, totalBytes }
}

export function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0
}

/** Returns the progress in percent, rounded down so that 100 means complete; null while the size is unknown. */
export function percentOf({ doneBytes, totalBytes }: ByteProgress): number | null {
  if (totalBytes === null) return null
  return doneBytes >= totalBytes ? 100 : Math.floor((100 * doneBytes) / totalBytes)
}

/** Returns `1.2 GB of 5 GB (24%)`, or `1.2 GB so far` while the size is unknown. */
export function progressText(progress: ByteProgress): string {
  const { doneBytes, totalBytes } = progress
  return `${bytes(doneBytes)} ${totalBytes === null ? 'so far' : `of ${bytes(totalBytes)} (${percentOf(progress)}%)`}`
}
