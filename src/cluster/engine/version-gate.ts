// Requests a newer version of the replicated state when a feature first needs it, and waits until every member can
// apply its commands.
import { isRaftError, RaftError } from '../../errors.js'
import type { CallOptions } from '../../node/options/call-options.js'
import type { Engine } from './engine.js'
import { type CommandOf, FOURTH_VERSION_REQUEST } from '../state/cluster-state.js'
import { FOURTH_VERSION } from '../state/versions.js'
import type { Incarnation } from '../state/part.js'

/** Initial interval between version checks, in ms. */
const FIRST_POLL_MS = 20

interface VersionRequirement {
  readonly version: number
  /**
   * The command that requests an upgrade to `version`. It is a valid version 1 command, so that every member can apply
   * it.
   */
  readonly wanted: CommandOf<'orders'>
  /** Name of the feature that needs this version, as a plural noun such as "queues". Used in error messages. */
  readonly what: string
}

export class VersionGate {
  readonly #engine: Engine
  readonly #need: VersionRequirement
  /** The processes that have reported support for the version while it is not yet active. */
  readonly #upgraded = new Set<Incarnation>()
  #isPolling = false

  constructor(engine: Engine, need: VersionRequirement) {
    this.#engine = engine
    this.#need = need
    const { events } = engine.state
    events.on('knows', (process, version) => void (version >= need.version && this.#upgraded.add(process)))
    events.on('ended', (process) => void this.#upgraded.delete(process))
    events.on('raised', () => engine.liveness.waiters.changed(this))
    if (need.version >= FOURTH_VERSION) events.on('heard', () => engine.liveness.waiters.changed(this))
  }

  get isOpen(): boolean {
    return this.#engine.state.versionInForce >= this.#need.version
  }

  /**
   * Requests an upgrade to the required state machine version if necessary, and resolves when that version is active.
   * @param left - returns the call options with the remaining timeout; see `Engine.deadline`
   * @throws RaftError RAFT_VERSION, and the errors of `Engine.propose`
   */
  async opened(left: () => CallOptions): Promise<void> {
    if (this.isOpen) return
    const { liveness, state, upgrade } = this.#engine
    const { what, version } = this.#need
    await liveness.registered(left())
    // A request can't be withdrawn. One that a member can't meet would hold back the upgrades of the application's own
    // states, and end rollback as soon as that member is upgraded.
    if (version >= FOURTH_VERSION) await this.#until(() => this.isOpen || upgrade.isSupported, left())
    // Skip the older versions if possible, so that the first job of a new cluster already gets the current rules.
    const wanted = upgrade.isSupported ? FOURTH_VERSION_REQUEST : this.#need.wanted
    // Look for the request for this exact version instead of checking `wantedVersion`. That may come from a request for
    // a later version, which members that support only this version don't understand.
    const isRequested = state.parts.orders.get(wanted.key) !== undefined
    if (!isRequested && (await this.#engine.propose('orders', wanted, left())).type === 'full') {
      const text = `the first use of ${what} needs one free slot for a job of once, and all are in use: call again when one has expired`
      throw new RaftError('RAFT_OVERLOADED', text)
    }
    void this.#poll()
    await this.#until(() => this.isOpen, left())
  }

  async #until(isMet: () => boolean, options: CallOptions): Promise<void> {
    const { what } = this.#need
    try {
      await this.#engine.liveness.waiters.until(() => isMet() || undefined, { ...options, what, topic: this })
    } catch (error) {
      throw isRaftError(error, 'RAFT_TIMEOUT') ? this.#tooEarlyError() : error
    }
  }

  /**
   * Proposes no-op entries with backoff, because the state machine only notices a version upgrade when it applies the
   * next command. This speeds up a new cluster, where the upgrade happens quickly. Polling then stops, because
   * heartbeats are frequent enough for a slower upgrade.
   */
  async #poll(): Promise<void> {
    if (this.#isPolling) return
    this.#isPolling = true
    const { liveness, aliveMs } = this.#engine
    for (let pauseMs = FIRST_POLL_MS; pauseMs < aliveMs / 3 && !this.isOpen && !liveness.isClosed; pauseMs *= 1.5) {
      await this.#engine.tick().catch(() => {})
      await liveness.waiters.pause(pauseMs)
    }
  }

  #tooEarlyError(): RaftError {
    const { node, state } = this.#engine
    const reasons = node.status().configuration.members.flatMap((member) => {
      const { id } = member
      const process = state.processes.of(id)?.process
      const announced = state.processes.announcements.ofMember(member)?.parts['cluster']
      if (announced !== undefined)
        return announced < this.#need.version ? `'${id}' runs an older release of helios-raft` : []
      if (id === node.id || (process !== undefined && this.#upgraded.has(process))) return []
      return process === undefined
        ? `'${id}' isn't running`
        : `'${id}' runs an older release of helios-raft or has just stopped`
    })
    const text =
      reasons.length > 0
        ? `${reasons.join(', ')}: start or upgrade it, or remove it from the cluster`
        : 'one of them has the option maxVersion or an older version of one of your states, or has only just stopped answering'
    return new RaftError(
      'RAFT_VERSION',
      `${this.#need.what} can be used once every member has reported that it supports them, and ${text}`,
      { retryable: true },
    )
  }
}
