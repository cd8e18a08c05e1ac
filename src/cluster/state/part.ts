// What the parts of ClusterState have in common. A part is replicated: it computes the same on every node, from its commands alone.
import type { ApplyContext } from '../../interfaces/state-machine.js'

/**
 * One life of a process: from when it says that it is there until it closes the cluster, starts anew, or was silent for too long. No
 * number is ever given twice, so what a dead process still has under way can't be taken for the next one's.
 */
export type ProcessKey = number

/** The place of an entry in the log, for what a part does at it. */
export interface PartContext extends ApplyContext {
  /** A number for what is given to somebody: greater than all before it, of whatever part. */
  nextToken(): number
}

export interface StatePart<Command, Answer> {
  /** `process` has proposed the command, and lives. */
  apply(command: Command, process: ProcessKey, context: PartContext): Answer
  /** All that hangs on this life of a process is free. `isClosed`: it ended in good order. */
  processEnded(process: ProcessKey, context: PartContext, isClosed: boolean): void
  /** Log time at which something ends; null for never. The leader sees to it that log time gets there, also when nobody writes. */
  nextDue(): number | null
  /** Ends what is due by `context.timestamp`: at most a stated number at each entry. Called before each command. */
  takeDue(context: PartContext): void
  /**
   * The same for equal states, and as good as always another one for others. Kept up to date, since it is read between two entries.
   * Empty while a part that version 1 doesn't have is as it was made: it is then left out of digests and snapshots.
   */
  readonly digest: string
  /** Its state at the call, as plain objects for `load`. They are encoded while later commands are applied. */
  save(): Iterable<object>
  /** Takes the next object of `save` into a new part. */
  load(record: object): void
}
