// Applies map changes and new jobs atomically, in one log entry. This part has no state of its own. The maps and the
// queues both check their conditions and limits before anything is applied.
import type { MapLimit, MapCommand, Maps } from './maps/maps.js'
import type { PartContext, Incarnation, StatePart } from './part.js'
import type { AddCommand, QueueLimit } from './queues/commands.js'
import type { Queues } from './queues/queues.js'

export interface WriteCommand {
  readonly type: 'write'
  /** The map changes, with at most one change per key. */
  readonly changes: readonly MapCommand[]
  readonly jobs: readonly AddCommand[]
}

export type WriteAnswer =
  /**
   * The write succeeded. Each job is reported as a compact tuple without its id, because nodes keep this result in
   * memory for retries, and it may cover a thousand jobs.
   */
  | { readonly type: 'written'; readonly jobs: readonly (readonly [number: number, isNew: boolean])[] }
  /** A key's version doesn't match. */
  | { readonly type: 'other' }
  | { readonly type: 'mapsFull'; readonly limit: MapLimit }
  | { readonly type: 'queuesFull'; readonly limit: QueueLimit }

/** A generous estimate of the memory that a map's entry takes besides its key and value. */
const ENTRY_HEAP_BYTES = 500

export class Writes implements StatePart<WriteCommand, WriteAnswer> {
  readonly digest: string = ''
  readonly #maps: Maps
  readonly #queues: Queues

  constructor(maps: Maps, queues: Queues) {
    this.#maps = maps
    this.#queues = queues
  }

  apply({ changes, jobs }: WriteCommand, process: Incarnation, context: PartContext): WriteAnswer {
    const refusal = this.#maps.refusalOf(changes, process)
    if (refusal !== null) return refusal === 'other' ? { type: 'other' } : { type: 'mapsFull', limit: refusal }
    const limit = this.#queues.admit(jobs, context, heapOfChanges(changes))
    if (limit !== null) return { type: 'queuesFull', limit }
    for (const change of changes) this.#maps.apply(change, process, context)
    const added = jobs.map((job) => this.#queues.addAdmitted(job, context))
    return { type: 'written', jobs: added.map(({ number, isNew }) => [number, isNew]) }
  }

  processEnded(): void {}

  nextDue(): null {
    return null
  }

  takeDue(): void {}

  save(): readonly object[] {
    return []
  }

  load(): void {}
}

/** Returns the memory that the jobs of a write must leave for its map changes. */
function heapOfChanges(changes: readonly MapCommand[]): number {
  let bytes = 0
  for (const change of changes) {
    if (change.type === 'set') bytes += ENTRY_HEAP_BYTES + 2 * change.key.length + change.value.length
  }
  return bytes
}
