// The interface that all measured systems implement.
import type { Load } from '../measure/load.js'
import type { Workload } from './comparisons.js'

/** Throughput, latencies and failed calls. Failed calls are excluded from the other figures. */
export interface Measurement extends Pick<Load, 'operations' | 'perSecond' | 'p50Us' | 'p99Us' | 'failed' | 'failure'> {
  /** Missing if the load generator doesn't report it. */
  readonly p999Us?: number
  /** V8's full garbage collections in all processes. Only for the helios-* systems. */
  readonly fullCollections?: number
}

export const NODES = 3
/** Size of a command, unless the workload names another. */
export const COMMAND_BYTES = 256
/** Size of the key space, small enough that nearly all keys exist by the time they are read. */
export const KEYS = 10_000

export interface System<W = Workload, M extends Measurement = Measurement> extends AsyncDisposable {
  /** Pids of the servers. The load generator runs either inside a server or in a separate process that isn't listed. */
  readonly pids: readonly number[]
  /**
   * Starts a CPU profile of the leader if `file` is null; otherwise stops it and writes it to `file`. Node systems
   * only.
   */
  profile?(file: string | null): Promise<unknown>
  /** Resolves with the leader and one follower. Only for Node servers that get a per-component breakdown. */
  leaderAndFollower?(): Promise<readonly [Member, Member]>
  /** Pauses the system's processes until `resume`. */
  pause(): void
  resume(): void
  /** Runs a workload for `seconds` and resolves with the results. */
  measure(workload: W, seconds: number): Promise<M>
}

/** One process of a Node-based system. */
export interface Member {
  readonly pid: number | undefined
  /** Like `System.profile`, for this process. */
  profile(file: string | null): Promise<unknown>
}

export interface SystemOptions {
  /** A directory on the disk under test. */
  readonly directory: string
}
