// Requests state version 4, which corrects rules of queues and rate limits and adds budgets and batches. No older release
// can rejoin once it is in force, so only a cluster that gains from it requests it. The request waits until every member has
// announced support: a version that can't be reached would also hold back the upgrades of the application's own states.
import { FOURTH_VERSION_REQUEST } from '../state/cluster-state.js'
import { FOURTH_VERSION } from '../state/versions.js'
import { QUEUES_VERSION } from '../state/queues/limits.js'
import type { Liveness, LivenessOptions } from './liveness.js'

interface EngineParts extends Pick<LivenessOptions, 'node' | 'state'> {
  readonly liveness: Liveness
  propose(part: 'orders', command: typeof FOURTH_VERSION_REQUEST): Promise<unknown>
}

/** A process requests the version after this many calls that could have shared an entry. */
const CONCURRENT_CALLS = 10_000

export class VersionUpgrade {
  readonly #engine: EngineParts
  #isWanted = false
  #isRequesting = false
  #pendingCalls = 0
  #concurrentCalls = 0

  constructor(engine: EngineParts) {
    this.#engine = engine
    engine.state.events.on('heard', () => this.#requestIfDue())
  }

  /** Whether every member has announced that it supports the version, and none has a `maxVersion` that rules it out. */
  get isSupported(): boolean {
    const { node, state } = this.#engine
    const { members } = node.status().configuration
    return (
      members.length > 0 &&
      members.every((member) => {
        const { parts, max } = state.processes.announcements.ofMember(member) ?? {}
        if (parts === undefined || (parts['cluster'] ?? 0) < FOURTH_VERSION) return false
        return max === undefined || max >= Object.values(parts).reduce((sum, version) => sum + version, 1)
      })
    )
  }

  /** Requests the version as soon as every member supports it, even if no queue or rate limit is in use. */
  want(): void {
    this.#isWanted = true
    this.#requestIfDue()
  }

  /** Counts a call that has an entry of its own for lack of the version. Call the result when it has settled. */
  countCall(): () => void {
    if (this.#pendingCalls > 0 && ++this.#concurrentCalls === CONCURRENT_CALLS) this.want()
    this.#pendingCalls += 1
    return () => void (this.#pendingCalls -= 1)
  }

  #requestIfDue(): void {
    const { node, state, liveness } = this.#engine
    if (this.#isRequesting || state.wantedVersion >= FOURTH_VERSION || liveness.isClosed) return
    if (!this.#isWanted && !(state.versionInForce >= QUEUES_VERSION && node.status().role === 'leader')) return
    if (state.parts.orders.get(FOURTH_VERSION_REQUEST.key) !== undefined || !this.isSupported) return
    this.#isRequesting = true
    // A failed request is repeated at the next heartbeat.
    const done = (): void => void (this.#isRequesting = false)
    this.#engine.propose('orders', FOURTH_VERSION_REQUEST).then(done, done)
  }
}
