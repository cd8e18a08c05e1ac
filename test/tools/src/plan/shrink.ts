// Shrinks a failing plan by removing faults, calls, nodes and settings while the same check still fails, within a
// limited number of runs. A removal also changes the network's random draws, so a step that no longer fails is retried
// with a few other seeds.
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import { HEALTHY_DISK } from '../../../../dist/testing/disk/virtual-disk.js'
import type { Fault } from '../../../../dist/testing/cluster/fault-plan.js'
import { shrinkPass } from '../../../../dist/testing/base/shrink-pass.js'
import { PLAN_DEFAULTS, type PlannedCall, type SimulationPlan } from './plan.js'

/** Outcome of one run of a plan. */
export interface PlanOutcome {
  readonly check: Check | null
  /** Simulated time at which the run ended, in ms. */
  readonly simulatedMs: number
}

interface ShrinkOptions {
  /** The check that must keep failing. */
  readonly check: Check
  readonly run: (plan: SimulationPlan) => Promise<PlanOutcome>
  /** Maximum number of runs. */
  readonly maxRuns: number
  /** Called after each step that made the plan smaller. */
  readonly onProgress?: ((plan: SimulationPlan, runs: number) => void) | undefined
}

interface Shrunk {
  readonly plan: SimulationPlan
  readonly runs: number
}

/** Number of additional seeds to try for each shrink step. */
const OTHER_SEEDS = 2

/** Shrinks the plan. Resolves with null if the original plan doesn't fail the check. */
export async function shrinkPlan(plan: SimulationPlan, options: ShrinkOptions): Promise<Shrunk | null> {
  const shrinker = new Shrinker(plan, options)
  if (!(await shrinker.fails(plan))) return null
  await shrinker.shrink()
  return { plan: shrinker.plan, runs: shrinker.runs }
}

class Shrinker {
  plan: SimulationPlan
  runs = 0
  readonly #options: ShrinkOptions

  constructor(plan: SimulationPlan, options: ShrinkOptions) {
    this.plan = plan
    this.#options = options
  }

  /** Tries coarse removals first, because they need few runs and make all later runs shorter. */
  async shrink(): Promise<void> {
    for (let before = -1, divisor = 2; this.#hasRuns && sizeOf(this.plan) !== before; divisor *= 2) {
      const isFinest = divisor >= 2 * Math.max(this.plan.faults.length, this.plan.calls.length)
      if (isFinest) before = sizeOf(this.plan)
      // If the failure now occurs earlier, the tail of the plan can be dropped too.
      const { faults, calls } = this.plan
      await shrinkPass({ items: faults, divisor, failsWith: (kept) => this.#try({ ...this.plan, faults: kept }) })
      await shrinkPass({ items: calls, divisor, failsWith: (kept) => this.#try({ ...this.plan, calls: kept }) })
      if (divisor <= 4 || isFinest) await this.#simplify()
    }
    await this.#try(rounded(this.plan))
  }

  /** Returns whether the plan fails with its own seed. If so, it becomes the current plan. */
  async fails(plan: SimulationPlan): Promise<boolean> {
    if (!this.#hasRuns) return false
    this.runs += 1
    const { check, simulatedMs } = await this.#options.run(plan)
    if (check !== this.#options.check) return false
    this.plan = endingAt(plan, simulatedMs)
    this.#options.onProgress?.(this.plan, this.runs)
    return true
  }

  get #hasRuns(): boolean {
    return this.runs < this.#options.maxRuns
  }

  async #try(plan: SimulationPlan): Promise<boolean> {
    for (let other = 0; other <= OTHER_SEEDS; other++) {
      if (await this.fails({ ...plan, seed: plan.seed + BigInt(other) })) return true
    }
    return false
  }

  async #simplify(): Promise<void> {
    while (nodeCount(this.plan) > 1 && (await this.#try(withoutLastNode(this.plan)))) continue
    const { links: calm } = PLAN_DEFAULTS
    const { settings } = this.plan
    if (settings.disk !== HEALTHY_DISK) await this.#try({ ...this.plan, settings: { ...settings, disk: HEALTHY_DISK } })
    for (const name of Object.keys(calm) as (keyof typeof calm)[]) {
      const { links } = this.plan.settings
      if (links[name] === calm[name]) continue
      const calmer = { ...this.plan.settings, links: { ...links, [name]: calm[name] } }
      await this.#try({ ...this.plan, settings: calmer })
    }
  }
}

/** Returns the number of faults and calls, which determines the script's length. */
export function sizeOf({ faults, calls }: SimulationPlan): number {
  return faults.length + calls.length
}

/** Drops the faults and calls after the failure, since they can't have caused it. */
function endingAt(plan: SimulationPlan, endMs: number): SimulationPlan {
  const { settings, faults, calls } = plan
  if (endMs >= settings.durationMs) return plan
  const isBefore = ({ atMs }: { readonly atMs: number }): boolean => atMs <= endMs
  return {
    ...plan,
    settings: { ...settings, durationMs: Math.ceil(endMs) },
    faults: faults.filter(isBefore),
    calls: calls.filter(isBefore),
  }
}

function nodeCount({ settings }: SimulationPlan): number {
  return settings.shape.voters + (settings.shape.learners ?? 0)
}

/** Removes the node with the highest id. Learners are numbered after voters, so they are removed first. */
function withoutLastNode(plan: SimulationPlan): SimulationPlan {
  const { shape } = plan.settings
  const { voters, learners = 0 } = shape
  const gone = `n${nodeCount(plan)}`
  const smaller = learners > 0 ? { ...shape, learners: learners - 1 } : { ...shape, voters: voters - 1 }
  const names = (fault: Fault): boolean => {
    return Object.entries(fault).some(([name, value]) => name !== 'groups' && [value].flat().includes(gone))
  }
  const without = (fault: Fault): Fault => {
    if (fault.type !== 'partition') return fault
    return { ...fault, groups: fault.groups.map((group) => group.filter((id) => id !== gone)) }
  }
  return {
    ...plan,
    settings: { ...plan.settings, shape: smaller },
    faults: plan.faults.filter((fault) => !names(fault)).map(without),
    calls: plan.calls.filter(({ on }) => on !== gone),
  }
}

/** Rounds times to whole ms, which are easier to read, and keeps the order. */
function rounded(plan: SimulationPlan): SimulationPlan {
  const round = <Item extends { readonly atMs: number }>(item: Item): Item => ({ ...item, atMs: Math.round(item.atMs) })
  const calls = plan.calls.map((call): PlannedCall => ({ ...round(call), timeoutMs: Math.ceil(call.timeoutMs) }))
  return { ...plan, faults: plan.faults.map(round), calls }
}
