// Shorthands for BullMQ commands. All use the queue `q` unless they name another.
import type { NewJob, Parent, Stage } from '../../../../../src/cluster/state/bullmq/commands.js'
import { jobOf, OPEN_CLIENT } from '../../../bullmq/replica.js'
import { StateReplica } from '../state-replica.js'

export const refused = (why: string) => ({ refused: why })
export const childOf = (id: string, onFailure: Parent['onFailure'] = 'waits', queue = 'q') => ({
  parent: { queue, id, onFailure },
})

/** Starts with client 1 of process 1 open. */
export class BullReplica extends StateReplica {
  #lastEvent = 0

  constructor(version?: number) {
    super(version)
    this.open(1)
  }

  get table() {
    return this.store.tables.get('q')!
  }

  do(type: string, more: object = {}, process = 1): any {
    return this.send('bullmq', { type, queue: 'q', now: this.now, ...more }, process).outcome
  }

  open(client: number, more: object = {}, process = 1): any {
    return this.do('open', { ...OPEN_CLIENT, client, ...more }, process)
  }

  /** Adds one job. Returns that job's result, or the rejection of the whole command. */
  put(id: string | undefined, more: Partial<NewJob> = {}): any {
    const answer = this.do('add', { jobs: [jobOf({ id, timestamp: this.now, ...more })] })
    return Array.isArray(answer) ? answer[0] : answer
  }

  take(more: object = {}, process = 1): any {
    return this.do('take', { client: 1, ...more }, process)
  }

  /** Adds a job at the front of the queue and takes it. */
  begin(id: string, more: Partial<NewJob> = {}): void {
    this.put(id, { isLifo: true, ...more })
    this.take()
  }

  complete(id: string, more: object = {}): any {
    return this.do('finish', { id, stage: 'completed', value: 'result', attempts: 1, ...more })
  }

  fail(id: string, more: object = {}): any {
    return this.complete(id, { stage: 'failed', value: 'why', attempts: 9, ...more })
  }

  runOf(id: string): number {
    return this.job(id)!.run!.number
  }

  /** Returns the comma-separated ids of the jobs in a stage, in order. */
  ids(stage: Stage): string {
    return this.table.stages[stage]
      .slice(0, 99)
      .map(({ id }) => id)
      .join()
  }

  /** Returns the events since the last call as `name=value ...`, omitting the names `event` and `jobId`. */
  events(): string[] {
    const events = this.store.events.after('q', this.#lastEvent, 99)
    this.#lastEvent = this.store.lastNumber
    return events.map(({ fields }) =>
      fields
        .map((text, at) => (at % 2 === 0 ? `${text}=` : `${text} `))
        .join('')
        .trim()
        .replace(/^event=/, '')
        .replace(' jobId=', ' '),
    )
  }

  /** Returns the events emitted during `step`. */
  eventsOf(step: () => unknown): string[] {
    this.events()
    step()
    return this.events()
  }

  /** Returns a parent's records of its children, as `kind id=value`. */
  family(id: string): string[] {
    const family = Object.entries(this.table.families.get(id) ?? {})
    return family.flatMap(([kind, all]) => [...all.values()].map((child) => `${kind} ${child.id}=${child.value}`))
  }
}
