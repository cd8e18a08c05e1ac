// Applies map changes and new jobs atomically, in one log entry. This part has no state of its own. The maps and the
// queues both check their conditions and limits before anything is applied.
import type { MapLimit, MapCommand, Maps } from './maps/maps.js'
import { withShareOf } from './memory-share.js'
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

export class Writes implements StatePart<WriteCommand, WriteAnswer> {
  readonly digest: string = ''
  readonly #maps: Maps
  readonly #queues: Queues

  constructor(maps: Maps, queues: Queues) {
    this.#maps = maps
    this.#queues = queues
  }

  apply({ changes, jobs }: WriteCommand, process: Incarnation, context: PartContext): WriteAnswer {
    const ofMaps = withShareOf(this.#maps, context)
    const ofQueues = withShareOf(this.#queues, context)
    const refusal = this.#maps.admit(changes, process, ofMaps)
    if (refusal !== null) return refusal === 'other' ? { type: 'other' } : { type: 'mapsFull', limit: refusal }
    const limit = this.#queues.admit(jobs, ofQueues, this.#maps.growthOf(changes).heapBytes)
    if (limit !== null) return { type: 'queuesFull', limit }
    for (const change of changes) this.#maps.apply(change, process, ofMaps)
    const added = jobs.map((job) => this.#queues.addAdmitted(job, ofQueues))
    return { type: 'written', jobs: added.map(({ number, isNew }) => [number, isNew]) }
  }

  processEnded(): void {}

  nextDue(): null {
    return null
  }

  save(): readonly object[] {
    return []
  }

  load(): void {}
}
