// One round of the `regions` profile: a burst of calls, and at most one fault among them. Every call must finish within
// the time that the links need to carry the burst. A round ends with all members running and up to date, so that the
// next one starts on idle links.
import type { Message } from '../../../../dist/core/messages.js'
import type { NodeId } from '../../../../dist/core/types.js'
import { isRaftError, textOf } from '../../../../dist/base/errors.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { LayerCluster } from '../cluster-profile/recovery.js'
import { type FarMember, type FarWorld, ROLE } from './far-member.js'
import type { FarNetwork } from './far-network.js'
import type { RegionSettings } from './region-settings.js'

/** What the rounds of one run share. */
export interface RoundStage {
  readonly cluster: LayerCluster
  readonly network: FarNetwork
  readonly settings: RegionSettings
  readonly world: FarWorld
  /** The latest incarnation of each process that has started. */
  readonly members: ReadonlyMap<NodeId, FarMember>
}

type Fault = 'none' | 'stop' | 'kill' | 'reset' | 'drop'
type CallKind = 'write' | 'propose' | 'read' | 'job' | 'largeWrite' | 'largePropose'

interface OpenCall {
  readonly kind: CallKind
  readonly member: FarMember
}

const FAULTS: readonly Fault[] = ['none', 'none', 'stop', 'stop', 'stop', 'kill', 'reset', 'drop', 'drop']
const DROPPED_TYPES: readonly Message['type'][] = [
  'proposeRequest',
  'proposeResponse',
  'readIndexRequest',
  'readIndexResponse',
  'appendEntries',
  'appendEntriesResponse',
]
const SMALL_BYTES = 100
/** The number of proposals of each other member while one stops. */
const PROPOSALS_DURING_STOP = 8
/** Upper bound on what a call adds to its payload on a link: headers, acknowledgements and a job's other entries. */
const OVERHEAD_BYTES = 500
/** The burst goes to the leader, on to a majority, and back to the caller, and each link may carry it twice. */
const CROSSINGS = 6
/** A job is added, started and finished. Each step takes two round trips, and may wait for an earlier call. */
const ROUND_TRIPS = 12
/** Election timeouts that a fault may cost: to detect it, and for a few elections or a resend. */
const FAULT_TIMEOUTS = 12

export class Round {
  readonly #stage: RoundStage
  readonly #random: SimulationRandom
  readonly #fault: Fault
  /** Whether the round has large payloads. A stop can't wait for those, because its time is limited. */
  readonly #isHeavy: boolean
  readonly #open = new Set<OpenCall>()
  #scheduledCount = 0
  #sizeBytes = 0
  #downMs = 0
  #isFaultOver = true

  constructor(stage: RoundStage, random: SimulationRandom) {
    this.#stage = stage
    this.#random = random
    this.#fault = random.pick(FAULTS)
    this.#isHeavy = random.chance({ none: 1, stop: 0.1, kill: 0.5, reset: 0.5, drop: 0.5 }[this.#fault])
  }

