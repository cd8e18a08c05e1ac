// The workers of all queues, with each worker's capacity and running jobs.
import { Fingerprint } from '../fingerprint.js'
import type { Incarnation } from '../part.js'
import type { Job } from './job.js'
import { QUEUE_LIMITS } from './limits.js'
import type { QueueTable, Worker } from './queue-table.js'

export class Workers {
  readonly #all = new Map<Incarnation, Map<number, Worker>>()
  readonly #fingerprint = new Fingerprint()

  get digest(): string {
    return this.#fingerprint.text
  }

  get(process: Incarnation, worker: number): Worker | undefined {
    return this.#all.get(process)?.get(worker)
  }

  /**
   * Returns a process's workers sorted by number, because insertion order differs on a node that restored a snapshot.
   */
  of(process: Incarnation): readonly Worker[] {
    return [...(this.#all.get(process)?.values() ?? [])].sort((one, other) => one.worker - other.worker)
  }

  /** Returns the part of the per-process job limit that the process's workers haven't reserved. */
  capacityLeft(process: Incarnation): number {
    let left: number = QUEUE_LIMITS.jobsOfProcess
    for (const { room, jobs } of this.#all.get(process)?.values() ?? []) left -= Math.max(room, jobs.size)
    return left
  }

  /**
   * Sets a worker's capacity to the requested value, capped at what its process has left. Returns the granted capacity.
   */
  setCapacity(table: QueueTable, { process, worker, room, turn }: Omit<Worker, 'table' | 'jobs'>): number {
    const own = this.get(process, worker) ?? { table, process, worker, room: 0, turn, jobs: new Set<string>() }
    const left = this.capacityLeft(process) + Math.max(own.room, own.jobs.size)
    this.#leave(own)
    own.room = Math.max(0, Math.min(room, left))
    this.#enter(own)
    return own.room
  }

  /** Adds a job to its worker's running jobs, or removes it. */
  count({ id, run }: Job, by: 1 | -1): void {
    const own = run === null ? undefined : this.get(run.process, run.worker)
    if (run === null || own === undefined) return
    const { free } = own.table
    const wasFree = own.jobs.size < own.room
    if (by === 1) own.jobs.add(id)
    else own.jobs.delete(id)
    const isFree = own.jobs.size < own.room
    const keepsPosition = wasFree && isFree && (run.token <= own.turn || free.size === 1)
    if (wasFree && !keepsPosition) free.delete(own)
    own.turn = Math.max(own.turn, run.token)
    if (isFree && !keepsPosition) free.add(own)
  }

  /** Removes a stopped worker once its last job has ended. */
  removeIfFinished(process: Incarnation, worker: number): void {
    const own = this.get(process, worker)
    if (own === undefined || own.room > 0 || own.jobs.size > 0) return
    this.#leave(own)
    own.table.workers.delete(own)
    const others = this.#all.get(process)
    others?.delete(worker)
    if (others?.size === 0) this.#all.delete(process)
  }

  #leave(own: Worker): void {
    if (!own.table.workers.has(own)) return
    own.table.free.delete(own)
    this.#fingerprint.remove(own.process, own.worker, own.room)
  }

  #enter(own: Worker): void {
    const { table, process, worker, room, jobs } = own
    if (!table.workers.has(own)) {
      table.workers.add(own)
      this.#all.set(process, (this.#all.get(process) ?? new Map<number, Worker>()).set(worker, own))
    }
    if (jobs.size < room) table.free.add(own)
    this.#fingerprint.add(process, worker, room)
  }
}
