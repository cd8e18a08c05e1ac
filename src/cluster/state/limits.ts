// Stores the cluster's current storage limits. They are replicated, because nodes with different limits would refuse
// different commands. `budgets/limit-keeper.ts` computes them from the values that the members announce.
import { DEFAULT_LIMITS, LIMIT_NAMES, type StateLimits } from './budgets.js'
import type { StatePart } from './part.js'

export interface LimitsCommand {
  readonly type: 'set'
  readonly limits: StateLimits
}

export class Limits implements StatePart<LimitsCommand, { readonly type: 'noted' }> {
  #current: StateLimits | null = null

  get current(): StateLimits {
    return this.#current ?? DEFAULT_LIMITS
  }

  get digest(): string {
    return this.#current === null ? '' : Object.values(this.#current).join('/')
  }

  apply({ limits }: LimitsCommand): { readonly type: 'noted' } {
    this.load(limits)
    return { type: 'noted' }
  }

  processEnded(): void {}

  nextDue(): null {
    return null
  }

  save(): readonly StateLimits[] {
    return [this.current]
  }

  load(record: object): void {
    // Copy the known fields in a fixed order, which the digest depends on.
    const fields = LIMIT_NAMES.map((name) => [name, (record as StateLimits)[name]])
    this.#current = Object.fromEntries(fields) as StateLimits
  }
}
