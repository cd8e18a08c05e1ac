// What a seed decides before a run begins, as plain data. How it is drawn is in `swarm.ts`.
import type { ClusterShape } from '../cluster/fault-plan.js'
import type { NemesisSettings } from './nemesis-kinds.js'
import type { SessionSettings } from './session-clients.js'
import type { DiskSpeed } from '../disk/virtual-disk.js'
import type { LinkFaults } from '../world/link-faults.js'
import type { WorkloadSettings } from './workload.js'

/**
 * In the mix of all runs:
 * - `figure8`: five voters, tiny batches, leaders that crash with half their work done.
 * - `staleReads`: leaders that are cut off or paused, while old answers still arrive and clients read from them (H62, H65, H121).
 * - `elections`: leaders fall faster than votes travel, so that late and doubled answers meet later elections (H4, H10, H24).
 * - `lateCopies`: every other message arrives twice, some of them late, and leaders come and go meanwhile (H115).
 * - `divergence`: leaders that are cut off accept entries on slow disks, and find their logs replaced (figure 7, H25, H26).
 * - `shortLives`: processes die and come back faster than messages to them travel (H66, H115).
 *
 * Only as profiles of their own:
 * - `liveness`: leaders hand over while others are slow, down or cut off, and clients go on (H20).
 * - `snapshots`: logs are compacted every few entries, while processes die and disks fail (H51, H53).
 * - `membership`: nodes join, leave, come again and change sides faster than changes take, the leader among them (H39-H48).
 * - `storage`: disks fail, and processes die at any moment, also while they start (H1, H26, H78-H81, H86, H87).
 * - `sessions`: clients repeat commands on other nodes until they know the outcome, while leaders die and logs are compacted (H72, H114).
 * - `lease`: clients read by lease while leaders are cut off, paused or suspended, hand over and are replaced (H68, H69, H117).
 * - `tcp`: nodes speak by the shipped TCP transport, while dials hang, fail and lead to other nodes (H94, H95, H115).
 * - `descriptors`: the shipped WalLogStore can't open a file now and then.
 */
export type Bias =
  | 'figure8'
  | 'staleReads'
  | 'elections'
  | 'lateCopies'
  | 'divergence'
  | 'shortLives'
  | 'liveness'
  | 'snapshots'
  | 'membership'
  | 'storage'
  | 'sessions'
  | 'lease'
  | 'tcp'
  | 'descriptors'

export interface SwarmLimits {
  readonly appendEntries: number
  readonly inflightMessages: number
  readonly appendBytes: number
  readonly inflightBytes: number
  readonly commandBytes: number
  readonly uncommittedBytes: number
}

/** Everything that is drawn for one run. */
export interface SwarmSettings {
  /** Null for none. */
  readonly bias: Bias | null
  readonly shape: ClusterShape & {
    readonly options: { readonly electionTimeoutMs: number; readonly heartbeatIntervalMs: number }
  }
  readonly links: LinkFaults
  readonly disk: DiskSpeed
  /** Share of such runs whose disks hold the records of the shipped LevelLogStore. */
  readonly levelRatio: number
  /** Share of the other runs whose disks hold the files of the shipped WalLogStore. */
  readonly walRatio: number
  readonly nemesis: NemesisSettings
  readonly workload: WorkloadSettings
  /** Clients that write through sessions; none if undefined. */
  readonly sessions?: SessionSettings | undefined
  /** Each life of a node draws an election timeout of its own. */
  readonly mixesTimings?: boolean | undefined
  /** Nodes speak by the shipped TCP transport, over virtual sockets. */
  readonly usesTcp?: boolean | undefined
  /** The cluster is founded while faults go on. Without this, few runs are like that. */
  readonly foundsUnderFaults?: boolean | undefined
  /** From the second start of a process on it runs a program with a newer version of the state machine. */
  readonly mixesVersions?: boolean | undefined
  /** Length of the part with faults, ms, and most events in it. */
  readonly durationMs: number
  readonly maxEvents: number
}