  async play(): Promise<void> {
    const { cluster, network, world, members, settings } = this.#stage
    const lostRoles = world.lostRoles
    const hadHolder = world.held.hasHolder(ROLE)
    const burstMs = 4 * settings.maxRoundTripMs + 2 * settings.heartbeatIntervalMs
    this.#scheduleCalls(burstMs)
    cluster.timeline.after(this.#random.between(0, burstMs / 3), () => this.#injectFault())
    await cluster.run(cluster.nowMs + burstMs)
    await this.#expectFinished()
    network.drops = () => false
    for (const id of members.keys()) this.#call(id, 'write')
    await this.#expectFinished()
    if (this.#fault !== 'none' || !hadHolder) return
    if (world.lostRoles === lostRoles) cluster.coverage.count('regions.roleKept')
    else cluster.invariants.fail('liveness', 'a process lost its role in a round without a fault')
  }

  #scheduleCalls(burstMs: number): void {
    const { cluster, settings } = this.#stage
    const random = this.#random
    for (const id of cluster.ids) {
      for (const kind of ['write', 'read', 'propose'] as const) this.#callWithin(burstMs, id, kind)
    }
    if (!this.#isHeavy) return
    const slowest = cluster.ids.filter((id) => settings.sites.get(id)?.bytesPerMs === settings.minBytesPerMs)
    const sender = random.pick(random.chance(0.7) ? slowest : cluster.ids)
    this.#callWithin(burstMs, sender, random.pick(['job', 'job', 'largeWrite', 'largeWrite', 'largePropose']))
  }

  #injectFault(): void {
    const { cluster, network, world } = this.#stage
    const random = this.#random
    const leader = cluster.leader?.id ?? random.pick(cluster.ids)
    const follower = random.pick(cluster.ids.filter((id) => id !== leader))
    if (this.#fault === 'stop' || this.#fault === 'kill') {
      void this.#restart(random.chance(0.7) ? leader : follower)
    } else if (this.#fault === 'reset') {
      cluster.inject({ type: 'reset', nodes: [leader, follower] })
      world.payloads.disrupted()
    } else if (this.#fault === 'drop') {
      const dropped = random.pick(DROPPED_TYPES)
      network.drops = (sending) => {
        if (sending.message.type !== dropped) return false
        network.drops = () => false
        cluster.coverage.count(`regions.dropped.${dropped}`)
        world.payloads.dropped(sending)
        return true
      }
    }
  }

  async #restart(id: NodeId): Promise<void> {
    const { cluster, settings, world, members } = this.#stage
    const member = members.get(id) as FarMember
    const faultAtMs = cluster.nowMs
    // The old connections must have closed at the peers before the next incarnation dials.
    const pauseMs = 500 + settings.maxRoundTripMs + this.#random.between(0, 2 * settings.electionTimeoutMs)
    this.#isFaultOver = false
    member.isLeaving = true
    if (this.#fault === 'kill') cluster.inject({ type: 'crash', node: id })
    else await this.#stop(member)
    world.payloads.disrupted()
    this.#downMs = cluster.nowMs - faultAtMs + pauseMs
    cluster.timeline.after(pauseMs, () => {
      cluster.inject({ type: 'restart', node: id })
      this.#isFaultOver = true
    })
  }

  async #stop({ id, engine, incarnation: { node } }: FarMember): Promise<void> {
    const { cluster, settings } = this.#stage
    if (this.#random.chance(0.3)) await engine.close()
    // Proposals must be dense, so that some are in flight at each step of the stop.
    const stopMs = settings.heartbeatIntervalMs + 2 * settings.maxRoundTripMs
    for (const other of cluster.ids.filter((each) => each !== id)) {
      for (let count = 0; count < PROPOSALS_DURING_STOP; count++) this.#callWithin(stopMs, other, 'propose')
    }
    cluster.coverage.count(`regions.stop.${node.isLeader ? 'leader' : 'follower'}`)
    // The simulator's own stop transfers no leadership. It joins the graceful one, and checks that it ends.
    const stopped = node.stop()
    cluster.inject({ type: 'stop', node: id })
    await stopped
  }

  #callWithin(withinMs: number, id: NodeId, kind: CallKind): void {
    this.#scheduledCount += 1
    this.#stage.cluster.timeline.after(this.#random.between(0, withinMs), () => {
      this.#scheduledCount -= 1
      this.#call(id, kind)
    })
  }

  #call(id: NodeId, kind: CallKind): void {
    const { cluster, members, settings } = this.#stage
    const member = members.get(id)
    if (member === undefined || member.incarnation.gate.isDead) return
    const isLarge = kind === 'job' || kind === 'largeWrite' || kind === 'largePropose'
    const sizeBytes = isLarge ? settings.largeBytes : SMALL_BYTES
    const call: OpenCall = { kind, member }
    this.#sizeBytes += sizeBytes + OVERHEAD_BYTES
    this.#open.add(call)
    cluster.trace.record(cluster.nowMs, id, 'begins', { what: kind, token: sizeBytes })
    void this.#start(call, sizeBytes)
      .then(
        () => this.#onDone(call),
        (error: unknown) => this.#onFailed(call, error),
      )
      .finally(() => this.#open.delete(call))
  }

  #start({ kind, member }: OpenCall, sizeBytes: number): Promise<void> {
    if (kind === 'read') return member.read()
    if (kind === 'job') return member.runJob(sizeBytes)
    if (kind === 'write' || kind === 'largeWrite') return member.write(sizeBytes)
    // Only its timeout ends a plain proposal that was lost.
    const { electionTimeoutMs } = this.#stage.settings
    return member.propose(sizeBytes, this.#mayLoseProposals ? 4 * electionTimeoutMs : Number.POSITIVE_INFINITY)
  }

  get #mayLoseProposals(): boolean {
    if (this.#fault === 'stop') return this.#isHeavy || !this.#stage.settings.followsGuide
    return this.#fault !== 'none'
  }

  #onDone({ kind, member }: OpenCall): void {
    const { cluster, settings } = this.#stage
    cluster.coverage.count(`regions.done.${kind}`)
    if (kind !== 'read') return
    const isBeyond = (settings.sites.get(member.id)?.distanceMs ?? 0) > settings.electionTimeoutMs
    if (isBeyond) cluster.coverage.count('regions.read.beyondTimeout')
    if (cluster.ids.indexOf(member.id) >= settings.shape.voters) cluster.coverage.count('regions.read.onLearner')
  }

  #onFailed({ kind, member }: OpenCall, error: unknown): void {
    const { invariants, coverage } = this.#stage.cluster
    const problem = `${member.id}: ${kind} failed in a round with the fault '${this.#fault}': ${textOf(error)}`
    if (!isRaftError(error)) return invariants.fail('call-error', problem)
    coverage.count(`regions.failed.${kind}.${error.outcome}.${error.code}`)
    if (kind !== 'propose' && kind !== 'largePropose') {
      if (!member.isLeaving) invariants.fail('call-error', problem)
    } else if (this.#fault === 'none') invariants.fail('call-error', problem)
    else if (error.outcome === 'unknown' && !this.#mayLoseProposals) invariants.fail('known-outcome', problem)
  }

  async #expectFinished(): Promise<void> {
    const { cluster } = this.#stage
    const startMs = cluster.nowMs
    const isDone = (): boolean =>
      this.#isFaultOver &&
      this.#scheduledCount === 0 &&
      this.#awaited.length === 0 &&
      cluster.processes.every(({ isUp }) => isUp)
    // The limit grows once the length of a restart is known.
    for (let limitMs = 0; limitMs < this.#limitMs;) {
      limitMs = this.#limitMs
      await cluster.run(startMs + limitMs, isDone)
    }
    if (isDone()) return
    const late = this.#awaited.map(({ kind, member }) => `${kind} on ${member.id}`).join(', ') || 'the restart'
    const given = `${this.#sizeBytes} bytes and the fault '${this.#fault}'`
    const problem = `${late} did not finish within ${Math.round(this.#limitMs)} ms`
    cluster.invariants.fail('liveness', `no liveness in a round with ${given}: ${problem}`)
  }

  /** The open calls, except those that died with their process. */
  get #awaited(): readonly OpenCall[] {
    return [...this.#open].filter(({ member }) => !member.incarnation.gate.isDead)
  }

  /** How long the calls may take after the end of the burst, in ms. */
  get #limitMs(): number {
    const { minBytesPerMs, maxRoundTripMs, heartbeatIntervalMs, electionTimeoutMs } = this.#stage.settings
    const carryMs =
      (CROSSINGS * this.#sizeBytes) / minBytesPerMs + ROUND_TRIPS * maxRoundTripMs + 2 * heartbeatIntervalMs
    return this.#fault === 'none' ? carryMs : carryMs + this.#downMs + FAULT_TIMEOUTS * electionTimeoutMs
  }
}
