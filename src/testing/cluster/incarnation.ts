// One life of a simulated node: everything that is lost in a crash.
import type { RaftNode } from '../../node/raft-node.js'
import type { ProcessGate } from '../world/process-gate.js'
import type { VirtualClock } from '../world/virtual-clock.js'
import type { VirtualTransport } from '../world/virtual-network.js'
import type { NodeObserver } from '../checkers/node-observer.js'

/** One life of a node, from its start to its crash. */
export interface Incarnation<Command, Result, SM> {
  readonly number: number
  readonly node: RaftNode<Command, Result>
  readonly stateMachine: SM
  /** Commands as the state machine wants them in the log, where it changes them. */
  readonly prepared: Command[]
  readonly gate: ProcessGate
  readonly transport: VirtualTransport
  readonly clock: VirtualClock
  readonly witness: NodeObserver
  /** Pauses so far. A call may be late if there was one meanwhile. */
  pauseCount: number
  /** When its clock stopped, in simulated ms; null while it runs. */
  suspendedSinceMs: number | null
}
