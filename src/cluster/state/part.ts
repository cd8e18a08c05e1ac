// The interface shared by the parts of ClusterState. A part is replicated: it computes the same state on every node,
// from its commands alone.
import type { ApplyContext } from '../../interfaces/state-machine.js'

/**
 * One incarnation of a process: from its `hello` until it closes the cluster, restarts, or misses its heartbeats for
 * too long. Numbers are never reused, so a dead incarnation's in-flight commands can't be mistaken for its successor's.
 */
export type Incarnation = number

/** The position of an entry in the log, for a part that is applying it. */
export interface PartContext extends ApplyContext {
  /** Returns a new fencing token, greater than all earlier ones from any part. */
  nextToken(): number
}

export interface StatePart<Command, Answer> {
  /** Applies a command. `process` is the incarnation that proposed it, and is alive. */
  apply(command: Command, process: Incarnation, context: PartContext): Answer
  /** Releases everything tied to this incarnation. `isClosed` is true if it closed cleanly. */
  processEnded(process: Incarnation, context: PartContext, isClosed: boolean): void
  /**
   * Returns the earliest log time at which something expires, or null if nothing does. The leader makes sure that log
   * time reaches it, even without writes.
   */
  nextDue(): number | null
  /** Expires what is due by `context.timestamp`, up to a fixed number per entry. Called before each command. */
  takeDue(context: PartContext): void
  /**
   * A hash that is equal for equal states, and almost always differs otherwise. It is maintained incrementally, since
   * it is read between entries. A part added after version 1 has an empty digest while in its initial state, and is
   * then omitted from digests and snapshots.
   */
  readonly digest: string
  /**
   * Returns the state as of the call, as plain objects for `load`. They are encoded while later commands are being
   * applied.
   */
  save(): Iterable<object>
  /** Loads the next object from `save` into a new part. */
  load(record: object): void
}
