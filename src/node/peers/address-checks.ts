// Checks that members answer at their stored addresses. A member that has moved stays connected because it dials, so
// without a check its stale address would show only when the next election fails. The leader checks its peers, and the
// other voters check the leader: a node never checks itself, because many networks don't route a node to its own
// address. They also dial each other, which shows only refused credentials, because a follower doesn't know whether
// another one runs. The result is only reported, and changes nothing.
import type { Member, NodeId } from '../../core/types.js'
import type { PeerTable } from '../identity/peer-table.js'
import { probe } from '../identity/probe.js'
import { credentialStatusOf } from '../platform/transport-errors.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** How often the members are examined for due probes, in ms. */
const SWEEP_MS = 250
/** Delay of the check after a member has connected, so that it doesn't compete with an election, in ms. */
const FIRST_CHECK_MS = 500
/** Probes that must all fail before an address is reported. */
const PROBES = 3
/** Time between those probes, in ms. They overlap, because each may take 5 s to time out. */
const PROBE_INTERVAL_MS = 1_000
/** Time until the next check of an address that has answered, and of one that hasn't, in ms. */
const RECHECK_MS = 60_000
const RECHECK_FAILED_MS = 5_000

/** The probes of one check. */
interface Check {
  started: number
  failed: number
}

/** What is known about one address of one incarnation of a member. */
interface Watch {
  readonly address: string
  readonly run: string | undefined
  /** When the member's connection came up; null while the member isn't heard. 0 for another follower. */
  connectedSince: number | null
  check: Check | null
  dueAt: number
  /** The result of the last check. `refused`: it failed because of credentials, which says nothing about the address. */
  result: 'ok' | 'unreachable' | 'refused'
}

export class AddressChecks {
  readonly #runtime: NodeRuntime
  readonly #table: Pick<PeerTable, 'connectedSince' | 'helloOf'>
  #watches = new Map<NodeId, Watch>()
  #sweepAt: number

  constructor(runtime: NodeRuntime, table: Pick<PeerTable, 'connectedSince' | 'helloOf'>) {
    this.#runtime = runtime
    this.#table = table
    this.#sweepAt = runtime.options.transport.answersAt === undefined ? Number.POSITIVE_INFINITY : 0
  }

  /** Returns the members that this node hears, and whose last check had this result. */
  membersWith(result: Watch['result']): readonly NodeId[] {
    if (this.#watches.size === 0) return []
    return this.#members().flatMap(({ id, address }) => {
      const watch = this.#watches.get(id)
      const isCurrent = watch?.address === address && watch.connectedSince !== null && !this.#isOtherFollower(id)
      return isCurrent && watch.result === result ? id : []
    })
  }

  /** Starts the probes that are due. Called at the end of each turn. */
  endTurn(): void {
    const { now } = this.#runtime.state
    if (now < this.#sweepAt) return
    this.#sweepAt = now + SWEEP_MS
    this.#watches = new Map(this.#members().map((member) => [member.id, this.#watchOf(member, now)]))
    for (const [id, watch] of this.#watches) {
      if (watch.connectedSince !== null && now >= watch.dueAt) void this.#probe(id, watch, now)
    }
  }

  /** Returns the members whose addresses this node checks. */
  #members(): readonly Member[] {
    const { state, configuration, options } = this.#runtime
    const members = configuration?.members ?? []
    if (state.role === 'leader') return members.filter(({ id }) => id !== options.id)
    const isVoter = members.some(({ id, suffrage }) => id === options.id && suffrage === 'voter')
    if (!isVoter || state.leaderId === null) return []
    const hasCredentials = options.transport.credentialStatus !== undefined
    return members.filter(
      ({ id, suffrage }) => id === state.leaderId || (hasCredentials && suffrage === 'voter' && id !== options.id),
    )
  }

  #isOtherFollower(id: NodeId): boolean {
    const { role, leaderId } = this.#runtime.state
    return role !== 'leader' && id !== leaderId
  }

  /** Returns the member's watch, brought up to date. */
  #watchOf({ id, address }: Member, now: number): Watch {
    const run = this.#table.helloOf(id)?.run
    const known = this.#watches.get(id)
    const watch: Watch =
      known?.address === address && known.run === run
        ? known
        : { address, run, connectedSince: null, check: null, dueAt: now, result: 'ok' }
    const connectedSince = this.#connectedSince(id, now)
    if (connectedSince !== watch.connectedSince) {
      // A member that was frozen or restarted meanwhile fails probes at the right address too.
      watch.check = null
      watch.connectedSince = connectedSince
      watch.dueAt = now + FIRST_CHECK_MS
    }
    return watch
  }

  #connectedSince(id: NodeId, now: number): number | null {
    const { state, settings } = this.#runtime
    if (this.#isOtherFollower(id)) return 0
    const contactAt = state.role === 'leader' ? (state.progress.get(id)?.contactAt ?? null) : state.leaderContactAt
    const isHeard = contactAt !== null && now - contactAt < settings.electionTimeoutMs
    return isHeard ? this.#table.connectedSince(id) : null
  }

  async #probe(id: NodeId, watch: Watch, now: number): Promise<void> {
    const { clock } = this.#runtime
    const { address } = watch
    const check = (watch.check ??= { started: 0, failed: 0 })
    check.started += 1
    watch.dueAt = check.started < PROBES ? now + PROBE_INTERVAL_MS : Number.POSITIVE_INFINITY
    const hasFailed = await this.#isAbsent(id, address)
    if (this.#runtime.isClosed || this.#watches.get(id) !== watch || watch.check !== check) return
    if (hasFailed && ++check.failed < PROBES) return
    const result = hasFailed && !this.#isOtherFollower(id) ? this.#causeOfFailure(id) : 'ok'
    if (result === 'unreachable' && watch.result !== result) {
      this.#runtime.report('warn', 'Peer connected, but unreachable at its address', { peer: id, address })
    }
    watch.check = null
    watch.result = result
    watch.dueAt = clock.now() + (hasFailed ? RECHECK_FAILED_MS : RECHECK_MS)
  }

  /** An address in the option `addresses` counts too, because the operator has chosen it for this node's dials. */
  async #isAbsent(id: NodeId, stored: string): Promise<boolean> {
    const { options } = this.#runtime
    const addresses = [...new Set([stored, options.addresses.get(id) ?? stored])]
    const probes = addresses.map((address) => probe(options.transport, { address, expectedId: id }, options))
    return (await Promise.all(probes)).every(({ type }) => type === 'absent')
  }

  #causeOfFailure(id: NodeId): 'unreachable' | 'refused' {
    const { options, clock } = this.#runtime
    const { certificate, refusals = [] } = credentialStatusOf(options) ?? {}
    const hasExpired = certificate !== undefined && clock.wallTime() > certificate.expiresAtMs
    return hasExpired || refusals.some(({ peer }) => peer === id) ? 'refused' : 'unreachable'
  }
}
