// The checkers of the `data` profile.
import type { AppliedEntry } from '../cluster-profile/layer-machine.js'
import { BudgetChecker } from './budget-checker.js'
import { BullLedger } from './bull-ledger.js'
import type { CheckerWorld } from './checker-world.js'
import { NameChecker } from './name-checker.js'
import { QueueLedger } from './queue-ledger.js'
import { RateChecker } from './rate-checker.js'
import { StarvationChecker } from './starvation-checker.js'

export class DataCheckers {
  readonly queues: QueueLedger
  readonly bullmq: BullLedger
  readonly rates: RateChecker
  readonly #world: CheckerWorld
  readonly #all: readonly { applied(entry: AppliedEntry): void }[]
  #lastPosition = 0
  #version = 1

  constructor(world: CheckerWorld) {
    this.#world = world
    this.queues = new QueueLedger(world)
    this.bullmq = new BullLedger(world)
    this.rates = new RateChecker(world)
    this.#all = [
      this.queues,
      this.bullmq,
      this.rates,
      new BudgetChecker(world),
      new StarvationChecker(world),
      new NameChecker(world),
    ]
  }

  /** Checks each log entry once, on the first node that applies the entry. The other nodes must get the same result. */
  applied(entry: AppliedEntry): void {
    if (entry.position <= this.#lastPosition) return
    this.#lastPosition = entry.position
    const { coverage } = this.#world
    if (entry.position !== entry.index) coverage.count(`data.batched.${entry.command[0]}`)
    const { versionInForce } = entry.state
    if (versionInForce > this.#version) coverage.count(`data.upgrade.${this.#version}to${versionInForce}`)
    this.#version = versionInForce
    for (const { budget, action } of entry.pressure) coverage.count(`data.${action}.${budget}`)
    for (const checker of this.#all) checker.applied(entry)
  }
}
