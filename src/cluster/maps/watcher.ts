// One reader of a map's changes. It holds only a position in its node's history, so it costs nothing while nobody asks
// for the next change. If the history no longer has that position, it continues with the full contents of the map.
import { isRaftError, type RaftError } from '../../errors.js'
import { unwatchAbort, watchAbort } from '../../node/platform/abort-watch.js'
import type { Engine } from '../engine/engine.js'
import type { MapResets } from './reset.js'
import type { MapChange } from '../state/maps/history.js'
import type { MapTable } from '../state/maps/table.js'
import type { Change, WatchOptions } from '../types.js'

/** What all watchers of a process have in common. */
export interface WatchContext {
  readonly engine: Pick<Engine, 'node' | 'state' | 'clock'>
  readonly resets: MapResets
  /** Set when no changes come any more; `failure` tells why if the cluster wasn't closed. */
  readonly end: { readonly failure: RaftError | null } | null
  /** Until what it returns is called. */
  onNext(map: string, waiting: Waiting): () => void
}

export interface Waiting {
  readonly prefix: string
  /** Called with the version of a change of such a key; with null when the state was replaced, or `end` is set. */
  readonly wake: (version: number | null) => void
}

/** Some errors come at once. */
const RETRY_MS = 100

const DONE = { done: true, value: undefined } as const

export class MapWatcher<V> implements AsyncIterableIterator<Change<V>, undefined> {
  readonly #context: WatchContext
  readonly #name: string
  readonly #prefix: string
  readonly #signal: AbortSignal | undefined
  /** What it has seen, in versions of the map. */
  #version: number
  /** Whether this node has been as far as the cluster was since the watch began. */
  #isCaughtUp = false
  #isOver = false
  #wake: () => void = () => {}
  /** The last call of `next`. They take turns. */
  #turn: Promise<unknown> = Promise.resolve()

  constructor(context: WatchContext, name: string, { prefix = '', from, signal }: WatchOptions) {
    this.#context = context
    this.#name = name
    this.#prefix = prefix
    this.#signal = signal
    this.#version = from ?? this.#table?.version ?? 0
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  next(): Promise<IteratorResult<Change<V>, undefined>> {
    const next = this.#turn.then(() => this.#next())
    this.#turn = next.catch(() => {})
    return next
  }

  async return(): Promise<IteratorResult<Change<V>, undefined>> {
    this.#isOver = true
    this.#wake()
    return DONE
  }

  async #next(): Promise<IteratorResult<Change<V>, undefined>> {
    while (!this.#hasEnded()) {
      if (this.#isAhead()) await this.#catchUp()
      else if (this.#isLost()) {
        const reset = await this.#reset()
        return this.#hasEnded() ? DONE : { done: false, value: reset }
      } else {
        const change = this.#take()
        if (change !== null) return { done: false, value: change }
        await this.#news()
      }
    }
    return DONE
  }

  get #table(): MapTable | undefined {
    return this.#context.engine.state.parts.maps.table(this.#name)
  }

  /** @throws what ended the node */
  #hasEnded(): boolean {
    if (this.#isOver) return true
    const { end } = this.#context
    this.#isOver = end !== null || this.#signal?.aborted === true
    const failure = end?.failure ?? null
    if (failure !== null) throw failure
    return this.#isOver
  }

  /** Its position may come from another node, and this node may not have got that far yet. */
  #isAhead(): boolean {
    return !this.#isCaughtUp && this.#version > (this.#table?.version ?? 0)
  }

  /** Whether the changes after its position are no longer here, or never were because it watched another cluster. */
  #isLost(): boolean {
    const table = this.#table
    return this.#version > (table?.version ?? 0) || this.#version < (table?.history.base ?? 0)
  }

  #take(): Change<V> | null {
    const table = this.#table
    while (table !== undefined) {
      const change = table.history.after(this.#version)
      if (change === undefined) break
      this.#version += 1
      if (change.key.startsWith(this.#prefix)) return told<V>(change, this.#version)
    }
    return null
  }

  async #reset(): Promise<Change<V>> {
    const table = this.#table
    const nothing = { version: 0, entries: new Map<string, unknown>() }
    const { version, entries } = table === undefined ? nothing : await this.#context.resets.of(table, this.#prefix)
    this.#version = version
    return { type: 'reset', entries: entries as ReadonlyMap<string, V>, version }
  }

  /** After it, what was committed anywhere is here; or it has to be tried again. */
  async #catchUp(): Promise<void> {
    const { node, clock } = this.#context.engine
    const signal = this.#signal
    try {
      await node.read(() => undefined, signal === undefined ? {} : { signal })
      this.#isCaughtUp = true
    } catch (error) {
      if (this.#hasEnded()) return
      if (!isRaftError(error) || error.code === 'RAFT_STOPPED') throw error
      // Without a quorum, or before this process was taken in, nobody can tell yet.
      await new Promise<void>((resolve) => void clock.schedule(clock.now() + RETRY_MS, resolve))
    }
  }

  #news(): Promise<void> {
    return new Promise((resolve) => {
      const signal = this.#signal
      const wake = (version: number | null): void => {
        callOff()
        if (signal !== undefined) unwatchAbort(signal, end)
        // It was notified of none in between: they were not for it, so it needn't look at them or find them here.
        if (version !== null) this.#version = version - 1
        resolve()
      }
      const end = (): void => wake(null)
      const callOff = this.#context.onNext(this.#name, { prefix: this.#prefix, wake })
      if (signal !== undefined) watchAbort(signal, end)
      this.#wake = end
    })
  }
}

function told<V>({ type, key, entry, previous }: MapChange, version: number): Change<V> {
  return {
    type,
    key,
    ...(entry === null ? {} : { value: entry.value as V }),
    ...(previous === null ? {} : { previous: previous.value as V }),
    version,
  }
}
