// Tells the combined state machine (`combine`) which state machines and versions the other processes have announced.
// The node's version isn't enough for that: it is a sum over all state machines, and covers only the current members.
import { tagsOf } from '../../node/options/member-tags.js'
import type { VersionKnowledge } from '../../state-machines/combined-state-machine.js'
import type { Support } from '../state/announcements.js'
import { BASELINE_VERSION } from '../state/versions.js'
import { type Parts, shortfall } from './announce-versions.js'
import { type EngineParts, recentlyHeardIds } from './version-support.js'

/** Create this object before the node starts, and call `begin` once the node has started. */
export class AnnouncedKnowledge implements VersionKnowledge {
  readonly ownPart: object
  readonly baselineVersion: number = BASELINE_VERSION
  readonly #engine: EngineParts
  readonly #parts: Parts
  /** The last index of the log at startup, until it has been applied; then null. */
  #replayIndex: number | null = Number.POSITIVE_INFINITY
  /** A cache of `#nonVoters`, which is read after every batch of entries while an upgrade is pending. */
  #cachedNonVoters: readonly Support[] | null = null

  constructor(engine: EngineParts, parts: Parts) {
    this.ownPart = engine.state
    this.#engine = engine
    this.#parts = parts
    const invalidate = (): void => void (this.#cachedNonVoters = null)
    engine.state.events.on('heard', invalidate)
    engine.state.events.on('restored', invalidate)
    engine.node.on('configuration', invalidate)
  }

  begin(): void {
    this.#replayIndex = this.#engine.node.status().lastIndex
  }

  isPartOfAll(name: string): boolean {
    const { node, state } = this.#engine
    const { members } = node.status().configuration
    // Processes can't announce anything before the cluster's own state machine is in use. So check for member tags
    // instead: only `openCluster` sets them, and it always includes that state machine.
    if (this.#parts[name] === state) return members.every((member) => tagsOf(member) !== null)
    const announced = members.map((member) => state.processes.announcements.ofMember(member))
    return [...announced, ...this.#nonVoters].every((each) => each !== undefined && Object.hasOwn(each.parts, name))
  }

  limit(wantedVersion: number): number {
    // Allow no upgrade until the log is replayed: the remaining entries may hold the heartbeats of a restarting process
    // with an older version.
    if (!this.#hasReplayed()) return 1
    const limits = this.#nonVoters.map((support) =>
      Math.min(wantedVersion - shortfall(support, this.#parts), support.max ?? wantedVersion),
    )
    return Math.min(wantedVersion, ...limits)
  }

  #hasReplayed(): boolean {
    if (this.#replayIndex === Number.POSITIVE_INFINITY) {
      // A new cluster asks for its members' versions as soon as they run, which may be before `begin`.
      const { role, lastIndex } = this.#engine.node.status()
      return role !== 'stopped' && lastIndex === 0
    }
    if (this.#replayIndex !== null && this.#engine.node.status().lastApplied >= this.#replayIndex) {
      this.#replayIndex = null
    }
    return this.#replayIndex === null
  }

  /**
   * The version announcements of the other recently seen processes that aren't voters, and so may be outside the
   * configuration while they restart. Non-voters that are still members are included, because the leader could raise
   * the state version as soon as their removal commits.
   */
  get #nonVoters(): readonly Support[] {
    if (this.#cachedNonVoters !== null) return this.#cachedNonVoters
    const { node, state } = this.#engine
    const voters = node.status().configuration.members.filter(({ suffrage }) => suffrage === 'voter')
    const ids = recentlyHeardIds(this.#engine).filter((id) => id !== node.id && !voters.some((each) => each.id === id))
    this.#cachedNonVoters = ids.flatMap((id) => state.processes.announcements.of(id) ?? [])
    return this.#cachedNonVoters
  }
}
