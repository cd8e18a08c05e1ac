// What the parts of ClusterState have in common. A part is replicated: it computes the same on every node, from its commands alone.
import type { ApplyContext } from '../../interfaces/state-machine.js'

/**
 * One life of a process: from when it says that it is there until it closes the cluster, restarts, or was silent for
 * too long. No number is ever given twice, so what a dead process still has under way can't be mistaken for the next
 * one's.
 */
export type Incarnation = number

/** The position of an entry in the log, for a part that is applying it. */
export interface PartContext extends ApplyContext {
  /** A new token, greater than all earlier ones from any part. */
  nextToken(): number
}

export interface StatePart<Command, Answer> {
  /** `process` has proposed the command, and is alive. */
  apply(command: Command, process: Incarnation, context: PartContext): Answer
  /** Releases everything tied to this life of a process. `isClosed`: it closed cleanly. */
  processEnded(process: Incarnation, context: PartContext, isClosed: boolean): void
  /**
   * Log time at which something ends; null for never. The leader makes sure that log time gets there, even when nobody
   * writes.
   */
  nextDue(): number | null
  /** Ends what is due by `context.timestamp`: at most a stated number at each entry. Called before each command. */
  takeDue(context: PartContext): void
  /**
   * The same for equal states, and almost always different for different ones. Kept up to date, since it is read
   * between two entries. Empty while a part that version 1 doesn't have is still in its initial state: it is then left
   * out of digests and snapshots.
   */
  readonly digest: string
  /** Its state at the call, as plain objects for `load`. They are encoded while later commands are applied. */
  save(): Iterable<object>
  /** Takes the next object of `save` into a new part. */
  load(record: object): void
}
