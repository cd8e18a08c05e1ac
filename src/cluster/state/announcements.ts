// What each process last announced about the versions that its program supports. An announcement outlives its process,
// so that an upgrade needn't wait for a member that is down, and can wait for a process that is restarting.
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
  /** The storage limits that the process requests, where they differ from `DEFAULT_LIMITS`. */
  readonly limits?: Partial<StateLimits> | undefined
}

export interface Announcement extends Support {
  readonly id: string
  /** Index of the entry that last carried the announcement. */
  readonly index: number
  /** The log time of the process's last heartbeat. Snapshots of older releases omit it. */
  readonly heardAt?: number | undefined
}

/**
 * Maximum number of processes whose version announcement is kept; far more than any cluster has members. The process
 * that has been silent longest is evicted, and an upgrade then waits for it to announce again.
 */
export const MAX_ANNOUNCEMENTS = 1_024

/**
 * Stands in a snapshot for all processes that announce nothing, and holds the time of their last heartbeat. No member has
 * its id, so older releases ignore it.
 */
const UNANNOUNCED = { id: '', parts: {}, boot: 0, index: 0 }

export class Announcements {
  readonly #byId = new BoundedMap<string, Announcement>(MAX_ANNOUNCEMENTS)
  /** The log time of the last heartbeat of each process that announces nothing, by id. Not saved. */
  readonly #unannounced = new BoundedMap<string, number>(MAX_ANNOUNCEMENTS)
  /**
   * The latest log time at which a process that announces nothing may have sent a heartbeat. A snapshot without
   * announcements can't store it, so it is null until the first announcement, and then starts at that one's time.
   */
  #unannouncedAt: number | null = null

  of(id: string): Announcement | undefined {
    return this.#byId.get(id)
  }

  /**
   * Returns the member's version announcement, ignoring any from before it was added: that came from an earlier member
   * with its id.
   */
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

  /**
   * Records the announcement in a `hello` or `beat`. A command without `support` is from an older release, and clears
   * the announcement.
   */
  record(id: string, support: Support | undefined, index: number): void {
    if (support === undefined) this.#byId.delete(id)
    else this.#byId.set(id, { ...support, id, index })
  }

  /** Records the time of the `hello` or `beat` that was just passed to `record`. */
  recordHeartbeat(id: string, heardAt: number): void {
    const announcement = this.#byId.get(id)
    if (announcement === undefined) {
      this.#unannounced.set(id, heardAt)
      this.#unannouncedAt = this.#byId.size === 0 ? null : heardAt
    } else {
      this.#byId.set(id, { ...announcement, heardAt })
      this.#unannounced.delete(id)
      this.#unannouncedAt ??= heardAt
    }
  }

  /** Returns the ids of the processes whose last heartbeat is later than `logTime`; '' stands for unknown ones. */
  heardAfter(logTime: number): readonly string[] {
    const announced = [...this.#byId.values()].map(({ id, heardAt = -Infinity }) => [id, heardAt] as const)
    return [...announced, ...this.#unannounced].flatMap(([id, heardAt]) => (heardAt > logTime ? id : []))
  }

  clear(): void {
    this.#byId.clear()
    this.#unannounced.clear()
    this.#unannouncedAt = null
  }

  save(): readonly Announcement[] {
    const heardAt = this.#unannouncedAt
    return [...this.#byId.values(), ...(heardAt === null ? [] : [{ ...UNANNOUNCED, heardAt }])]
  }

  load(saved: readonly Announcement[]): void {
    for (const each of saved)
      if (each.id !== UNANNOUNCED.id) this.#byId.set(each.id, { ...each, heardAt: each.heardAt ?? 0 })
    // An older release passes the time on without updating it, but its own announcements have none.
    if (saved.every(({ heardAt }) => heardAt !== undefined))
      this.#unannouncedAt = saved.find(({ id }) => id === UNANNOUNCED.id)?.heardAt ?? null
  }

  /** Call it after `load`. Unless the snapshot says otherwise, any process may have sent a heartbeat at `logTime`. */
  onRestored(logTime: number): void {
    this.#unannounced.set(UNANNOUNCED.id, this.#unannouncedAt ?? logTime)
  }
}
