// One incarnation of a simulated node: all the state that is lost in a crash.
import type { RaftNode } from '../../node/raft-node.js'
import type { ProcessGate } from '../world/process-gate.js'
import type { VirtualClock } from '../world/virtual-clock.js'
import type { VirtualTransport } from '../world/virtual-network.js'
import type { NodeObserver } from '../checkers/node-observer.js'

/** One run of a node, from start to crash. */
export interface Incarnation<Command, Result, SM> {
  readonly number: number
  readonly node: RaftNode<Command, Result>
  readonly stateMachine: SM
  /** The commands as rewritten by the state machine's `beforePropose`, if it has one. */
  readonly prepared: Command[] | undefined
  /** The errors with which `beforePropose` has refused commands. */
  readonly refusals: Set<unknown>
  /** Describes the command that the state machine was last given. Omitted if the state machine isn't checked. */
  readonly describeCommand?: (() => string) | undefined
  readonly gate: ProcessGate
  readonly transport: VirtualTransport
  readonly clock: VirtualClock
  readonly observer: NodeObserver
  /** Number of pauses so far. A call may miss its deadline if the process paused while it was open. */
  pauseCount: number
  /** Time at which the process's clock was suspended, in simulated ms; null while it is running. */
  suspendedSinceMs: number | null
}
