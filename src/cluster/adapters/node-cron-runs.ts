// The shared run history of one node-cron task, as pure functions over one map value. The process that writes a run
// into the value owns that run, and reports any lost runs that the same write detected. So every claimed run is
// recorded, and none is reported twice.

/**
 * Number of due times remembered. A run that arrives after this many later runs is deduplicated only by the `forMs`
 * option of `once`.
 */
const MAX_PAST = 64
/** Length of the ISO date that follows the task name and a colon in a run's key. */
const DATE_LENGTH = '2026-01-01T00:00:00.000Z'.length

/**
 * The stored run history of a task. Processes on earlier releases write only `open` and `nextAt`, and drop the other
 * fields.
 */
export interface Runs {
  /** Keys of the runs that have been claimed and have not finished. */
  readonly open: readonly string[]
  /** Due time of the next run, in ms since the epoch, or null if unknown. */
  readonly nextAt: number | null
  /** The lock that each open run's process holds while the run is in progress, by run key. */
  readonly locks?: Readonly<Record<string, string>>
  /** Due times of the latest runs that were claimed, skipped or reported as missed. */
  readonly past?: readonly number[]
}

/** One run of a task. */
export interface Run {
  /** Built from the other two fields, as node-cron does. */
  readonly key: string
  readonly name: string
  readonly dueAt: number
}

/** The local context, in addition to `Runs`, that a process supplies when it tries to claim a run. */
export interface ClaimContext {
  readonly lock: string | undefined
  readonly noOverlap: boolean
  readonly nextAt: number | null
  /** Returns the state of an open run. */
  stateOf(key: string, lock: string | undefined): 'running' | 'ended' | 'broken'
  /** Returns whether this run was due but no process is known to own it or to be waiting for it. */
  isMissed(run: Run): boolean
}

export interface Decision {
  readonly runs: Runs
  /** The run still in progress, if this one is skipped because of it. */
  readonly skippedFor: Run | null
  readonly broken: readonly Run[]
  readonly missed: Run | null
}

export const NO_RUNS: Runs = { open: [], nextAt: null }

export function runOfKey(key: string): Run {
  return { key, name: key.slice(0, -DATE_LENGTH - 1), dueAt: Date.parse(key.slice(-DATE_LENGTH)) }
}

/** Returns whether some process has already claimed or skipped the run, or reported it as missed. */
export function isDecided({ open, past = [] }: Runs, { key, dueAt }: Run): boolean {
  return open.includes(key) || past.includes(dueAt)
}

/** Claims or skips a run that is still undecided. */
export function decide(before: Runs, run: Run, context: ClaimContext): Decision {
  const inState = (state: string): readonly string[] =>
    before.open.filter((key) => context.stateOf(key, before.locks?.[key]) === state)
  const running = inState('running')
  const skippedFor = context.noOverlap && running[0] !== undefined ? runOfKey(running[0]) : null
  const open = skippedFor === null ? [...running, run.key] : running
  const missed = missedBefore(before, run, context)
  const runs = {
    open,
    nextAt: context.nextAt === null ? null : Math.max(context.nextAt, before.nextAt ?? 0),
    locks: locksOf(open, { ...before.locks, ...(context.lock !== undefined && { [run.key]: context.lock }) }),
    // A run reported as missed must never run later, because the application may have compensated for it.
    past: [...(before.past ?? []), ...(missed === null ? [] : [missed.dueAt]), run.dueAt].slice(-MAX_PAST),
  }
  return { runs, skippedFor, broken: inState('broken').map(runOfKey), missed }
}

/** @param skippedUntil - runs due before this time were skipped deliberately */
export function withoutRun(before: Runs, { key }: Run, skippedUntil: number | null): Runs {
  const open = before.open.filter((each) => each !== key)
  const nextAt = skippedUntil === null ? before.nextAt : Math.max(skippedUntil, before.nextAt ?? 0)
  return { ...before, open, nextAt, locks: locksOf(open, before.locks) }
}

function missedBefore(before: Runs, { name, dueAt }: Run, context: ClaimContext): Run | null {
  if (before.nextAt === null || before.nextAt >= dueAt) return null
  const expected = runOfKey(`${name}:${new Date(before.nextAt).toISOString()}`)
  return !isDecided(before, expected) && context.isMissed(expected) ? expected : null
}

function locksOf(open: readonly string[], locks: Runs['locks'] = {}): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(locks).filter(([key]) => open.includes(key)))
}
