// What each process last announced about the versions that its program supports. An announcement outlives its process,
// so that an upgrade needn't wait for a member that is down.
//
// Announcements are extra fields of `hello` and `beat`, which older releases ignore and drop from their snapshots.
// Replicas may therefore differ here: no command's result may depend on an announcement, and the digest omits them.
import { BoundedMap } from '../../node/platform/bounded-map.js'
import type { StateLimits } from './budgets.js'

/** The versions that a process supports. Its fields are stored in the log, so they must not change. */
export interface Support {
  /** The newest version of each state machine, by name. */
  readonly parts: Readonly<Record<string, number>>
  /** The option `maxVersion`, if it is set. */
  readonly max?: number | undefined
  /** The boot number of the process's node. */
  readonly boot: number
  /** The limits that the process asks for, where they differ from `DEFAULT_LIMITS`. */
  readonly limits?: Partial<StateLimits> | undefined
}

export interface Announcement extends Support {
  readonly id: string
  /** Index of the entry that last carried the announcement. */
  readonly index: number
}

/**
 * Maximum number of ids with an announcement; far more than any cluster has members. The one that has been silent
 * longest is evicted, and an upgrade then waits for that member.
 */
export const MAX_ANNOUNCEMENTS = 1_024

export class Announcements {
  readonly #byId = new BoundedMap<string, Announcement>(MAX_ANNOUNCEMENTS)

  of(id: string): Announcement | undefined {
    return this.#byId.get(id)
  }

  /** Returns the member's announcement. One from before it was added belongs to an earlier member with the same id. */
  ofMember({
    id,
    addedAt = 0,
  }: {
    readonly id: string
    readonly addedAt?: number | undefined
  }): Announcement | undefined {
    const announcement = this.of(id)
    return announcement !== undefined && announcement.index > addedAt ? announcement : undefined
  }

  /** Records a `hello` or `beat`. One without `support` comes from an older release, and withdraws the announcement. */
  record(id: string, support: Support | undefined, index: number): void {
    if (support === undefined) this.#byId.delete(id)
    else this.#byId.set(id, { ...support, id, index })
  }

  clear(): void {
    this.#byId.clear()
  }

  save(): readonly Announcement[] {
    return [...this.#byId.values()]
  }

  load(saved: readonly Announcement[]): void {
    for (const announcement of saved) this.#byId.set(announcement.id, announcement)
  }
}
