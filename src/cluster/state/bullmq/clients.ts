// The workers and event readers of all BullMQ queues, with each client's capacity and assigned jobs.
import { Fingerprint } from '../fingerprint.js'
import type { Incarnation } from '../part.js'
import type { BullJob } from './job.js'
import type { BullTable, Client } from './table.js'

export type ClientRecord = Omit<Client, 'table' | 'runs'>

export class Clients {
  readonly #all = new Map<Incarnation, Map<number, Client>>()
  size = 0

  /** Computed on demand, because clients are few, and each job changes one several times. */
  get digest(): string {
    const fingerprint = new Fingerprint()
    for (const clients of this.#all.values()) {
      for (const own of clients.values()) {
        fingerprint.add(own.process, own.client, own.room, own.turn, Number(own.isClosed))
      }
    }
    return fingerprint.text
  }

  get(process: Incarnation, client: number): Client | undefined {
    return this.#all.get(process)?.get(client)
  }

  /**
   * Returns a process's clients sorted by number, because insertion order differs on a node that restored a snapshot.
   */
  of(process: Incarnation): readonly Client[] {
    return [...(this.#all.get(process)?.values() ?? [])].sort((one, other) => one.client - other.client)
  }

  add(table: BullTable, record: ClientRecord): void {
    const own: Client = { ...recordOf(record), table, runs: new Map() }
    this.#all.set(own.process, (this.#all.get(own.process) ?? new Map<number, Client>()).set(own.client, own))
    table.clients.add(own)
    this.size += 1
    this.#listIfFree(own)
  }

  change(own: Client, changes: { readonly room: number; readonly isClosed?: boolean }): void {
    if (!own.table.clients.has(own)) return
    own.table.free.delete(own)
    Object.assign(own, changes)
    this.#listIfFree(own)
  }

  /** Adds a job to its client's runs, or removes it. */
  count({ id, run }: BullJob, by: 1 | -1): void {
    const own = run === null ? undefined : this.get(run.process, run.client)
    if (run === null || own === undefined) return
    own.table.free.delete(own)
    if (by === 1) own.runs.set(run.number, id)
    else own.runs.delete(run.number)
    own.turn = Math.max(own.turn, run.number)
    this.#listIfFree(own)
  }

  /** Removes a closed client once its last run has ended. */
  removeIfFinished(process: Incarnation, client: number): void {
    const own = this.get(process, client)
    if (own === undefined || !own.isClosed || own.runs.size > 0) return
    own.table.free.delete(own)
    own.table.clients.delete(own)
    this.size -= 1
    const others = this.#all.get(process)
    others?.delete(client)
    if (others?.size === 0) this.#all.delete(process)
  }

  #listIfFree(own: Client): void {
    if (own.runs.size < own.room) own.table.free.add(own)
  }
}

/** Returns a copy with only the record's own fields. */
export function recordOf(given: ClientRecord): ClientRecord {
  const { process, client, name, workerName, maxStalls, max, durationMs, room, turn, isClosed } = given
  return { process, client, name, workerName, maxStalls, max, durationMs, room, turn, isClosed }
}
