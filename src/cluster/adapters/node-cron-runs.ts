// Pure functions over the run history of one node-cron task, which all processes share as one value in a replicated
// map. A process claims a run by writing it into the history. If that write reveals earlier runs that were missed or
// interrupted, the same process reports them. So every claimed run is recorded, and no lost run is reported twice.

/**
 * Number of past runs whose due times are remembered, to reject duplicates. For an older run, only the claim made by
 * `cluster.once`, which lasts `forMs`, prevents a second execution.
 */
const MAX_PAST = 64
/** Length of the ISO date that follows the task name and a colon in a run's key. */
const DATE_LENGTH = '2026-01-01T00:00:00.000Z'.length

/** The stored run history of a node-cron task. A stored one may have only `open` and `nextAt`. */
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

/** The information that a process needs, besides the shared run history, to decide whether to claim a cron run. */
export interface ClaimContext {
  readonly lock: string | undefined
  readonly noOverlap: boolean
  readonly nextAt: number | null
  /** Returns the state of a run that the history lists as claimed but not finished. */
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

/** Returns whether some process has already claimed this cron run, skipped it, or reported it as missed. */
export function isDecided({ open, past = [] }: Runs, { key, dueAt }: Run): boolean {
  return open.includes(key) || past.includes(dueAt)
}

/**
 * Decides whether this process claims or skips a cron run that no process has handled yet, and returns the updated
 * history.
 */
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
