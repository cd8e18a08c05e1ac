// Estimates the remaining time of a run. Each step is assumed to take the average time of the completed steps of its
// kind, or the planned time if none has completed yet.

/** For each kind of step, the number of steps and the planned duration of each. */
export type Plan<Kind extends string> = {
  readonly [K in Kind]: { readonly parts: number; readonly seconds: number }
}

export class TimeLeft<Kind extends string> {
  readonly #plan: Plan<Kind>
  readonly #done = new Map<Kind, { readonly parts: number; readonly seconds: number }>()
  /** End time of the previous step, in ms. */
  #since: number

  constructor(plan: Plan<Kind>, now: number = performance.now()) {
    this.#plan = plan
    this.#since = now
  }

  /** Records that a step has finished and the next one begins. */
  completeStep(kind: Kind, now: number = performance.now()): void {
    const { parts, seconds } = this.#done.get(kind) ?? { parts: 0, seconds: 0 }
    this.#done.set(kind, { parts: parts + 1, seconds: seconds + (now - this.#since) / 1_000 })
    this.#since = now
  }

  /** Formats the remaining time. Call it between steps. */
  text(): string {
    let left = 0
    for (const [kind, { parts, seconds }] of Object.entries(this.#plan) as [Kind, Plan<Kind>[Kind]][]) {
      const done = this.#done.get(kind)
      left += (parts - (done?.parts ?? 0)) * (done === undefined ? seconds : done.seconds / done.parts)
    }
    return left < 60 ? `${Math.ceil(left / 10) * 10} s left` : `${Math.ceil(left / 60)} minutes left`
  }
}
