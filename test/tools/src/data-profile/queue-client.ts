// The `cluster.queue` workload of one process. Many jobs fail on purpose, so that failed jobs fill the storage budget.
import { JobError } from '../../../../dist/cluster/queues/job-error.js'
import type { Queue } from '../../../../dist/cluster/queues/types.js'
import { OWN_IDS } from './queue-ledger.js'
import { type DataProcess, repeat, work } from './tasks.js'

interface Data {
  readonly fails: boolean
  readonly padding: string
}

const QUEUES = ['mails', 'payments']

export class QueueClient {
  readonly #process: DataProcess
  readonly #queues: readonly Queue<Data, string>[]
  #running = 0

  constructor(process: DataProcess) {
    this.#process = process
    this.#queues = QUEUES.map((name) => process.cluster.queue(name))
  }

  get isBusy(): boolean {
    return this.#running > 0
  }

  begin(): void {
    for (const queue of this.#queues) queue.work(({ data }) => this.#run(data), { concurrency: 2 })
    void repeat(this.#process, { what: 'queue.add', perLease: 1.5 }, () => this.#add())
    void repeat(this.#process, { what: 'queue.manage', perLease: 0.5 }, () => this.#manage())
  }

  /** Removes the schedules, so that the queues can drain. */
  async end(): Promise<void> {
    for (const queue of this.#queues) await queue.unschedule('digest')
  }

  async release(): Promise<void> {
    for (const queue of this.#queues) {
      await queue.deleteFailed()
      await Promise.all(OWN_IDS.map((id) => queue.remove(id)))
    }
  }

  async #add(): Promise<void> {
    const { random, engine, checkers } = this.#process
    const queue = random.pick(this.#queues)
    const add = async (): Promise<void> => {
      const naming = engine.versions.has('deduplicationKeys') ? random.pick(['id', 'deduplicationKey']) : 'id'
      const { id } = await queue.add(this.#newData(), {
        [naming]: random.chance(0.3) ? random.pick(OWN_IDS) : undefined,
        delayMs: random.pick([0, 0, engine.aliveMs / 2]),
        attempts: random.pick([1, 1, 2]),
        retryMs: engine.aliveMs / 10,
        group: random.pick([undefined, 'g']),
      })
      checkers.queues.acknowledged(queue.name, id)
    }
    await Promise.all(Array.from({ length: random.integer(1, 4) }, add))
  }

  #manage(): Promise<unknown> {
    const { random, engine } = this.#process
    const queue = random.pick(this.#queues)
    const id = random.pick([...(engine.state.parts.queues.table(queue.name)?.jobs.keys() ?? []), 'none'])
    return random.pick<() => Promise<unknown>>([
      () => queue.cancel(id),
      () => queue.remove(id),
      () => queue.retry(id),
      () => queue.retryFailed(),
      () => queue.deleteFailed(),
      () => queue.schedule('digest', { everyMs: engine.aliveMs }, this.#newData(), { attempts: 1 }),
    ])()
  }

  #newData(): Data {
    const { random } = this.#process
    return { fails: random.chance(0.35), padding: 'x'.repeat(random.pick([0, 20, 300])) }
  }

  async #run({ fails, padding }: Data): Promise<string> {
    this.#running += 1
    await work(this.#process)
    this.#running -= 1
    // Clear the error's stack trace. It is stored in the Raft log, and its file paths would make the same seed produce
    // different trace hashes on different machines.
    if (fails) throw Object.assign(new JobError('this job fails on purpose'), { stack: '' })
    return padding
  }
}
