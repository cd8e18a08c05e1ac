// What all measured systems have in common.
import type { Load } from '../measure/load.js'
import type { Workload } from './comparisons.js'

/** Rate, latencies, and the calls that failed, which the other figures leave out. */
export type Measurement = Pick<Load, 'operations' | 'perSecond' | 'p50Us' | 'p99Us' | 'failed' | 'failure'>

export const NODES = 3
export const COMMAND_BYTES = 256
/** Few enough that nearly all of them exist when they are read. */
export const KEYS = 10_000

export interface System extends AsyncDisposable {
  /** Of its servers. The load is in one of them, or in a process of its own that isn't among them. */
  readonly pids: readonly number[]
  /** Of the leader of a system in Node. Without a file it begins a CPU profile; with a file it ends it and writes it there. */
  profile?(file: string | null): Promise<unknown>
  /** Of a server in Node whose parts are reported. */
  leaderAndFollower?(): Promise<readonly [Member, Member]>
  /** Pauses its processes until `resume`. */
  pause(): void
  resume(): void
  /** Resolves when the load has ended. */
  measure(workload: Workload, seconds: number): Promise<Measurement>
}

/** One process of a system in Node. */
export interface Member {
  readonly pid: number | undefined
  /** As `profile` of a System. */
  profile(file: string | null): Promise<unknown>
}

export interface Place {
  /** On the disk that is measured. */
  readonly directory: string
}
