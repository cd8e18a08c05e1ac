// Accounts for every job that `cluster.queue` has accepted. It compares the jobs before and after each entry: a job that
// is gone must have been removed on request, have outlived its retention, or be a finished job whose eviction is allowed
// and was reported. From state version 7, no eviction may free an id that the caller chose.
import { BUDGETS_VERSION, FEATURES } from '../../../../dist/cluster/state/versions.js'
import type { QueueCommand } from '../../../../dist/cluster/state/queues/commands.js'
import type { Job } from '../../../../dist/cluster/state/queues/job.js'
import { RETENTION_MS } from '../../../../dist/cluster/state/queues/limits.js'
import type { AppliedEntry } from '../cluster-profile/layer-machine.js'
import { type CheckerWorld, evictionReportsOf } from './checker-world.js'

/** The ids that the workload chooses. */
export const OWN_IDS: readonly string[] = ['j1', 'j2', 'j3']

export class QueueLedger {
  readonly #world: CheckerWorld
  /** The jobs, keyed by job number. Unlike a job id, a job number is never reused. */
  #jobs: ReadonlyMap<number, Job> = new Map()
  /** The queue name and job id of every job that the state has ever held. */
  readonly #stored = new Set<string>()

  constructor(world: CheckerWorld) {
    this.#world = world
  }

  /** Called when `add` has resolved with this job's id. */
  acknowledged(queue: string, id: string): void {
    if (this.#stored.has(`${queue} ${id}`)) return
    this.#world.invariants.fail('job-accounted-for', `the job ${id} of ${queue} was accepted, but never stored`)
  }

  /** Accounts for the jobs that an entry added or removed. Called once for each entry, in log order. */
  applied(entry: AppliedEntry): void {
    const { coverage, invariants } = this.#world
    const { state, index } = entry
    const before = this.#jobs
    const after = new Map<number, Job>()
    for (const { jobs } of state.parts.queues.tables()) for (const job of jobs.values()) after.set(job.number, job)
    for (const [number, job] of after) {
      if (before.get(number)?.state === job.state) continue
      this.#stored.add(`${job.queue} ${job.id}`)
      coverage.count(`data.queue.state.${job.state}`)
    }
    this.#jobs = after
    this.#checkKeys(entry)
    const commands = commandsOf(entry)
    const isReported = evictionReportsOf(entry, 'doneJobs')
    for (const [number, job] of before) {
      const isReduced = job.eviction !== 'idOnly' && after.get(number)?.eviction === 'idOnly'
      if (isReduced && isDone(job, commands) && isReported(job.queue)) coverage.count('data.queue.idOnly')
      else if (isReduced) invariants.fail('job-accounted-for', `at entry ${index} the job ${job.id} lost its data`)
      if (after.has(number)) continue
      const keepsId = state.versionInForce >= FEATURES.keptJobIds.version && OWN_IDS.includes(job.id)
      const cause = causeOf(job, commands, state.logTime)
      const isEvicted = (): boolean =>
        state.versionInForce < BUDGETS_VERSION
          ? hasEnded(job)
          : !keepsId && isDone(job, commands) && isReported(job.queue)
      if (cause !== null || isEvicted()) coverage.count(`data.queue.gone.${cause ?? 'evicted'}`)
      else invariants.fail('job-accounted-for', `at entry ${index} the job ${job.id} was ${job.state}, and is gone`)
    }
  }

  /** Checks that a duplicate is dropped only for a job that is yet to run, and that a key never has two runs. */
  #checkKeys({ command, answer, index }: AppliedEntry): void {
    const fail = (problem: string): void =>
      this.#world.invariants.fail('job-accounted-for', `at entry ${index} ${problem}`)
    const running = [...this.#jobs.values()].filter(({ key, run }) => key !== '' && run !== null)
    if (new Set(running.map(({ queue, key }) => `${queue} ${key}`)).size < running.length) {
      fail('two jobs with one deduplication key are running')
    }
    if (answer.type !== 'added' || answer.isNew || command[0] !== 'queues') return
    if (command[2].type !== 'add' || command[2].id !== undefined) return
    const state = this.#jobs.get(answer.number)?.state
    if (state !== 'waiting' && state !== 'delayed') fail(`a job was dropped as a duplicate of one that is ${state}`)
  }
}

function commandsOf({ command, answer }: AppliedEntry): readonly QueueCommand[] {
  if (command[0] === 'writes') return answer.type === 'written' ? command[2].jobs : []
  return command[0] === 'queues' && answer.type !== 'ended' && answer.type !== 'full' ? [command[2]] : []
}

function hasEnded(job: Job): job is Job & { readonly state: 'done' | 'failed' } {
  return job.state === 'done' || job.state === 'failed'
}

function isDone(job: Job, [command]: readonly QueueCommand[]): boolean {
  return (
    job.state === 'done' || (command?.type === 'finish' && command.how === 'done' && command.token === job.run?.token)
  )
}

/** Returns the legitimate reason, other than eviction, why a job is gone; null if there is none. */
function causeOf(job: Job, commands: readonly QueueCommand[], logTime: number): string | null {
  if (job.run?.recall === 'cancelled') return 'cancel'
  if (hasEnded(job) && job.at + RETENTION_MS[job.state] <= logTime) return 'expired'
  return commands.find((command) => command.queue === job.queue && removes(command, job))?.type ?? null
}

function removes(command: QueueCommand, job: Job): boolean {
  if (command.type === 'cancel' || command.type === 'remove') return command.id === job.id
  if (command.type === 'deleteFailed') return job.state === 'failed'
  return command.type === 'add' && command.id === job.id && job.state === 'failed'
}
