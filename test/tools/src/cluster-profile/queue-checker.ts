// Checks the life cycle of each job in a queue. For each entry it compares the jobs before and after, and accepts only
// changes that the entry explains. It relies only on the commands, and uses linear scans instead of the state's
// indexes.
import type { Incarnation } from '../../../../dist/cluster/state/part.js'
import type {
  AddCommand,
  QueueAnswer,
  QueueCommand,
  CapacityCommand,
} from '../../../../dist/cluster/state/queues/commands.js'
import type { Job } from '../../../../dist/cluster/state/queues/job.js'
import type { Coverage } from '../../../../dist/testing/checkers/coverage.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { AppliedEntry } from './layer-machine.js'

/** The documented stall limit. */
const MAX_STALLS = 3

export class QueueChecker {
  readonly name: string = 'mails'
  readonly #invariants: Invariants
  readonly #coverage: Coverage
  #jobs: ReadonlyMap<string, Job> = new Map()
  /** The attempts and due time requested for each job, by job number. */
  readonly #asked = new Map<number, { attempts: number; readonly dueAt: number }>()
  readonly #workers = new Map<string, { readonly process: Incarnation; readonly room: number }>()
  /** Tokens of the runs whose function has returned in time. */
  readonly #returned = new Set<number>()
  /** Tokens of the runs whose start was confirmed by their process. */
  readonly #begun = new Set<number>()
  #limits: Pick<CapacityCommand, 'atOnceInAll' | 'atOncePerGroup'> = {}
  #isPaused = false
  #index = 0

  constructor(invariants: Invariants, coverage: Coverage) {
    this.#invariants = invariants
    this.#coverage = coverage
  }

  returned(token: number): void {
    this.#returned.add(token)
  }

  /** Called once for each entry, in log order. */
  applied(entry: AppliedEntry): void {
    const { command, answer, state } = entry
    const before = this.#jobs
    this.#index = entry.index
    this.#jobs = new Map(state.parts.queues.table(this.name)?.jobs)
    const asked = command[0] === 'queues' && answer.type !== 'ended' ? command[2] : null
    if (asked !== null && command[0] === 'queues') this.#record(asked, { ...entry, process: command[1], before })
    for (const [key, { process }] of this.#workers) {
      if (state.processes.get(process) === undefined) this.#workers.delete(key)
    }
    for (const job of before.values()) {
      const now = this.#jobs.get(job.id)
      if (now?.number !== job.number) this.#expectGone(job, asked)
      else if (job.run !== null && now.run?.token !== job.run.token) this.#expectEnd(job, now, entry)
    }
    for (const job of this.#jobs.values()) {
      if (job.run !== null && job.run.token !== before.get(job.id)?.run?.token) {
        this.#expectValidDispatch(job, state.logTime, asked)
      }
    }
    const ready = this.#ready()[0]
    const free = [...this.#workers].find(([key, { room }]) => this.#count(({ run }) => keyOf(run) === key) < room)
    if (ready !== undefined && free !== undefined) {
      this.#fail('job-handed-out', ready, `waits beside the free worker ${free[0]}`)
    }
  }

  #record(asked: QueueCommand, entry: AppliedEntry & { process: Incarnation; before: ReadonlyMap<string, Job> }): void {
    const { process, before } = entry
    const answer = entry.answer as QueueAnswer
    if (asked.type === 'pause') this.#isPaused = asked.isPaused
    if (asked.type === 'progress') this.#begun.add(asked.token)
    if (asked.type === 'room') {
      this.#workers.set(keyOf({ process, worker: asked.worker }), { process, room: asked.room })
      if (asked.room > 0) this.#limits = asked
    }
    const failed = asked.type === 'retry' && answer.type === 'yes' ? before.get(asked.id) : undefined
    if (failed !== undefined) this.#asked.set(failed.number, { attempts: failed.failures + 1, dueAt: 0 })
    if (asked.type !== 'add' || answer.type !== 'added') return
    this.#expectAdded(asked, answer.isNew, before.get(asked.id ?? ''))
    const dueAt = Math.floor(entry.state.logTime) + (asked.inMs ?? 0)
    if (answer.isNew) this.#asked.set(answer.number, { attempts: asked.attempts ?? 5, dueAt })
    if (this.#jobs.get(answer.id)?.number !== answer.number) {
      this.#fail('job-kept', answer, 'is not there after its add')
    }
  }

