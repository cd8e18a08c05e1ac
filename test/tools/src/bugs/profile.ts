// Names of the simulation profiles. Each seeded bug names the profile that detects it.

/**
 * Included in the default mix of runs:
 * - `figure8`: five voters, tiny batches, and leaders that crash mid-replication.
 * - `staleReads`: leaders are partitioned or paused while old responses still arrive and clients read from them (H62,
 *   H65, H121).
 * - `elections`: leaders fail faster than votes are delivered, so late and duplicate responses arrive in later
 *   elections (H4, H10, H24).
 * - `lateCopies`: every other message is duplicated, sometimes with a long delay, while leadership keeps changing
 *   (H115).
 * - `divergence`: partitioned leaders accept entries on slow disks, and later have their logs overwritten (figure 7,
 *   H25, H26).
 * - `shortLives`: processes crash and restart faster than messages reach them (H66, H115).
 *
 * Available only as separate profiles:
 * - `liveness`: leaders transfer leadership under client load while peers are slow, down or partitioned (H20).
 * - `snapshots`: logs are compacted every few entries, while processes crash and disks fail (H51, H53).
 * - `membership`: nodes, including the leader, join, leave, rejoin and change suffrage faster than the changes complete
 *   (H39-H48).
 * - `storage`: disks fail, and processes crash at any point, including during startup (H1, H26, H78-H81, H86, H87).
 * - `sessions`: clients retry commands on other nodes until they know the outcome, while leaders crash and logs are
 *   compacted (H72, H114).
 * - `lease`: clients use lease reads while leaders are partitioned, paused, suspended or replaced, or transfer
 *   leadership (H68, H69, H117).
 * - `tcp`: nodes use the built-in TCP transport, while dials hang, fail or reach the wrong node (H94, H95, H115).
 * - `descriptors`: the built-in WalLogStore occasionally fails to open a file.
 * - `disk`: state machines keep their states on disk, under the faults of `snapshots`, `storage`, `sessions` or
 *   `membership`.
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
  | 'disk'

export type Profile =
  | 'default'
  | Bias
  | 'cluster'
  | 'data'
  | 'deployments'
  | 'churn'
  | 'level'
  | 'conflicts'
  | 'rollouts'
  | 'regions'
  | 'transactions'
