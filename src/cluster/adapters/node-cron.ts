// Runs each node-cron 4 job in only one process. When a run is due, each process acquires a uniquely named lock, which
// shows the other processes that it is still alive, and then tries to record the run in the task's shared history
// (`Runs`). The process that succeeds executes the run through `cluster.once`, so that `cluster.runOf` can see it.
import { isRaftError, RaftError } from '../../base/errors.js'
import { causeLinesOf, reasonOf } from '../../base/thrown.js'
import { checkBuild } from '../../node/other-build.js'
import { checkFunction, checkKeys } from '../../base/option-checks.js'
import { isMap, oneLine } from '../../base/values.js'
import {
  type ClaimContext,
  type Decision,
  decide,
  isDecided,
  NO_RUNS,
  type Run,
  runOfKey,
  type Runs,
  withoutRun,
} from './node-cron-runs.js'
import { inCurrentContext } from '../engine/async-context.js'
import { LocalCluster } from '../local-cluster.js'
import { longestWaitMs, RESERVED } from '../locks/once.js'
import { CRON_LOCK_PREFIX, CRON_MAP } from '../state/reserved.js'
import type { Cluster, Lock } from '../types.js'

/** The interface that node-cron calls, using its names. */
export interface RunCoordinator {
  /** Resolves with true if this process should execute the run. */
  shouldRun(key: string, ttlMs: number): Promise<boolean>
  /** Called when the run has finished, successfully or not. */
  onComplete(key: string): void
}

/** A run that was missed or did not finish. */
export interface LostRun {
  /** The name of the task. */
  readonly name: string
  /** The run's due time. Consecutive missed runs are reported as one, with the due time of the first. */
  readonly date: Date
  /**
   * `broken`: the process that claimed the run exited or missed its heartbeats for too long. `missed`: no process was
   * running, or there was no quorum.
   */
  readonly reason: 'broken' | 'missed'
}

/** The subset of a node-cron task that the coordinator uses. */
export interface CronTask {
  /** Identifies the task across the cluster. */
  readonly name?: string | undefined
  getNextRun(): Date | null
  match(date: Date): boolean
  on?(event: 'task:stopped' | 'task:failed', listener: () => void): void
}

/** Options of `runCoordinator`. */
export interface RunCoordinatorOptions {
  /**
   * Pass `cron.getTasks`. The coordinator needs node-cron's task objects to find the due times of missed runs, and to
   * see whether `noOverlap` is set.
   */
  readonly tasks: () => ReadonlyMap<string, CronTask>
  /** Called for each lost run, in the process that claims the task's next run. @defaultValue a process warning */
  readonly onLost?: ((run: LostRun) => void) | undefined
}

type CronCluster = Parameters<typeof runCoordinator>[0]

/** A run that this process is claiming or executing. */
interface OwnRun extends Run {
  readonly task: CronTask | undefined
  /**
   * Name of the lock that this process holds during the run, to show that it is alive. Undefined if the cluster object
   * has no `lock` method; then only `cluster.runOf` shows that the run is in progress.
   */
  readonly lock: string | undefined
  /** Handlers for node-cron's events on this run. Any event that arrives before the run starts cancels it. */
  readonly on: Record<'complete' | 'task:stopped' | 'task:failed', () => void>
  isCancelled: boolean
}

const LOST = {
  broken: 'was interrupted: its process exited during the run',
  missed: 'was missed: no process was available',
}
/** Sentinel thrown to abort an `update` without writing. */
const DECIDED = new Error('another process has decided the run')

