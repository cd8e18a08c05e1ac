// The interface shared by the parts of ClusterState. A part is replicated: it computes the same state on every node,
// from its commands alone.
import type { ApplyContext } from '../../interfaces/state-machine.js'
import type { BudgetUsage, StateLimits } from './budgets.js'

/**
 * One incarnation of a process: from its `hello` until it closes the cluster, restarts, or misses its heartbeats for
 * too long. Numbers are never reused, so a dead incarnation's in-flight commands can't be mistaken for its successor's.
 */
export type Incarnation = number

/**
 * Information about the log entry being applied, passed to each part of the state machine (locks, maps and so on). The
 * object is reused, so don't keep a reference.
 */
export interface PartContext extends ApplyContext {
  /** Returns a new fencing token, greater than all earlier tokens for locks, roles and `once` jobs. */
  nextToken(): number
  /** The state version at this log entry. The entry is always applied under that version's rules, even on replay. */
  readonly version: number
  /** The replicated storage limits, which are enforced from state version 4. */
  readonly limits: StateLimits
  /** Returns whether the state may grow by this many bytes of heap. Enforced from state version 4. */
  fitsInMemory(bytes: number): boolean
}

export interface StatePart<Command, Answer> {
  /**
   * Applies a command. `process` identifies the process that proposed it, which is guaranteed to still be registered.
   */
  apply(command: Command, process: Incarnation, context: PartContext): Answer
  /**
   * Releases everything held by a process whose registration has ended. `isClosed` is true if the process shut down
   * cleanly.
   */
  processEnded(process: Incarnation, context: PartContext, isClosed: boolean): void
  /**
   * Returns the earliest time on the replicated clock at which an item expires, or null if none does. The leader
   * appends an entry at that time if there are no other writes, so that the clock advances.
   */
  nextDue(): number | null
  /**
   * Processes the items that are due by `context.timestamp`, such as expired keys, up to a fixed number per command.
   * Called before each command is applied.
   */
  takeDue?(context: PartContext): void
  /**
   * A hash that is equal for equal states, and almost always differs otherwise. It is maintained incrementally, since
   * it is read between entries. A part added after version 1 has an empty digest while in its initial state, and is
   * then omitted from digests and snapshots.
   */
  readonly digest: string
  /**
   * The estimated memory of this part of the state, which counts toward `memoryBytes`. It must depend only on
   * replicated data and take O(1) to compute. A part that defines it must be added to the sum in
   * `ClusterState.heapBytes`.
   */
  readonly heapBytes?: number
  /**
   * How much of `heapBytes` is a bounded history of past changes. This amount doesn't count against the share of
   * `memoryBytes` that each part of the state is guaranteed.
   */
  readonly historyBytes?: number
  /** Returns how full the budgets of this part of the state are. */
  usage?(limits: StateLimits): readonly BudgetUsage[]
  /**
   * Returns the state as of the call, as plain objects for `load`. They are encoded while later commands are being
   * applied.
   */
  save(): Iterable<object>
  /**
   * Restores one record from a snapshot. Called on a new, empty instance, once for each object that `save` returned.
   */
  load(record: object): void
}
