// Tells from the members' announcements whether the cluster can move to the newest state version, and if not, why.
//
// A process can be out of the configuration while it restarts: one without a disk leaves when it closes, and the
// autopilot removes a member that has lost its disk or stays away. If the version rose meanwhile, an older release
// couldn't rejoin. So a process that lacked support still counts for a while after its last heartbeat.
import type { Member } from '../../core/types.js'
import { BoundedMap } from '../../node/platform/bounded-map.js'
import { MAX_ANNOUNCEMENTS, type Support } from '../state/announcements.js'
import type { Incarnation } from '../state/part.js'
import { NEWEST_VERSION } from '../state/versions.js'
import type { LivenessOptions } from './liveness.js'

/** How long a process may take to restart, in multiples of `aliveMs`. The default is one minute. */
const RESTART = 6

type EngineParts = Pick<LivenessOptions, 'node' | 'state' | 'aliveMs'>

export class VersionSupport {
  readonly #engine: EngineParts
  /** The log time of each process's last heartbeat, by id, if that heartbeat didn't allow the newest version. */
  readonly #lastUnsupported = new BoundedMap<string, number>(MAX_ANNOUNCEMENTS)
  /** The version that each process of a release without announcements has reported, while an upgrade is pending. */
  readonly #reported = new Map<Incarnation, number>()
  /** The log time of the last restored snapshot. The heartbeats before it are unknown. */
  #restoredAt: number | null = null

  constructor(engine: EngineParts) {
    const { state } = engine
    this.#engine = engine
    state.events.on('heard', (process) => this.#onHeartbeat(process))
    state.events.on('knows', (process, version) => void this.#reported.set(process, version))
    state.events.on('ended', (process) => void this.#reported.delete(process))
    state.events.on('restored', () => void (this.#restoredAt = state.logTime))
  }

  /** Whether every member allows the newest version, and no process that doesn't may be restarting. */
  get isComplete(): boolean {
    const members = this.#members
    if (members.length === 0 || !members.every((member) => allowsNewest(this.#announcementOf(member)))) return false
    return !this.#isRecent(this.#restoredAt) && this.#restartingIds.length === 0
  }

  /**
   * Whether the newest version can be expected within moments: all members run the same program, except those that have
   * yet to register for the first time, as in a new cluster.
   */
  get isExpected(): boolean {
    const { node, state } = this.#engine
    const own = state.processes.announcements.of(node.id)
    if (own === undefined || this.#isRecent(this.#restoredAt) || this.#restartingIds.length > 0) return false
    return this.#members.every((member) => {
      const announced = this.#announcementOf(member)
      if (announced === undefined) return this.#restoredAt === null && !this.#lastUnsupported.has(member.id)
      return allowsNewest(announced) && combinedVersionOf(announced) === combinedVersionOf(own)
    })
  }

  /** Describes what holds `version` back, and what to do about it. */
  explain(version: number): string {
    const reasons = this.#members.flatMap((member) => this.#reasonOf(member, version) ?? [])
    if (reasons.length > 0) return `${reasons.join(', ')}: start or upgrade it, or remove it from the cluster`
    const mayRestart = this.#isRecent(this.#restoredAt) || this.#restartingIds.length > 0
    if (version >= NEWEST_VERSION && mayRestart)
      return `a process with an older release or maxVersion may be restarting: wait up to ${RESTART * this.#engine.aliveMs} ms`
    return 'a member has the option maxVersion or an older version of one of your states, or has only just stopped answering'
  }

  get #members(): readonly Member[] {
    return this.#engine.node.status().configuration.members
  }

  /** The former members that didn't allow the newest version, and may return. */
  get #restartingIds(): readonly string[] {
    const members = this.#members
    return [...this.#lastUnsupported].flatMap(([id, heardAt]) =>
      this.#isRecent(heardAt) && !members.some((member) => member.id === id) ? id : [],
    )
  }

  #onHeartbeat(process: Incarnation): void {
    const { processes, logTime } = this.#engine.state
    const id = processes.get(process)?.id
    if (id === undefined) return
    if (allowsNewest(processes.announcements.of(id))) this.#lastUnsupported.delete(id)
    else this.#lastUnsupported.set(id, logTime)
  }

  #isRecent(logTime: number | null): boolean {
    const { state, aliveMs } = this.#engine
    return logTime !== null && state.logTime - logTime < RESTART * aliveMs
  }

  #announcementOf(member: Member): Support | undefined {
    return this.#engine.state.processes.announcements.ofMember(member)
  }

  #reasonOf(member: Member, version: number): string | null {
    const { node, state } = this.#engine
    const { id } = member
    const announced = this.#announcementOf(member)?.parts['cluster']
    if (announced !== undefined) return announced < version ? `'${id}' runs an older release of helios-raft` : null
    if (id === node.id) return null
    const process = state.processes.of(id)?.process
    if (process === undefined) return `'${id}' isn't running`
    const isUpgraded = (this.#reported.get(process) ?? 0) >= version
    return isUpgraded ? null : `'${id}' runs an older release of helios-raft or has just stopped`
  }
}

/** Returns whether a program supports the newest version, and its `maxVersion` leaves space for all of its states. */
function allowsNewest(support: Support | undefined): boolean {
  if (support === undefined || (support.parts['cluster'] ?? 0) < NEWEST_VERSION) return false
  return support.max === undefined || support.max >= combinedVersionOf(support)
}

/** Returns the version of the node, which `maxVersion` limits, once all of a program's states are at their newest. */
function combinedVersionOf({ parts }: Support): number {
  return Object.values(parts).reduce((sum, version) => sum + version, 1)
}
