// Hides keys whose TTL has passed from this process's reads. Only a log entry removes such a key, and none arrives
// without a majority. Nothing here is replicated.
import { isRaftError } from '../../base/errors.js'
import { layerAccess } from '../../node/layer-access.js'
import type { CallOptions } from '../../node/options/call-options.js'
import type { Engine } from '../engine/engine.js'
import type { MapEntry } from '../state/maps/entry.js'

/** How far ahead one scan of a map collects the keys that will expire, in ms. */
const HORIZON_MS = 1_000
/** How long all calls of `sync` together wait for this process to register. */
const REGISTRATION_WAIT_MS = 5_000

type Entries = ReadonlyMap<string, MapEntry>

/** The keys of a map that expire by `until`, on the replicated clock. */
interface Expiring {
  readonly until: number
  readonly keys: Set<string>
}

export class Expiry {
  readonly #engine: Engine
  readonly #expiring = new WeakMap<Entries, Expiring>()
  /** When `sync` stops waiting for a registration that hangs; null until it first waits. */
  #waitsUntil: number | null = null

  constructor(engine: Engine) {
    const { state } = engine
    this.#engine = engine
    state.events.on('changed', (map, key) => this.#onChanged(state.parts.maps.table(map)?.entries, key))
  }

  /**
   * See `Cluster.sync`. Until this process has registered, a fast wall clock would hide keys that are still valid, so it
   * waits for that. Registering is a write, and a process that can't write trusts its wall clock instead.
   */
  async sync(options?: CallOptions): Promise<void> {
    const { node, liveness, state, clock } = this.#engine
    const left = this.#engine.deadline(options ?? {})
    await node.read(() => undefined, options)
    if (liveness.hasRegistered || liveness.isExcluded || layerAccess.get(node)?.refusesWrites()) return
    if ((state.parts.maps.nextDue() ?? Number.POSITIVE_INFINITY) > clock.wallTime()) return
    this.#waitsUntil ??= clock.now() + REGISTRATION_WAIT_MS
    const waitMs = this.#waitsUntil - clock.now()
    if (waitMs <= 0) return
    const timeoutMs = Math.min(waitMs, left().timeoutMs as number)
    try {
      await liveness.registered({ ...options, timeoutMs })
    } catch (error) {
      // The caller's own timeout doesn't show that this process can't write.
      if (!isRaftError(error, 'RAFT_TIMEOUT') || timeoutMs < waitMs) throw error
    }
  }

  hasExpired({ endsAt }: MapEntry): boolean {
    return endsAt !== 0 && endsAt <= this.#now()
  }

  /** Returns the number of keys that haven't expired. */
  sizeOf(entries: Entries): number {
    const due = this.#engine.state.parts.maps.nextDue()
    if (due === null) return entries.size
    const now = this.#now()
    if (due > now) return entries.size
    let size = entries.size
    for (const key of this.#expiringOf(entries, now).keys) if (endsBy(entries.get(key), now)) size -= 1
    return size
  }

  /** Estimates log time. */
  #now(): number {
    const { liveness, clock, logClock } = this.#engine
    const estimate = logClock.now()
    // Until the cluster has answered, the last entry may have been replayed from disk, and be of any age.
    return liveness.hasRegistered ? estimate : Math.max(estimate, clock.wallTime())
  }

  /** In a map whose keys expire all the time, some key is nearly always due, so `size` mustn't scan it on each call. */
  #expiringOf(entries: Entries, now: number): Expiring {
    const known = this.#expiring.get(entries)
    if (known !== undefined && now <= known.until) return known
    const expiring = { until: now + HORIZON_MS, keys: new Set<string>() }
    for (const entry of entries.values()) if (endsBy(entry, expiring.until)) expiring.keys.add(entry.key)
    this.#expiring.set(entries, expiring)
    return expiring
  }

  #onChanged(entries: Entries | undefined, key: string | null): void {
    const expiring = entries && this.#expiring.get(entries)
    if (expiring === undefined || key === null) return
    if (endsBy(entries?.get(key), expiring.until)) expiring.keys.add(key)
    else expiring.keys.delete(key)
  }
}

function endsBy(entry: MapEntry | undefined, time: number): boolean {
  return entry !== undefined && entry.endsAt !== 0 && entry.endsAt <= time
}
