// The logs of one run of testStateMachine. In a cluster, one node calls `beforePropose` and one decides on an upgrade,
// and the others follow the log. Likewise, the first replica to reach a position decides what comes next, and the
// others reuse that. So `beforePropose` may read a clock or draw random numbers.
import type { LogIndex } from '../../core/types.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import { declaredVersionOf } from '../../node/application/declared-version.js'
import type { Arbitrary, FastCheck } from '../base/fast-check.js'
import type { Machine, Traits } from './state-machine-instances.js'
import type { Proposal, Proposer } from './state-machine-proposals.js'

/** The latest command after which a generated upgrade takes place. It is early, so that most commands follow it. */
const LAST_UPGRADE = 6

/** Timestamp of the first entry of each log, in ms since the Unix epoch. */
const FIRST_TIMESTAMP = 1_700_000_000_000

/** The log time between two commands in half of the runs. */
export const DEFAULT_STEP_MS = 1_000

/** The log time between two commands in the other runs, so that timestamps tie, and deadlines pass. */
const OTHER_STEPS_MS = [0, 60_000, 7 * 3_600_000]

/** Holds the cluster at an older state machine version for its first commands, as an outdated member would. */
export interface Upgrade {
  readonly from: number
  readonly afterCount: number
}

/** A point in a log. Replicas that were given the same commands share one. */
export interface Position {
  readonly index: LogIndex
  /** The state machine version for the next command, and for a snapshot or digest at this point. */
  readonly version: number
  /** The state machine's `wantedVersion` at this point. */
  readonly wantedVersion: number
  /** The number of commands before this point. */
  readonly commandCount: number
  readonly upgrades: readonly Upgrade[]
  /** The outcome of each generated command that was proposed at this point. */
  readonly proposals: Map<unknown, Proposal>
  readonly next: Map<Proposal, Position>
}

export interface Start {
  /** The log index before the first command. */
  readonly baseIndex: LogIndex
  /** Whether the log stays at the run's first version, so that no snapshot from another log has an older one. */
  readonly isLagging: boolean
  /** The version of the whole log, in place of the run's upgrades. */
  readonly version?: number | undefined
  /** With `version`: an older version, at which the log begins. */
  readonly upgrade?: Upgrade | undefined
}

export class History {
  /** The number of commands that the run's replicas have been given, which measures the cost of the run. */
  commandCount = 0
  readonly #proposer: Proposer
  readonly #upgrades: readonly Upgrade[]
  readonly #stepMs: number
  readonly #starts = new Map<string, Position>()
  /** The timestamps that `setGap` has chosen, in place of the even steps. */
  readonly #timestamps = new Map<LogIndex, number>()

  constructor(proposer: Proposer, upgrades: readonly Upgrade[], stepMs: number) {
    this.#proposer = proposer
    this.#upgrades = upgrades
    this.#stepMs = stepMs
  }