/**
 * Creates a coordinator for node-cron 4's `cron.setRunCoordinator(...)`. A task with a `name` and `distributed: true`
 * then runs in one process each time it is due. With `noOverlap: true`, a run is skipped while an earlier one is in
 * progress in any process. If you stop such a task in a process that has claimed a run, the others may skip its runs for
 * up to node-cron's `distributedLease` (30 s).
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function runCoordinator(
  cluster: Pick<Cluster, 'once' | 'runOf' | 'map'> & Partial<Pick<Cluster, 'lock' | 'health'>>,
  options: RunCoordinatorOptions,
): RunCoordinator {
  const given: Partial<RunCoordinatorOptions> = options ?? {}
  checkKeys(given, ['tasks', 'onLost'], 'option of runCoordinator')
  const { tasks, onLost = warnOfLost } = given
  // The map returned by `cron.getTasks()` is live, so it works as well as the function.
  const getTasks = isMap(tasks) ? () => tasks : tasks
  checkFunction(
    'tasks',
    getTasks,
    'runCoordinator(cluster, { tasks: cron.getTasks }), so that noOverlap holds across processes',
  )
  checkFunction('onLost', onLost, 'a function that is called for each lost run')
  // Otherwise a run that was just claimed could be lost when the cluster closes.
  checkBuild('the cluster of runCoordinator', (cluster as Partial<Cluster> | undefined)?.node)
  return new Coordinator(cluster, getTasks as RunCoordinatorOptions['tasks'], onLost)
}

class Coordinator implements RunCoordinator {
  readonly #cluster: CronCluster
  readonly #tasks: () => ReadonlyMap<string, CronTask>
  readonly #onLost: (run: LostRun) => void
  readonly #own = new Map<string, OwnRun>()
  /** Tasks that already have listeners. Each task is subscribed to once, however many of its runs overlap. */
  readonly #subscribed = new WeakSet<CronTask>()

  constructor(cluster: CronCluster, tasks: () => ReadonlyMap<string, CronTask>, onLost: (run: LostRun) => void) {
    this.#cluster = cluster
    this.#tasks = tasks
    this.#onLost = inCurrentContext(onLost)
  }

  readonly shouldRun = (key: string, ttlMs: number): Promise<boolean> =>
    new Promise((resolve, reject) => {
      this.#tryRun(runOfKey(key), ttlMs, () => resolve(true)).then(() => resolve(false), reject)
    })

  readonly onComplete = (key: string): void => this.#own.get(key)?.on.complete()

  /** Tries to claim the run. If this process wins, calls `begin` and resolves when the run has finished. */
  async #tryRun(asked: Run, forMs: number, begin: () => void): Promise<void> {
    const { key, name } = asked
    const waitMs = longestWaitMs(forMs)
    if (this.#isClosing) return
    if (this.#own.has(key) || isDecided(this.#cluster.map<Runs>(CRON_MAP).get(name) ?? NO_RUNS, asked)) return
    const cancel = (): void => void (run.isCancelled = true)
    const on = { complete: cancel, 'task:stopped': cancel, 'task:failed': cancel }
    const lock = this.#cluster.lock === undefined ? undefined : CRON_LOCK_PREFIX + globalThis.crypto.randomUUID()
    const run: OwnRun = { ...asked, task: this.#taskOf(name), lock, on, isCancelled: false }
    this.#own.set(key, run)
    const attempt = async (): Promise<void> => {
      if (run.isCancelled || this.#isClosing || !(await this.#claim(run))) return
      const options = { forMs, [RESERVED]: true }
      if (await this.#cluster.once(key, options, ({ signal }) => this.#work(run, signal, begin))) return
      // Another process has claimed this run, although the history doesn't show it. Leave the run marked as unfinished
      // while that process is executing it.
      if (this.#cluster.runOf(key)?.outcome !== 'running') await this.#end(run)
    }
    const tracked = (): Promise<void> => LocalCluster.trackRun(this.#cluster, key, attempt())
    try {
      await (this.#lockOf(lock)?.run({ waitMs }, tracked) ?? tracked())
    } finally {
      this.#own.delete(key)
    }
  }

  /** Whether the cluster is closing. A closing process must not claim a run, because it might not finish it. */
  get #isClosing(): boolean {
    return this.#cluster.health?.().isClosing === true
  }

  #lockOf(name: string | undefined): Lock | undefined {
    return name === undefined ? undefined : this.#cluster.lock?.(name)
  }

  #taskOf(name: string): CronTask | undefined {
    const task = [...this.#tasks().values()].find((each) => each.name === name)
    if (task === undefined || this.#subscribed.has(task)) return task
    this.#subscribed.add(task)
    for (const event of ['task:stopped', 'task:failed'] as const) {
      task.on?.(event, () => {
        for (const run of this.#own.values()) if (run.task === task) run.on[event]()
      })
    }
    return task
  }

  /** Resolves with true if this process has claimed the run. */
  async #claim(run: OwnRun): Promise<boolean> {
    // A key that doesn't come from node-cron identifies neither the task nor the due time.
    if (Number.isNaN(run.dueAt) || run.name === '') return true
    let decision = null as Decision | null
    try {
      await this.#cluster.map<Runs>(CRON_MAP).update(run.name, (runs = NO_RUNS) => {
        if (isDecided(runs, run) || this.#cluster.runOf(run.key) !== null) throw DECIDED
        decision = decide(runs, run, this.#claimContextOf(run))
        return decision.runs
      })
    } catch (error) {
      if (error === DECIDED) return false
      // The replicated maps are full, and the reserve is too or isn't in force yet, so the run can't be recorded. Execute
      // it anyway: `cluster.once` still ensures that only one process does.
      if (isRaftError(error, 'RAFT_OVERLOADED', 'RAFT_TOO_LARGE') && !hasNoOverlap(run.task)) return true
      throw error
    }
    const { broken = [], missed = null, skippedFor = null } = decision ?? {}
    for (const each of broken) void this.#reportLost(each, 'broken')
    if (missed !== null) void this.#reportLost(missed, 'missed')
    if (skippedFor !== null) {
      warn(run, `was skipped: the run at ${new Date(skippedFor.dueAt).toISOString()} is still in progress`)
    }
    return skippedFor === null
  }

  #claimContextOf(run: OwnRun): ClaimContext {
    const { task, lock } = run
    const cluster = this.#cluster
    return {
      lock,
      noOverlap: hasNoOverlap(task),
      nextAt: nextAtOf(run),
      stateOf: (key, runLock) => {
        const outcome = cluster.runOf(key)?.outcome
        if (outcome === 'running' || this.#lockOf(runLock)?.holder) return 'running'
        // The outcome `failed` means only that `cluster.once` gave up on the run. If the run had no lock to show that
        // its process is alive, there is no evidence of an interruption, so treat the run as ended.
        return outcome === 'done' || (outcome === 'failed' && runLock === undefined) ? 'ended' : 'broken'
      },
      // Check that the due time still matches the task's schedule, which may have changed since that time was recorded.
      isMissed: ({ key, dueAt }) =>
        !this.#own.has(key) && cluster.runOf(key) === null && task?.match(new Date(dueAt)) === true,
    }
  }

  async #reportLost({ name, dueAt }: Run, reason: LostRun['reason']): Promise<void> {
    const lost = { name, date: new Date(dueAt), reason }
    try {
      await Promise.resolve(this.#onLost(lost))
    } catch (error) {
      warn({ name, dueAt }, `${LOST[reason]}, and onLost failed: ${explain(error)}`)
    }
  }

  /**
   * Starts the run, and resolves when it has finished and that is recorded. On rejection the run stays open, and the
   * next run reports it as lost.
   */
  #work(run: OwnRun, signal: AbortSignal, begin: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const fail = (text: string): void => reject(new RaftError('RAFT_ABORTED', `the run '${run.key}' ${text}`))
      if (run.isCancelled) return fail('did not begin: its task was stopped')
      // This process has lost the run's lock, so don't start: another process may have reported the run as interrupted,
      // or started the next run.
      if (this.#lockOf(run.lock)?.holder === null) return fail('did not begin: this process was silent for too long')
      let ended: Promise<void> | null = null
      const end = (): void => resolve((ended ??= this.#end(run)))
      run.on.complete = end
      run.on['task:failed'] = () => fail('has lost its child process')
      // node-cron never completes a run that was stopped during its random delay. Such a run must not block later runs
      // forever.
      run.on['task:stopped'] = () => (signal.aborted ? end() : signal.addEventListener('abort', end))
      begin()
    })
  }

  /**
   * Marks the run as finished. Retries for as long as the cluster is unreachable, because a run left open is reported
   * as broken.
   */
  async #end(run: OwnRun): Promise<void> {
    // With `noOverlap`, node-cron itself skipped any runs that became due here during this run. Record them as skipped,
    // so that they aren't reported as missed.
    const skippedUntil = hasNoOverlap(run.task) ? nextAtOf(run) : null
    for (;;) {
      try {
        await this.#cluster
          .map<Runs>(CRON_MAP)
          .update(run.name, (runs = NO_RUNS) => withoutRun(runs, run, skippedUntil))
        return
      } catch (error) {
        if (!isRaftError(error, 'RAFT_TIMEOUT', 'RAFT_NO_LEADER')) return
      }
    }
  }
}

/**
 * Reads `noOverlap` from node-cron's internals, since there is no API for it. A function task keeps it in its runner, a
 * file task in its options.
 */
function hasNoOverlap(task: CronTask | undefined): boolean {
  const { runner, options } = (task ?? {}) as Record<string, { readonly noOverlap?: unknown } | undefined>
  return Boolean(runner?.noOverlap ?? options?.noOverlap)
}

/**
 * Returns when the task's next run is due, or null if that is unknown. The date is used only to detect missed runs, so
 * an invalid date must neither stop the current run nor be stored.
 */
function nextAtOf(run: OwnRun): number | null {
  let problem: string
  try {
    const nextAt = run.task?.getNextRun()?.getTime() ?? null
    if (nextAt === null || nextAt > run.dueAt) return nextAt
    // Ignore a next date that isn't after the current run, because it would be reported as a missed run.
    if (!Number.isNaN(nextAt)) return null
    problem = 'returned an invalid date'
  } catch (error) {
    problem = `failed: ${explain(error)}`
  }
  if (!Number.isNaN(run.dueAt)) warn(run, `has no known successor, because getNextRun ${problem}`)
  return null
}

function explain(error: unknown): string {
  return [reasonOf(error), ...causeLinesOf(error)].join(' ')
}

function warnOfLost({ name, date, reason }: LostRun): void {
  warn({ name, dueAt: date.getTime() }, LOST[reason])
}

function warn({ name, dueAt }: Omit<Run, 'key'>, what: string): void {
  process.emitWarning(oneLine(`The run of '${name}' at ${new Date(dueAt).toISOString()} ${what}`), 'HeliosRaftWarning')
}
