// Wrappers around the parts that a simulated node gets. Seeded bugs of stores, transports, clocks and state machines are such
// wrappers. A run without a bug has none.
import type { NodeId } from '../../core/types.js'
import type { Clock } from '../../interfaces/clock.js'
import type { LogStore } from '../../interfaces/log-store.js'
import type { SnapshotStore } from '../../interfaces/snapshot-store.js'
import type { StateMachine } from '../../interfaces/state-machine.js'
import type { Transport } from '../../interfaces/transport.js'
import type { LogFiles } from '../../stores/wal/log-files.js'
import type { TcpPlatform } from '../../transports/tcp/platform.js'
import type { SimulationRandom } from '../base/prng.js'
import type { Timeline } from '../world/timeline.js'
import type { VirtualDisk } from '../disk/virtual-disk.js'

/** The incarnation whose part is wrapped. */
export interface WrappedProcess {
  readonly id: NodeId
  readonly incarnation: number
  readonly timeline: Timeline
  /** The disk, which survives the incarnation. */
  readonly disk: VirtualDisk
  readonly clock: Clock
  readonly random: SimulationRandom
}

/** Each takes the correct part and returns what the node gets instead. */
export interface ProcessWrappers {
  readonly logStore?: ((store: LogStore, process: WrappedProcess) => LogStore) | undefined
  /** The files under the append-only log, in runs that have one. */
  readonly logFiles?: ((files: LogFiles) => LogFiles) | undefined
  readonly snapshotStore?: ((store: SnapshotStore, process: WrappedProcess) => SnapshotStore) | undefined
  readonly transport?: ((transport: Transport, process: WrappedProcess) => Transport) | undefined
  /** The platform under the shipped TCP transport, in runs that use it. */
  readonly tcpPlatform?: ((platform: TcpPlatform) => TcpPlatform) | undefined
  readonly clock?: ((clock: Clock, process: WrappedProcess) => Clock) | undefined
  readonly stateMachine?:
    | ((machine: StateMachine<unknown, unknown>, process: WrappedProcess) => StateMachine<unknown, unknown>)
    | undefined
}
