// What the processes remember about the runs of one node-cron task, as pure functions over one map value. The process
// that writes a run into that value owns the run, and reports the runs that the same write found to be lost. So a run
// is never taken without a trace, or reported twice.

/** Number of due times remembered. A run that arrives after that many later ones is left to the `forMs` of `once`. */
const MAX_PAST = 64
/** After the name of the task and a colon. */
const DATE_LENGTH = '2026-01-01T00:00:00.000Z'.length

/** Processes of earlier releases write only `open` and `nextAt`, and drop the rest. */
export interface Runs {
  /** Keys of those that were taken and have not ended. */
  readonly open: readonly string[]
  /** When the next one is due, ms since 1970; null when nobody knows. */
  readonly nextAt: number | null
  /** By key: the lock that the process of an open run holds as long as it is running. */
  readonly locks?: Readonly<Record<string, string>>
  /** Due times of the latest runs that were taken, skipped or reported as missed. */
  readonly past?: readonly number[]
}

/** One run of a task. */
export interface Run {
  /** Built from the other two fields, as node-cron does. */
  readonly key: string
  readonly name: string
  readonly dueAt: number
}

/** What a process knows in addition to `Runs` when it asks for a run. */
export interface Asking {
  readonly lock: string | undefined
  readonly noOverlap: boolean
  readonly nextAt: number | null
  /** Of an open run. */
  stateOf(key: string, lock: string | undefined): 'running' | 'ended' | 'broken'
  /** Whether a run was due at that time that no process is known to own or wait for. */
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

/** Whether some process has decided what becomes of the run. */
export function isDecided({ open, past = [] }: Runs, { key, dueAt }: Run): boolean {
  return open.includes(key) || past.includes(dueAt)
}

/** Takes or skips a run that isn't decided yet. */
export function decide(before: Runs, run: Run, asking: Asking): Decision {
  const inState = (state: string): readonly string[] =>
    before.open.filter((key) => asking.stateOf(key, before.locks?.[key]) === state)
  const running = inState('running')
  const skippedFor = asking.noOverlap && running[0] !== undefined ? runOfKey(running[0]) : null
  const open = skippedFor === null ? [...running, run.key] : running
  const missed = missedBefore(before, run, asking)
  const runs = {
    open,
    nextAt: asking.nextAt === null ? null : Math.max(asking.nextAt, before.nextAt ?? 0),
    locks: locksOf(open, { ...before.locks, ...(asking.lock !== undefined && { [run.key]: asking.lock }) }),
    // A run reported as missed must not run late after all: the application may have made up for it.
    past: [...(before.past ?? []), ...(missed === null ? [] : [missed.dueAt]), run.dueAt].slice(-MAX_PAST),
  }
  return { runs, skippedFor, broken: inState('broken').map(runOfKey), missed }
}

/** @param skippedUntil - the runs that were due before it were left out on purpose */
export function withoutRun(before: Runs, { key }: Run, skippedUntil: number | null): Runs {
  const open = before.open.filter((each) => each !== key)
  const nextAt = skippedUntil === null ? before.nextAt : Math.max(skippedUntil, before.nextAt ?? 0)
  return { ...before, open, nextAt, locks: locksOf(open, before.locks) }
}

function missedBefore(before: Runs, { name, dueAt }: Run, asking: Asking): Run | null {
  if (before.nextAt === null || before.nextAt >= dueAt) return null
  const expected = runOfKey(`${name}:${new Date(before.nextAt).toISOString()}`)
  return !isDecided(before, expected) && asking.isMissed(expected) ? expected : null
}

function locksOf(open: readonly string[], locks: Runs['locks'] = {}): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(locks).filter(([key]) => open.includes(key)))
}
