// One reader of a map's changes. It holds only a position in the local node's history, so it costs nothing until the
// next change is requested. If the history no longer covers that position, the watcher delivers the map's full contents
// and continues from there.
import { isRaftError } from '../../base/errors.js'
import type { Engine } from '../engine/engine.js'
import { failureOfClose, Stream } from '../engine/stream.js'
import type { MapResets } from './reset.js'
import type { MapChange } from '../state/maps/history.js'
import type { MapTable } from '../state/maps/table.js'
import type { Change, WatchOptions } from '../types.js'

/** State shared by all watchers of a process. */
export interface WatchContext {
  readonly engine: Pick<Engine, 'node' | 'state' | 'liveness'>
  readonly resets: MapResets
  /** Registers a waiter for the map's changes. Returns a function that unregisters it. */
  onNext(map: string, waiting: Waiting): () => void
}

export interface Waiting {
  readonly prefix: string
  /**
   * Called with the new version when a key with this prefix changes, or with null when the state was replaced or the
   * cluster has closed.
   */
  readonly wake: (version: number | null) => void
}

/** Delay before retrying a failed read, in ms. Some errors are immediate and would otherwise cause a busy loop. */
const RETRY_MS = 100

export class MapWatcher<V> extends Stream<Change<V>> {
  readonly #context: WatchContext
  readonly #name: string
  readonly #prefix: string
  /** The last map version that this watcher has seen. */
  #version: number
  /** Whether this node has caught up with the cluster at some point since the watch began. */
  #isCaughtUp = false
  #unsubscribe: () => void = () => {}

  constructor(context: WatchContext, name: string, { prefix = '', from, signal }: WatchOptions) {
    super()
    this.#context = context
    this.#name = name
    this.#prefix = prefix
    this.#version = from ?? this.#latest
    this.endOnAbort(signal)
  }

  protected read(): Change<V> | null | Promise<Change<V> | null> {
    if (this.#endIfClosed()) return null
    if (this.#isAhead()) return this.#catchUp()
    if (this.#isLost()) return this.#reset()
    const change = this.#take()
    if (change === null) this.#subscribe()
    return change
  }

  protected release(): void {
    this.#unsubscribe()
  }

  get #table(): MapTable | undefined {
    return this.#context.engine.state.parts.maps.table(this.#name)
  }

  /** The version of the map on this node. */
  get #latest(): number {
    return this.#table?.version ?? this.#context.engine.state.parts.maps.floor
  }

  /** Polls instead of listening, so that the cluster holds no reference to an abandoned watcher. */
  #endIfClosed(): boolean {
    const { closeSignal } = this.#context.engine.liveness
    if (closeSignal.aborted) this.end(failureOfClose(closeSignal))
    return closeSignal.aborted
  }

  /**
   * Returns whether the watcher's last seen version is newer than the local map. That version may have come from
   * another node, which is further ahead in the log.
   */
  #isAhead(): boolean {
    return !this.#isCaughtUp && this.#version > this.#latest
  }

  /**
   * Returns whether the changes after the position are unavailable: dropped from the history, or from a different
   * cluster.
   */
  #isLost(): boolean {
    return this.#version > this.#latest || this.#version < (this.#table?.history.base ?? this.#latest)
  }

  #take(): Change<V> | null {
    const table = this.#table
    while (table !== undefined) {
      const change = table.history.after(this.#version)
      if (change === undefined) break
      this.#version += 1
      if (change.key.startsWith(this.#prefix)) return toChange<V>(change, this.#version)
    }
    return null
  }

  async #reset(): Promise<Change<V>> {
    const table = this.#table
    const nothing = { version: this.#latest, entries: new Map<string, unknown>() }
    const { version, entries } = table === undefined ? nothing : await this.#context.resets.of(table, this.#prefix)
    this.#version = version
    this.#endIfClosed()
    return { type: 'reset', entries: entries as ReadonlyMap<string, V>, version }
  }

  /** Waits until this node has applied everything committed so far. On failure it pauses, and the caller retries. */
  async #catchUp(): Promise<null> {
    const { node, liveness } = this.#context.engine
    const { signal } = this
    try {
      await node.read(() => undefined, signal === undefined ? {} : { signal })
      this.#isCaughtUp = true
    } catch (error) {
      if (this.#endIfClosed()) return null
      if (!isRaftError(error) || error.code === 'RAFT_STOPPED') this.end(error)
      // There is no quorum, or this process hasn't joined yet. Retry later.
      else await liveness.waiters.pause(RETRY_MS, signal)
    }
    return null
  }

  #subscribe(): void {
    const wake = (version: number | null): void => {
      this.#unsubscribe()
      // Skip to just before the change that woke this watcher. The skipped changes were to keys outside its prefix,
      // so it doesn't matter if the history has dropped them.
      if (version !== null) this.#version = version - 1
      this.wake?.()
    }
    this.#unsubscribe = this.#context.onNext(this.#name, { prefix: this.#prefix, wake })
  }
}

function toChange<V>({ type, key, entry, previous }: MapChange, version: number): Change<V> {
  return {
    type,
    key,
    ...(entry === null ? {} : { value: entry.value as V }),
    ...(previous === null ? {} : { previous: previous.value as V }),
    version,
  }
}
