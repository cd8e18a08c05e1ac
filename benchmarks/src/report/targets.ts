// A performance target: a metric, a floor that every release must meet, and a more ambitious goal. Targets are
// evaluated by the benchmarks, never in tests, because results vary between machines.

export interface Target {
  /** The metric and its unit. Contains no spaces, so that output lines can be split on spaces. */
  readonly name: string
  readonly floor: number
  readonly goal: number
  /** The direction of improvement: `higher` for a rate, `lower` for a duration or a cost. */
  readonly better: 'higher' | 'lower'
}

type Verdict = 'GOAL' | 'FLOOR' | 'MISS'

/** Returns the verdict for a measured value. `FLOOR` means that the floor is met but the goal isn't. NaN is a miss. */
export function verdictOf({ floor, goal, better }: Target, figure: number): Verdict {
  const holds = (bound: number) => (better === 'higher' ? figure >= bound : figure <= bound)
  if (holds(goal)) return 'GOAL'
  return holds(floor) ? 'FLOOR' : 'MISS'
}

/** A target with its measured value and verdict, as printed and as stored for the documentation. */
export interface TargetResult {
  readonly name: string
  readonly figure: number
  readonly floor: number
  readonly goal: number
  readonly verdict: Verdict
  /** Why the goal was missed; null if it was met or the cause is unknown. */
  readonly reason: string | null
}

/** @param found - the profile summary from this run */
export function evaluateTarget(target: Target, figure: number, found: string | null = null): TargetResult {
  const { name, floor, goal } = target
  const verdict = verdictOf(target, figure)
  const reason = verdict === 'GOAL' ? null : found
  return { name, figure: rounded(target, figure), floor, goal, verdict, reason }
}

/** `GOAL|FLOOR|MISS name figure floor goal`, followed by `#` and the reason if the goal is missed. */
export function targetLine({ verdict, name, figure, floor, goal, reason }: TargetResult): string {
  return [verdict, name, figure, floor, goal, ...(reason === null ? [] : ['#', reason])].join(' ')
}

/**
 * Returns the exit code. A missed floor fails only in strict mode, because a machine may simply be too slow for the
 * targets.
 */
export function exitCodeOf(targets: readonly TargetResult[], isStrict: boolean): 0 | 1 {
  return isStrict && targets.some(({ verdict }) => verdict === 'MISS') ? 1 : 0
}

const MIN_DIGITS = 3
const MAX_DIGITS = 17

/** Rounds to the fewest digits (at least three) that don't change the verdict. */
function rounded(target: Target, figure: number): number {
  for (let digits = MIN_DIGITS; digits < MAX_DIGITS; digits += 1) {
    const short = Number(figure.toPrecision(digits))
    if (verdictOf(target, short) === verdictOf(target, figure)) return short
  }
  return figure
}