  #expectAdded({ id = 'without an id' }: AddCommand, isNew: boolean, before: Job | undefined): void {
    const isTaken = before !== undefined && before.state !== 'failed' && before.run?.recall !== 'cancelled'
    if (isTaken) this.#coverage.count('layer.queue.known')
    if (isNew === isTaken) this.#fail('job-kept', { id }, isNew ? 'is added a second time' : 'is not added')
  }

  #expectGone(job: Job, asked: QueueCommand | null): void {
    const isNamed = asked !== null && 'id' in asked && asked.id === job.id
    if (job.run?.recall === 'cancelled' || (isNamed && (asked.type === 'cancel' || asked.type === 'add'))) return
    this.#fail('job-kept', job, `was ${job.state}, and is gone`)
  }

  /** Checks the end of a run. Only its own `finish` command, or the end of its process, may end it. */
  #expectEnd(job: Job, now: Job, { command, state }: AppliedEntry): void {
    const { process, token, recall } = job.run as NonNullable<Job['run']>
    const finish =
      command[0] === 'queues' && command[2].type === 'finish' && command[2].token === token ? command[2] : null
    const isClosed = command[0] === 'processes' && command[1].type === 'bye'
    const isBlameless = isClosed || (job.stalls > 0 && !this.#begun.has(token))
    const how = state.processes.get(process) !== undefined ? finish?.how : isBlameless ? 'returned' : 'stalled'
    if (how === undefined) {
      return this.#fail('job-kept', job, `is taken from process ${process}, which lives and hasn't said so`)
    }
    this.#coverage.count(`layer.queue.${how}`)
    if (recall !== null) return
    if (how === 'done' && !this.#returned.has(token)) this.#fail('job-kept', job, 'is done, and no run has done it')
    const stalls = job.stalls + (how === 'stalled' ? 1 : 0)
    const failures = job.failures + (how === 'failed' ? 1 : 0)
    const isUsedUp = failures >= (this.#asked.get(job.number)?.attempts ?? job.attempts)
    const isAside = stalls >= MAX_STALLS || (finish?.how === 'failed' && (isUsedUp || finish.isFinal === true))
    if (stalls >= MAX_STALLS) this.#coverage.count('layer.queue.putAside')
    const isRight = now.stalls === stalls && now.failures === failures && (now.state === 'failed') === isAside
    if (!isRight || (now.state === 'done') !== (how === 'done')) {
      const counted = `${now.state} with ${now.failures} failures and ${now.stalls} stalls`
      this.#fail(
        'job-attempts',
        job,
        `is ${counted} after a run that ended as ${how}: ${failures} and ${stalls} are right`,
      )
    }
    const isBack = how === 'returned' || (how === 'stalled' && !isAside)
    if (isBack && now.place !== job.place) this.#fail('job-handed-out', job, 'has lost its place in the line')
  }

  /** Checks a job that was just assigned to a worker. */
  #expectValidDispatch(job: Job, logTime: number, asked: QueueCommand | null): void {
    const fail = (problem: string): void => this.#fail('job-handed-out', job, problem)
    if (logTime < (this.#asked.get(job.number)?.dueAt ?? 0)) fail('begins before it is due')
    // Due jobs are dispatched before the command is applied, and the command may have changed a limit or added a
    // higher-priority job.
    if (asked?.type === 'room' || asked?.type === 'pause' || this.#workers.get(keyOf(job.run)) === undefined) return
    const { atOnceInAll = Number.POSITIVE_INFINITY, atOncePerGroup = Number.POSITIVE_INFINITY } = this.#limits
    const room = this.#workers.get(keyOf(job.run))?.room ?? 0
    if (this.#isPaused) fail('begins while its queue is paused')
    if (this.#count(({ run }) => keyOf(run) === keyOf(job.run)) > room) {
      fail(`is given to a worker beyond its room of ${room}`)
    }
    if (this.#count(() => true) > atOnceInAll) fail('is one more than atOnceInAll')
    if (job.group !== '' && this.#count(({ group }) => group === job.group) > atOncePerGroup) {
      fail('is one more than atOncePerGroup')
    }
  }

  /** Returns the waiting jobs that could start now. */
  #ready(): readonly Job[] {
    const { atOnceInAll = Number.POSITIVE_INFINITY, atOncePerGroup = Number.POSITIVE_INFINITY } = this.#limits
    if (this.#isPaused || this.#count(() => true) >= atOnceInAll) return []
    const isSuspect = ({ stalls }: Job): boolean => stalls === MAX_STALLS - 1
    const waiting = [...this.#jobs.values()].filter(({ state }) => state === 'waiting')
    waiting.sort((one, other) => one.priority - other.priority || one.place - other.place)
    return waiting.filter((job) => {
      if (isSuspect(job) && this.#count(isSuspect) > 0) return false
      const isOfGroup = ({ group }: Job): boolean => group === job.group
      return job.group === '' || (waiting.find(isOfGroup) === job && this.#count(isOfGroup) < atOncePerGroup)
    })
  }

  /** Counts the running jobs that match. */
  #count(test: (job: Job) => boolean): number {
    return [...this.#jobs.values()].filter((job) => job.run !== null && test(job)).length
  }

  #fail(check: 'job-kept' | 'job-attempts' | 'job-handed-out', { id }: { readonly id: string }, problem: string): void {
    this.#invariants.fail(check, `at entry ${this.#index} the job ${id} ${problem}`)
  }
}

function keyOf(run: { readonly process: Incarnation; readonly worker: number } | null): string {
  return `${run?.process}/${run?.worker}`
}
