// Injects random faults. The swarm settings fix which kinds a run uses and how often; this file picks when each fault
// fires and which node it hits, based on the current cluster state. Several faults target the leader, because its
// in-flight work matters most.
import type { NodeId } from '../../../../dist/core/types.js'
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { FaultKind } from '../../../../dist/testing/cluster/fault-plan.js'
import { bridgeCuts, type Link, ringCuts } from './link-patterns.js'
import { drawClockFaults } from './clock-faults.js'
import { drawBadAddress } from './tcp-bias.js'
import { drawChanges } from './membership-faults.js'
import type { SingleNodeFaultKind, MembershipFaultKind, NemesisKind, NemesisSettings } from './nemesis-kinds.js'
import * as returns from './restart-faults.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'

/** Maximum number of effects that a process completes before it crashes in the middle of one. */
const MAX_EFFECTS_BEFORE_CRASH = 30

/** Maximum number of effects that a process completes in a new role before it crashes. */
const MAX_EFFECTS_IN_ROLE = 8

/** Injects faults until `end` is called. The caller must then heal any faults that remain. */
export class Nemesis<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly #cluster: Cluster<Command, Result, SM>
  readonly #settings: NemesisSettings
  readonly #random: SimulationRandom
  #isEnded = false

  constructor(cluster: Cluster<Command, Result, SM>, settings: NemesisSettings, random: SimulationRandom) {
    this.#cluster = cluster
    this.#settings = settings
    this.#random = random
  }

  begin(): void {
    if (this.#settings.kinds.length > 0) this.#plan()
  }

  end(): void {
    this.#isEnded = true
  }

  #plan(): void {
    this.#later(this.#settings.intervalMs, () => {
      this.#strike(this.#random.pick(this.#settings.kinds))
      this.#plan()
    })
  }

  #strike(kind: NemesisKind): void {
    const target = this.#random.pick(this.#cluster.ids)
    switch (kind) {
      case 'crash':
        return this.#crashAndRestart([target])
      case 'crashLeader':
        return this.#crashAndRestart(this.#leader())
      case 'crashCandidate':
        return this.#crashNext('candidate')
      case 'crashNewLeader':
        return this.#crashNext('leader')
      case 'crashAll':
        return this.#crashAndRestart(this.#cluster.ids)
      case 'stop':
        return this.#stop(target)
      case 'transfer':
        return this.#transfer(target)
      case 'crashRotten':
        return this.#crashRotten(target)
      case 'isolateLeader':
        return this.#isolateWithMinority(this.#leader())
      case 'deafLeader':
        return this.#deafen(this.#leader())
      case 'strandLeader':
        return this.#strand()
      case 'strandWrites':
        return this.#strandWrites()
      case 'strandCandidate':
        return this.#strandCandidate()
      case 'sleepingMinority':
        return this.#sleepingMinority()
      case 'partition':
        return this.#partition()
      case 'bridge':
        return this.#bridge()
      case 'ring':
        return this.#ring()
      case 'clog':
        return this.#clog()
      case 'cut':
        return this.#cut()
      case 'pauseLeader':
      case 'suspendLeader':
        return this.#pause(this.#leader(), kind === 'suspendLeader' ? 'suspend' : 'pause')
      case 'reset':
        return this.#reset()
      case 'add':
      case 'remove':
      case 'promote':
      case 'demote':
      case 'replace':
      case 'removeLeader':
      case 'readd':
        return this.#changeMembership(kind)
      default:
        return this.#strikeNode(kind, target)
    }
  }

  #strikeNode(kind: SingleNodeFaultKind, node: NodeId): void {
    switch (kind) {
      case 'crashAtEffect':
        return this.#crashAtEffect(node)
      case 'crashLoop':
        return returns.crashLoop(this.#injector, node)
      case 'crashPromised':
        return returns.crashPromised(this.#injector, this.#cluster)
      case 'installLate':
        return returns.installLate(this.#injector, this.#cluster, node)
      case 'crashStarting':
        return returns.crashStarting(this.#injector, node)
      case 'wipe':
        return this.#wipe(node)
      case 'pause':
        return this.#pause([node])
      case 'suspend':
        return this.#pause([node], 'suspend')
      case 'clockRate':
      case 'slewApart':
      case 'wallClock':
        return this.#changeClock(kind, node)
      case 'slowDisk':
        return this.#slowDisk(node)
      case 'address':
        return drawBadAddress(node, this.#cluster, this.#random, this.#settings).forEach((each) => this.#inject(each))
      case 'rotDisk':
      case 'stranger':
      case 'snapshot':
        return this.#inject({ type: kind, node })
      default:
        this.#inject({ type: kind, node })
        // Restart the node even if no write was in flight and the disk fault had no effect.
        return this.#later(this.#settings.durationMs, () => this.#crashAndRestart([node]))
    }
  }

  #crashAtEffect(node: NodeId): void {
    this.#inject({ type: 'crash', node, afterEffects: this.#random.integer(0, MAX_EFFECTS_BEFORE_CRASH) })
    this.#later(this.#settings.durationMs, () => this.#inject({ type: 'restart', node }))
  }

  /**
   * Crashes the next node to take this role soon afterwards, and restarts it before the responses to its requests
   * arrive (H6, H118).
   */
  #crashNext(role: 'candidate' | 'leader'): void {
    this.#cluster.onNext(role, (node) => {
      this.#inject({ type: 'crash', node, afterEffects: this.#random.integer(0, MAX_EFFECTS_IN_ROLE) })
      const [shortest] = this.#settings.durationMs
      this.#later([shortest / 10, shortest], () => this.#inject({ type: 'restart', node }))
    })
  }

  #changeClock(kind: 'clockRate' | 'slewApart' | 'wallClock', node: NodeId): void {
    const { faults, ends } = drawClockFaults(kind, node, this.#cluster, this.#random)
    for (const fault of faults) this.#inject(fault)
    for (const end of ends) this.#later(this.#settings.durationMs, () => this.#inject(end))
  }

  #pause(ids: readonly NodeId[], type: 'pause' | 'suspend' = 'pause'): void {
    const forMs = this.#random.between(...this.#settings.durationMs)
    for (const node of ids) this.#inject({ type, node, forMs })
  }

  /** Crashes several nodes simultaneously and restarts each after its own random delay. */
  #crashAndRestart(ids: readonly NodeId[]): void {
    for (const node of ids) {
      this.#inject({ type: 'crash', node })
      this.#later(this.#settings.durationMs, () => this.#inject({ type: 'restart', node }))
    }
  }

  /**
   * Corrupts a node's disk and crashes the node. It restarts soon, before a newer snapshot can replace a corrupt one.
   */
  #crashRotten(node: NodeId): void {
    this.#inject({ type: 'rotDisk', node })
    this.#crashAndRestart([node])
  }

  /** Wipes a node's disk. Usually a simulated operator then removes the node and adds it back (H19). */
  #wipe(node: NodeId): void {
    this.#inject({ type: 'wipe', node })
    this.#later(this.#settings.durationMs, () => this.#inject({ type: 'restart', node }))
    const wasWiped = this.#cluster.process(node)?.disk.wasWiped ?? false
    if (!wasWiped || this.#random.chance(0.4)) return
    const [, longest] = this.#settings.durationMs
    this.#later([longest / 2, 4 * longest], () => this.#inject({ type: 'remove', node }))
    this.#later([4 * longest, 10 * longest], () => this.#inject({ type: 'add', node }))
  }

  #stop(node: NodeId): void {
    const process = this.#cluster.process(node)
    if (process === null || process.isDiskBroken) return
    this.#inject({ type: 'stop', node })
    this.#later(this.#settings.durationMs, () => this.#inject({ type: 'restart', node }))
  }

  /**
   * Asks the leader to transfer leadership, to a specific node or to any. A no-op if the target is down or already the
   * leader.
   */
  #transfer(to: NodeId): void {
    const isNamed = this.#random.chance(0.6)
    this.#inject({ type: 'transfer', node: 'leader', ...(isNamed ? { to } : {}) })
  }

  /** Requests related membership changes in quick succession, so that the first may still be in progress. */
  #changeMembership(kind: MembershipFaultKind): void {
    const [, longest] = this.#settings.durationMs
    const [first, ...more] = drawChanges(kind, this.#cluster, { random: this.#random, longestMs: longest })
    if (first !== undefined) this.#inject(first)
    for (const fault of more) this.#later([0, longest / 2], () => this.#inject(fault))
  }

  #slowDisk(node: NodeId): void {
    const process = this.#cluster.process(node)
    const before = process?.disk.speed.writeMs
    if (before === undefined) return
    const [, longest] = this.#settings.durationMs
    this.#inject({ type: 'slowDisk', node, writeMs: [longest / 20, longest / 2] })
    this.#later(this.#settings.durationMs, () => this.#inject({ type: 'slowDisk', node, writeMs: before }))
  }

  /** Partitions the leader, either alone or with a minority. */
  #isolateWithMinority(leader: readonly NodeId[]): void {
    this.#isolate(leader, this.#random.integer(0, Math.ceil(this.#cluster.ids.length / 2) - 2))
  }

  /** Leaves the leader connected to only `reached` other nodes. */
  #isolate(leader: readonly NodeId[], reached: number): void {
    const [node] = leader
    if (node === undefined) return
    const others = this.#random.shuffle(this.#cluster.ids.filter((id) => id !== node)).slice(reached)
    const mayHear = this.#random.chance(0.3)
    for (const other of others) {
      this.#inject({ type: 'cut', from: node, to: other })
      if (!mayHear) this.#inject({ type: 'cut', from: other, to: node })
    }
    const reconnects = this.#random.chance(0.3)
    this.#later(this.#settings.durationMs, () => {
      this.#inject({ type: 'heal' })
      // Simulate an idle timeout: a long-silent connection is closed, and its replacement starts with no state.
      if (reconnects) for (const other of others) this.#inject({ type: 'reset', nodes: [node, other] })
    })
  }

  /** Cuts all links to the leader, while its outgoing messages still get through (H13). */
  #deafen([leader]: readonly NodeId[]): void {
    if (leader === undefined) return
    for (const from of this.#cluster.ids) if (from !== leader) this.#inject({ type: 'cut', from, to: leader })
    this.#later(this.#settings.durationMs, () => this.#inject({ type: 'heal' }))
  }

  /**
   * Figure 8: the leader replicates to a few nodes and crashes. By the time it restarts, another node may have been
   * leader.
   */
  #strand(): void {
    const leader = this.#leader()
    const [node] = leader
    if (node === undefined) return
    this.#isolate(leader, this.#random.integer(0, Math.floor(this.#cluster.ids.length / 2)))
    const [shortest] = this.#settings.durationMs
    this.#later([shortest / 4, shortest], () => {
      this.#crashAndRestart([node])
      this.#inject({ type: 'heal' })
    })
  }

  /**
   * Makes the leader's writes outlast its partition. When it reconnects, a new leader's entries replace those still
   * being written (H26). Sometimes it crashes during that replacement (H80).
   */
  #strandWrites(): void {
    const [node] = this.#leader()
    const before = node === undefined ? undefined : this.#cluster.process(node)?.disk.speed.writeMs
    if (node === undefined || before === undefined) return
    const [shortest, longest] = this.#settings.durationMs
    this.#inject({ type: 'slowDisk', node, writeMs: [longest, 3 * longest] })
    this.#later([shortest / 20, shortest / 4], () => this.#isolate([node], 0))
    this.#later([2 * longest, 4 * longest], () => {
      if (this.#random.chance(0.3)) this.#crashAndRestart([node])
      this.#inject({ type: 'slowDisk', node, writeMs: before })
    })
  }

  /**
   * Pauses the leader until another node becomes a candidate, and resumes it before the vote requests are sent. The
   * candidate is partitioned with its new term, and rejoins while the old leader is still leading (H10).
   */
  #strandCandidate(): void {
    const [leader] = this.#leader()
    if (leader === undefined) return
    const [, longest] = this.#settings.durationMs
    this.#inject({ type: 'pause', node: leader, forMs: 4 * longest })
    this.#cluster.onNext('candidate', (candidate) => {
      for (const other of this.#cluster.ids) {
        if (other === candidate) continue
        this.#inject({ type: 'cut', from: candidate, to: other })
        this.#inject({ type: 'cut', from: other, to: candidate })
      }
      this.#inject({ type: 'resume', node: leader })
      this.#later(this.#settings.durationMs, () => this.#inject({ type: 'heal' }))
    })
  }

  /**
   * Partitions and pauses the leader together with a minority. When they resume, they confirm each other's stale view
   * of the cluster.
   */
  #sleepingMinority(): void {
    const [leader] = this.#leader()
    if (leader === undefined) return
    const rest = this.#random.shuffle(this.#cluster.ids.filter((id) => id !== leader))
    const minority = [leader, ...rest.splice(0, Math.floor((rest.length - 2) / 2))]
    if (rest.length <= minority.length) return
    this.#inject({ type: 'partition', groups: [minority, rest] })
    const forMs = this.#random.between(...this.#settings.durationMs)
    for (const node of minority) this.#inject({ type: 'pause', node, forMs })
    const [shortest, longest] = this.#settings.durationMs
    this.#later([forMs + shortest / 2, forMs + longest / 2], () => this.#inject({ type: 'heal' }))
  }

  #partition(): void {
    const ids = this.#random.shuffle(this.#cluster.ids)
    const size = this.#random.integer(1, Math.max(1, ids.length - 1))
    this.#inject({ type: 'partition', groups: [ids.slice(0, size), ids.slice(size)] })
    this.#later(this.#settings.durationMs, () => this.#inject({ type: 'heal' }))
  }

  /** Splits the cluster into two halves connected only through one bridge node (H14). */
  #bridge(): void {
    const ids = this.#random.shuffle(this.#cluster.ids)
    if (ids.length > 2) this.#cutFor(bridgeCuts(ids))
  }

  /** Cuts links so that the nodes form a ring, each connected to two neighbours (H14). */
  #ring(): void {
    this.#cutFor(ringCuts(this.#random.shuffle(this.#cluster.ids)))
  }

  #cutFor(links: readonly Link[]): void {
    for (const { from, to } of links) this.#inject({ type: 'cut', from, to })
    this.#later(this.#settings.durationMs, () => this.#inject({ type: 'heal' }))
  }

  #clog(): void {
    const [from, to] = this.#random.shuffle(this.#cluster.ids)
    if (from === undefined || to === undefined) return
    this.#inject({ type: 'clog', from, to, forMs: this.#random.between(...this.#settings.durationMs) })
  }

  #cut(): void {
    const [from, to] = this.#random.shuffle(this.#cluster.ids)
    if (from !== undefined && to !== undefined) this.#cutFor([{ from, to }])
  }

  #reset(): void {
    const [one, other] = this.#random.shuffle(this.#cluster.ids)
    if (one !== undefined && other !== undefined) this.#inject({ type: 'reset', nodes: [one, other] })
  }

  get #injector(): returns.FaultInjector {
    return {
      random: this.#random,
      durationMs: this.#settings.durationMs,
      inject: (fault) => this.#inject(fault),
      later: (delayMs, act) => this.#later(delayMs, act),
    }
  }

  #leader(): readonly NodeId[] {
    return this.#cluster.leader === null ? [] : [this.#cluster.leader.id]
  }

  #inject(fault: FaultKind): void {
    if (!this.#isEnded) this.#cluster.inject(fault)
  }

  #later(delayMs: readonly [min: number, max: number], act: () => void): void {
    this.#cluster.timeline.after(this.#random.between(...delayMs), () => {
      if (!this.#isEnded) act()
    })
  }
}
