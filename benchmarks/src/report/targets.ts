// A target of the library: a figure, the floor that a release must not fall below, and the goal beyond it. Figures are
// judged where they are measured, never in a test, because they differ between machines.

export interface Target {
  /** What is measured and in which unit, without spaces, so that a line can be split at them. */
  readonly name: string
  readonly floor: number
  readonly goal: number
  /** Which way is better: a rate is `higher`, a duration or a cost `lower`. */
  readonly better: 'higher' | 'lower'
  /** Why the goal was missed when somebody looked, if a profile can't say it. */
  readonly known?: KnownReason
}

interface KnownReason {
  /** The figure that it explains. */
  readonly at: number
  readonly why: string
}

/** A reason says nothing of a figure that is further from the explained one than this. */
const EXPLAINED_RATIO = 1.25

type Verdict = 'GOAL' | 'FLOOR' | 'MISS'

/** `FLOOR` means that the floor holds and the goal doesn't. NaN is a miss. */
export function judge({ floor, goal, better }: Target, figure: number): Verdict {
  const holds = (bound: number) => (better === 'higher' ? figure >= bound : figure <= bound)
  if (holds(goal)) return 'GOAL'
  return holds(floor) ? 'FLOOR' : 'MISS'
}

/** A target with its figure, as it is printed and as it is kept for the documentation. */
export interface Judged {
  readonly name: string
  readonly figure: number
  readonly floor: number
  readonly goal: number
  readonly verdict: Verdict
  /** Why the goal is missed; null if it isn't, or if nobody knows. */
  readonly reason: string | null
}

/** @param found - what a profile of this run says */
export function judged(target: Target, figure: number, found: string | null = null): Judged {
  const { name, floor, goal } = target
  const verdict = judge(target, figure)
  const reason = verdict === 'GOAL' ? null : reasonOf(target, figure, found)
  return { name, figure: rounded(target, figure), floor, goal, verdict, reason }
}

/**
 * A known reason is added while the floor holds and the figure is near the one that was explained. A missed floor is explained by what
 * this run found alone, or a reader would have to believe us.
 */
function reasonOf(target: Target, figure: number, found: string | null): string | null {
  const { known } = target
  if (known === undefined || judge(target, figure) === 'MISS') return found
  const ratio = figure / known.at
  if (ratio > EXPLAINED_RATIO || ratio < 1 / EXPLAINED_RATIO) return found
  return found === null ? known.why : `${known.why}; ${found}`
}

/** `GOAL|FLOOR|MISS name figure floor goal`, followed by `#` and the reason if the goal is missed. */
export function targetLine({ verdict, name, figure, floor, goal, reason }: Judged): string {
  return [verdict, name, figure, floor, goal, ...(reason === null ? [] : ['#', reason])].join(' ')
}

/** What a program ends with: a machine may be slower than the bounds ask, so a missed floor counts only when that is wanted. */
export function statusOf(targets: readonly Judged[], isStrict: boolean): 0 | 1 {
  return isStrict && targets.some(({ verdict }) => verdict === 'MISS') ? 1 : 0
}

const FEWEST_DIGITS = 3
const MOST_DIGITS = 17

/** As short as possible without changing the verdict. */
function rounded(target: Target, figure: number): number {
  for (let digits = FEWEST_DIGITS; digits < MOST_DIGITS; digits += 1) {
    const short = Number(figure.toPrecision(digits))
    if (judge(target, short) === judge(target, figure)) return short
  }
  return figure
}
