// The kinds of faults that a run can use, and their timing settings. `nemesis.ts` injects them.

/** Fault kinds available to any run. */
export const NEMESIS_KINDS = [
  'crash',
  'crashLeader',
  'crashAtEffect',
  'crashCandidate',
  'crashNewLeader',
  'crashAll',
  'crashLoop',
  'stop',
  'isolateLeader',
  'deafLeader',
  'strandLeader',
  'strandWrites',
  'strandCandidate',
  'sleepingMinority',
  'partition',
  'bridge',
  'ring',
  'cut',
  'clog',
  'pause',
  'pauseLeader',
  'clockRate',
  'slowDisk',
  'failWrite',
  'fullDisk',
  'hangDisk',
  'rotDisk',
  'reset',
  'stranger',
] as const

/**
 * All fault kinds. The extra ones are used only by dedicated profiles, because in the default mix they would mask the
 * effects of other kinds.
 */
export type NemesisKind =
  | (typeof NEMESIS_KINDS)[number]
  | 'transfer'
  | 'snapshot'
  | 'crashRotten'
  | 'crashStarting'
  | 'wipe'
  | 'suspend'
  | 'suspendLeader'
  /** Sets the leader's clock to the slowest allowed rate and all others to the fastest. */
  | 'slewApart'
  | 'wallClock'
  | 'address'
  /** A voter restarts before its lease promise expires, and is asked for its vote. */
  | 'crashPromised'
  /** A node installs a snapshot and immediately becomes leader, or crashes during the installation. */
  | 'installLate'
  | MembershipFaultKind

/** Membership changes. `readd`: a member is removed and added again. */
export type MembershipFaultKind = 'add' | 'remove' | 'promote' | 'demote' | 'replace' | 'removeLeader' | 'readd'

export interface NemesisSettings {
  /** Fault kinds for this run. Each injection picks one at random, so a kind listed twice is twice as likely. */
  readonly kinds: readonly NemesisKind[]
  /** Time between two faults, in ms. */
  readonly intervalMs: readonly [min: number, max: number]
  /** Duration of reversible faults (downtime, partitions, pauses), in ms. */
  readonly durationMs: readonly [min: number, max: number]
}

/** Fault kinds that target one arbitrary node. */
export type SingleNodeFaultKind = Extract<
  NemesisKind,
  | 'crashAtEffect'
  | 'crashLoop'
  | 'crashPromised'
  | 'installLate'
  | 'crashStarting'
  | 'wipe'
  | 'pause'
  | 'suspend'
  | 'clockRate'
  | 'slewApart'
  | 'wallClock'
  | 'slowDisk'
  | 'failWrite'
  | 'fullDisk'
  | 'hangDisk'
  | 'rotDisk'
  | 'stranger'
  | 'snapshot'
  | 'address'
>