  contextOf({ index, version }: Pick<Position, 'index' | 'version'>): ApplyContext {
    return { index, term: 1, timestamp: this.#timestampOf(index), version }
  }

  /** Sets the log time between an entry and the one before it. Call it for each entry of the run, in order. */
  setGap(index: LogIndex, gapMs: number): void {
    this.#timestamps.set(index, this.#timestampOf(index - 1) + gapMs)
  }

  /** Returns the position of a new state machine. */
  start(machine: Machine, { baseIndex, isLagging, version, upgrade }: Start): Position {
    const key = `${baseIndex} ${isLagging} ${version} ${upgrade?.from} ${upgrade?.afterCount}`
    const from = version ?? (isLagging ? supportedVersion(this.#upgrades, 0) : null)
    const earlier = upgrade === undefined ? [] : [upgrade]
    const upgrades = from === null ? this.#upgrades : [...earlier, { from, afterCount: Number.POSITIVE_INFINITY }]
    return this.#starts.getOrInsertComputed(key, () =>
      positionOf(machine, { index: baseIndex, version: 1, commandCount: 0, upgrades }),
    )
  }

  /** Proposes a command on a state machine that is at `position`, unless another has already done so there. */
  propose(machine: Machine, position: Position, command: unknown): Proposal {
    const { index, version, upgrades, commandCount, proposals } = position
    const isCounted = supportedVersion(upgrades, commandCount) >= declaredVersionOf(machine)
    return proposals.getOrInsertComputed(command, () =>
      this.#proposer.propose(machine, command, { context: this.contextOf({ index: index + 1, version }), isCounted }),
    )
  }

  /**
   * Returns the position of a state machine that has just applied `proposal` at `position`. A refused command takes an
   * index too, like any entry that isn't a command.
   * @throws if its `wantedVersion` has decreased
   */
  after(machine: Machine, position: Position, proposal: Proposal): Position {
    const { index, commandCount, wantedVersion } = position
    this.commandCount += 1
    const next =
      position.next.get(proposal) ??
      positionOf(machine, { ...position, index: index + 1, commandCount: commandCount + 1 })
    if (next.wantedVersion < wantedVersion) {
      const text = `wantedVersion fell from ${wantedVersion} to ${next.wantedVersion} at command ${next.commandCount}`
      throw new Error(`${text}: it must never decrease, because an upgrade can't be undone`)
    }
    position.next.set(proposal, next)
    return next
  }

  #timestampOf(index: LogIndex): number {
    return this.#timestamps.get(index) ?? FIRST_TIMESTAMP + index * this.#stepMs
  }
}

/** Returns an arbitrary for the upgrades of a run. Half of the runs have none, and use the newest version throughout. */
export function arbUpgrades(fc: FastCheck, { olderVersions }: Traits): Arbitrary<readonly Upgrade[]> {
  if (olderVersions.length === 0) return fc.constant([])
  const from = fc.constantFrom(...olderVersions)
  const upgrade = fc.record({ from, afterCount: fc.integer({ min: 1, max: LAST_UPGRADE }) })
  const some = fc.array(upgrade, { minLength: 1, maxLength: Math.min(2, olderVersions.length) })
  return fc.oneof({ withCrossShrink: true }, fc.constant([]), some)
}

/** Moves the first upgrade to after `count` commands, or one more. A third of them stay early. */
export function movedTo(count: number, upgrades: readonly Upgrade[]): readonly Upgrade[] {
  return upgrades.map(({ from, afterCount }, at) => {
    return { from, afterCount: at > 0 || afterCount <= LAST_UPGRADE / 3 ? afterCount : count + (afterCount % 2) }
  })
}

/** Returns an arbitrary for the log time between two commands. */
export function arbStepMs(fc: FastCheck): Arbitrary<number> {
  return fc.oneof({ withCrossShrink: true }, fc.constant(DEFAULT_STEP_MS), fc.constantFrom(...OTHER_STEPS_MS))
}

/** Describes the versions of a run, such as `version 1 up to command 3, then version 2`. */
export function describeUpgrades(upgrades: readonly Upgrade[], { newestVersion, isCombined }: Traits): string {
  const nameOf = (version: number): string => {
    if (!isCombined) return `version ${version}`
    return version === newestVersion ? 'the newest version of each part' : 'version 1 of each part'
  }
  const stages: string[] = []
  for (let count = 1; upgrades.some(({ afterCount }) => count <= afterCount); count++) {
    const version = supportedVersion(upgrades, count - 1)
    if (version < supportedVersion(upgrades, count)) stages.push(`${nameOf(version)} up to command ${count}`)
  }
  return [...stages, nameOf(newestVersion)].join(', then ')
}

/** Returns the version that a node would ask the cluster for. */
export function wantedVersionOf(machine: Machine): number {
  const wanted = machine.wantedVersion
  const newest = declaredVersionOf(machine)
  return Number.isInteger(wanted) ? Math.max(1, Math.min(wanted as number, newest)) : newest
}

function positionOf(
  machine: Machine,
  { index, version, commandCount, upgrades }: Pick<Position, 'index' | 'version' | 'commandCount' | 'upgrades'>,
): Position {
  const wantedVersion = wantedVersionOf(machine)
  const raised = Math.max(version, Math.min(wantedVersion, supportedVersion(upgrades, commandCount)))
  return { index, version: raised, wantedVersion, commandCount, upgrades, proposals: new Map(), next: new Map() }
}

/** Returns the highest version that the upgrades allow after this many commands; Infinity once all have taken place. */
function supportedVersion(upgrades: readonly Upgrade[], commandCount: number): number {
  return Math.min(...upgrades.filter(({ afterCount }) => commandCount < afterCount).map(({ from }) => from))
}
