// Reads and describes the progress of a snapshot. A status may come from another release or another program, so
// malformed progress data is ignored.
import { bytes } from './number-text.js'

/** What `snapshotProgress` of a node and `snapshotTransfer` of a peer have in common. */
export interface ByteProgress<Activity extends string = string> {
  readonly activity: Activity
  readonly doneBytes: number
  readonly totalBytes: number | null
  readonly encodingSteps?: number | undefined
}

/** Returns the progress if it is well-formed and its activity is one of the given activities; otherwise null. */
export function progressIn<Activity extends string>(
  value: unknown,
  ...activities: readonly Activity[]
): ByteProgress<Activity> | null {
  const fields = (value ?? {}) as Readonly<Record<string, unknown>>
  const { activity: given, doneBytes, totalBytes = null, encodingSteps } = fields
  const activity = activities.find((each) => each === given)
  if (activity === undefined || !isCount(doneBytes) || (totalBytes !== null && !isCount(totalBytes))) return null
  return { activity, doneBytes, totalBytes, ...(isCount(encodingSteps) && { encodingSteps }) }
}

/** Returns a text that changes whenever the snapshot advances, even without new bytes; empty if there is no snapshot. */
export function progressMark(progress: ByteProgress | null | undefined): string {
  return progress ? `${progress.doneBytes} ${progress.encodingSteps ?? 0}` : ''
}

export function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0
}

/** Returns the progress in percent, rounded down so that 100 means complete; null while the size is unknown. */
export function percentOf({ doneBytes, totalBytes }: ByteProgress): number | null {
  if (totalBytes === null) return null
  return doneBytes >= totalBytes ? 100 : Math.floor((100 * doneBytes) / totalBytes)
}

/** Returns `1.2 GB of 5 GB (24%)`; while the size is unknown, `1.2 GB so far` or `encoding the state (step 40)`. */
export function progressText(progress: ByteProgress): string {
  const { doneBytes, totalBytes, encodingSteps } = progress
  if (encodingSteps !== undefined) return `encoding the state (step ${encodingSteps})`
  return `${bytes(doneBytes)} ${totalBytes === null ? 'so far' : `of ${bytes(totalBytes)} (${percentOf(progress)}%)`}`
}
