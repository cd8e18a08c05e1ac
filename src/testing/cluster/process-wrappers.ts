// Wrappers around the components of a simulated node. Seeded bugs in stores, transports, clocks and state machines are
// implemented as wrappers. A run without a seeded bug has none.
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

/**
 * Context passed to a wrapper: the simulated process, from one start to its crash, whose component is being wrapped.
 */
export interface WrappedProcess {
  readonly id: NodeId
  readonly incarnation: number
  readonly timeline: Timeline
  /** The node's disk, which survives crashes and restarts. */
  readonly disk: VirtualDisk
  readonly clock: Clock
  readonly random: SimulationRandom
}

/** Each wrapper takes the correct component and returns the replacement that the node receives. */
export interface ProcessWrappers {
  readonly logStore?: ((store: LogStore, process: WrappedProcess) => LogStore) | undefined
  /** Wraps the files of the write-ahead log, in runs that use it. */
  readonly logFiles?: ((files: LogFiles) => LogFiles) | undefined
  readonly snapshotStore?: ((store: SnapshotStore, process: WrappedProcess) => SnapshotStore) | undefined
  readonly transport?: ((transport: Transport, process: WrappedProcess) => Transport) | undefined
  /** Wraps the platform layer of the built-in TCP transport, in runs that use it. */
  readonly tcpPlatform?: ((platform: TcpPlatform) => TcpPlatform) | undefined
  readonly clock?: ((clock: Clock, process: WrappedProcess) => Clock) | undefined
  readonly stateMachine?:
    | ((machine: StateMachine<unknown, unknown>, process: WrappedProcess) => StateMachine<unknown, unknown>)
    | undefined
}
