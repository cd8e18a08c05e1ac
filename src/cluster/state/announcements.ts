// What each process last announced about the versions that its program supports. An announcement outlives its process,
// so that an upgrade needn't wait for a member that is down, and can wait for a process that is restarting.
//
// Announcements are extra fields of the registration and heartbeat commands (`hello` and `beat`). Older releases ignore
// these fields and drop them from their snapshots, so replicas may hold different announcements. No command's result
// may therefore depend on an announcement, and the state digest omits them.
import { BoundedMap } from '../../node/platform/bounded-map.js'
import type { StateLimits } from './budgets.js'

/** The versions that a process supports. Its fields are stored in the log, so they must not change. */
export interface Support {
  /** The newest version of each state machine, by name. */
  readonly parts: Readonly<Record<string, number>>
  /** The option `maxVersion`, if it is set. */
  readonly max?: number | undefined
  /** The boot number of the process's node, which distinguishes one start of the node from the next. */
  readonly boot: number
  /** The storage limits that the process requests, where they differ from `DEFAULT_LIMITS`. */
  readonly limits?: Partial<StateLimits> | undefined
  /**
   * The state version that was requested although the budgets had no space for `versionRequest`. Every process repeats
   * it until it is in force, so that it outlives the requester. Only releases with version 5 read it.
   */
  readonly requests?: number | undefined
}

export interface Announcement extends Support {
  readonly id: string
  /** Index of the entry that last carried the announcement. */
  readonly index: number
  /** The time of the process's last heartbeat, on the replicated clock. Snapshots of older releases omit it. */
  readonly heardAt?: number | undefined
}

/**
 * Maximum number of processes whose version announcement is kept; far more than any cluster has members. The process
 * that has been silent longest is evicted, and an upgrade then waits for it to announce again.
 */
export const MAX_ANNOUNCEMENTS = 1_024

/**
 * A placeholder announcement in snapshots. It holds the time of the last heartbeat from any process that sends no
 * announcements. No member has its id, so older releases ignore it.
 */
const UNANNOUNCED = { id: '', parts: {}, boot: 0, index: 0 }

export class Announcements {
  /** The highest `requests` so far; 0 if there was none. */
  requestedVersion = 0
  readonly #byId = new BoundedMap<string, Announcement>(MAX_ANNOUNCEMENTS)
  /**
   * The time of the last heartbeat (on the replicated clock) of each process that sends no announcements, by id. Not
   * saved in snapshots.
   */
  readonly #unannounced = new BoundedMap<string, number>(MAX_ANNOUNCEMENTS)
  /**
   * The latest time, on the replicated clock, at which a process that sends no announcements may have sent a heartbeat.
   * Only a snapshot with announcements can store this time. It is therefore null until the first announcement, and is
   * then initialized to the time of that announcement.
   */
  #unannouncedAt: number | null = null

  of(id: string): Announcement | undefined {
    return this.#byId.get(id)
  }

  /**
   * Returns the member's version announcement. An announcement from before the member was added is ignored, because it
   * came from an earlier member with the same id.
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
   * Records the announcement that a `hello` or `beat` command carries. A command without `support` is from an older
   * release, and clears the process's announcement.
   */
  record(id: string, support: Support | undefined, index: number): void {
    if (support === undefined) this.#byId.delete(id)
    else this.#byId.set(id, { ...support, id, index })
    this.requestedVersion = Math.max(this.requestedVersion, support?.requests ?? 0)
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

  /**
   * Returns the ids of the processes whose last heartbeat is later than `logTime`; the id '' stands for processes whose
   * ids a snapshot didn't store.
   */
  heardAfter(logTime: number): readonly string[] {
    const announced = [...this.#byId.values()].map(({ id, heardAt = -Infinity }) => [id, heardAt] as const)
    return [...announced, ...this.#unannounced].flatMap(([id, heardAt]) => (heardAt > logTime ? id : []))
  }

  clear(): void {
    this.requestedVersion = 0
    this.#byId.clear()
    this.#unannounced.clear()
    this.#unannouncedAt = null
  }

  save(): readonly Announcement[] {
    const heardAt = this.#unannouncedAt
    return [...this.#byId.values(), ...(heardAt === null ? [] : [{ ...UNANNOUNCED, heardAt }])]
  }

  load(saved: readonly Announcement[]): void {
    for (const each of saved) {
      if (each.id !== UNANNOUNCED.id) this.#byId.set(each.id, { ...each, heardAt: each.heardAt ?? 0 })
    }
    this.requestedVersion = Math.max(0, ...saved.map(({ requests = 0 }) => requests))
    // Trust the placeholder's time only if every announcement has `heardAt`. An older release copies the placeholder
    // into its snapshots without updating the time, and the announcements that such a release records lack `heardAt`.
    if (saved.every(({ heardAt }) => heardAt !== undefined)) {
      this.#unannouncedAt = saved.find(({ id }) => id === UNANNOUNCED.id)?.heardAt ?? null
    }
  }

  /**
   * Must be called after `load`. If the snapshot doesn't store when a process without announcements last sent a
   * heartbeat, assumes that one did at `logTime`.
   */
  onRestored(logTime: number): void {
    this.#unannounced.set(UNANNOUNCED.id, this.#unannouncedAt ?? logTime)
  }
}
