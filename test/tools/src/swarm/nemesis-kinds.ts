// The kinds of harm that a run may draw, and how often they come. `nemesis.ts` does the harm.

/** Every kind of harm that a run may have. */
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

/** Kinds for profiles of their own. In the mix of all runs they would hide the effects of other kinds. */
export type NemesisKind =
  | (typeof NEMESIS_KINDS)[number]
  | 'transfer'
  | 'snapshot'
  | 'crashRotten'
  | 'crashStarting'
  | 'wipe'
  | 'suspend'
  | 'suspendLeader'
  /** The leader's clock as slow as allowed, all others as fast as allowed. */
  | 'slewApart'
  | 'wallClock'
  | 'address'
  /** A voter is back before what it promised its leader is over, and is asked for its vote. */
  | 'crashPromised'
  /** A node installs a snapshot and leads at once, or dies in the middle of that. */
  | 'installLate'
  | MembershipHarm

/** Membership changes. `readd`: a member is removed and added again. */
export type MembershipHarm = 'add' | 'remove' | 'promote' | 'demote' | 'replace' | 'removeLeader' | 'readd'

export interface NemesisSettings {
  /** Kinds of this run. One is picked each time, so a kind that is listed twice is twice as likely. */
  readonly kinds: readonly NemesisKind[]
  /** Time between two faults, in ms. */
  readonly intervalMs: readonly [min: number, max: number]
  /** How long reversible harm lasts, in ms: downtime, partitions, pauses. */
  readonly durationMs: readonly [min: number, max: number]
}

/** Harm to any one node. */
export type HarmToOne = Extract<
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
