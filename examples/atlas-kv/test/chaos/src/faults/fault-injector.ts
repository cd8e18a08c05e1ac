// Executes planned faults: picks each victim, injects the fault, heals it after its duration, and keeps counts.
import { setTimeout as wait } from 'node:timers/promises'
import { textOf } from '../../../../../../dist/base/errors.js'
import type { ChaosCluster } from '../cluster/chaos-cluster.js'
import type { Member } from '../cluster/member.js'
import type { Pauses } from '../load/pauses.js'
import { FAULTS } from './faults.js'
import { isPossible, MAINTENANCE, STEPS, type Step } from './maintenance.js'
import { type FaultKind, isMaintenance, type MaintenanceKind, type PlannedFault } from './plan.js'

interface FaultInjectorOptions {
  readonly cluster: ChaosCluster
  readonly kinds: readonly FaultKind[]
  readonly pauses: Pauses
  /** Until this time, an upgrade leaves some nodes on the earlier release. */
  readonly mixedUntilMs: number
  readonly onLine: (text: string) => void
  readonly onProblem: (text: string) => void
}

export class FaultInjector {
  /** Number of faults injected, by kind. */
  readonly faults: Map<FaultKind, number>
  /** Number of successful maintenance steps, by step. */
  readonly steps = new Map<Step, number>(STEPS.map((step) => [step, 0]))
  /** Deadline on the monotonic clock. No fault starts or continues after it. */
  endMs = Number.POSITIVE_INFINITY
  readonly #options: FaultInjectorOptions
  /** The last maintenance task in the queue. */
  #maintenance: Promise<void> = Promise.resolve()

  constructor(options: FaultInjectorOptions) {
    this.#options = options
    this.faults = new Map(options.kinds.map((kind) => [kind, 0]))
  }

  /**
   * Injects a fault and resolves when it is healed. A fault that isn't possible when it is due is skipped and not
   * counted.
   */
  inject(fault: PlannedFault): Promise<void> {
    const { kind } = fault
    if (!isMaintenance(kind)) return this.#injectFault(kind, fault)
    this.#maintenance = this.#maintenance.then(() => this.#maintain(kind, fault))
    return this.#maintenance
  }

  async #injectFault(kind: keyof typeof FAULTS, fault: PlannedFault): Promise<void> {
    const { cluster } = this.#options
    const leader = await cluster.leader()
    const victim = cluster.claim(preferredTarget(cluster, fault, leader))
    if (victim === null) return
    await this.#during(kind, nameOf(victim, leader), async () => {
      try {
        await FAULTS[kind]({ cluster, victim, strength: fault.strength, lasting: this.#lasting(fault) })
      } finally {
        cluster.release(victim)
      }
      // The next fault may already hit the node, but any outage is attributed to this fault until the node is back up.
      await cluster.untilUp(victim)
    })
  }

  async #maintain(kind: MaintenanceKind, fault: PlannedFault): Promise<void> {
    const { cluster, mixedUntilMs, onLine } = this.#options
    if (performance.now() >= this.endMs || !isPossible(kind, cluster)) return
    const leader = await cluster.leader()
    const wanted = preferredTarget(cluster, fault, leader)
    const onStep = (step: Step, { id }: Member): void => {
      increment(this.steps, step)
      onLine(`  ${step} ${id}`)
    }
    const completesUpgrade = performance.now() >= mixedUntilMs
    const context = {
      cluster,
      wanted,
      strength: fault.strength,
      completesUpgrade,
      lasting: this.#lasting(fault),
      onStep,
    }
    const target = kind === 'upgrade' || kind === 'add-node' ? 'of the cluster' : nameOf(wanted, leader)
    await this.#during(kind, target, () => MAINTENANCE[kind](context))
  }

  async #during(kind: FaultKind, target: string, work: () => Promise<void>): Promise<void> {
    const { cluster, pauses, onLine, onProblem } = this.#options
    increment(this.faults, kind)
    onLine(`${kind} ${target}`)
    const end = pauses.begin(kind)
    try {
      await work()
      onLine(`  over: ${kind} ${target}`)
    } catch (error) {
      if (!cluster.hasLostNode && !cluster.isClosed) onProblem(`${kind} ${target}: ${textOf(error)}`)
    } finally {
      end()
    }
  }

  #lasting({ forMs }: PlannedFault): () => Promise<void> {
    return () => wait(Math.max(0, Math.min(forMs, this.endMs - performance.now())))
  }
}

function preferredTarget({ members, disks }: ChaosCluster, fault: PlannedFault, leader: Member | null): Member {
  // Only one node has a disk that can really be full.
  const small = fault.kind === 'full-disk' ? members.find((member) => disks.hasSmall(member)) : undefined
  const leading = fault.onLeader ? members.find((member) => member === leader) : undefined
  return small ?? leading ?? (members[fault.node % members.length] as Member)
}

function nameOf(member: Member, leader: Member | null): string {
  return `${member.id}${member === leader ? ', the leader' : ''}`
}

function increment<Key>(counts: Map<Key, number>, key: Key): void {
  counts.set(key, (counts.get(key) ?? 0) + 1)
}
