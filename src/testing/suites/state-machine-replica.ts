// One replica in testStateMachine: applies commands, takes and restores snapshots, commits and restarts, in the orders
// that a node uses. It checks no rule itself.
import type { LogIndex } from '../../core/types.js'
import { textOf } from '../../errors.js'
import type { ApplyContext, SnapshotMeta } from '../../interfaces/state-machine.js'
import { ignore } from '../../node/platform/promises.js'
import { isBytes, kindOf } from '../../values.js'
import { detectImpurity } from '../states/impurity-detector.js'
import { snapshotChunks } from '../../node/platform/snapshot-chunks.js'
import type { Instance, Machine } from './state-machine-instances.js'

/** Timestamp of the first entry of each log, in ms since the Unix epoch. */
const FIRST_TIMESTAMP = 1_700_000_000_000

/**
 * At each commit, a state on disk may delete its records of earlier commits (receipts) that are this many entries old,
 * or older.
 */
const KEPT_ENTRIES = 4

export interface ReplicaOptions {
  /** The log index before the replica's first command. */
  readonly baseIndex: LogIndex
  /** A state on disk is committed after each index that is a multiple of this number. */
  readonly commitEvery: number
  /** Returns a copy of the command, as if decoded from the log. */
  readonly decode: (command: unknown) => unknown
  readonly digest: ((stateMachine: Machine) => unknown) | null
}

interface RunningSnapshot {
  readonly iterator: AsyncIterator<Uint8Array>
  /** The promise for the snapshot's first chunk, which has already been requested. */
  readonly first: Promise<IteratorResult<Uint8Array>>
}

/** One instance of the state machine, with its last applied index. */
export class Replica {
  readonly instance: Instance
  /** Clocks and sources of randomness that `apply` has read. */
  readonly impurities: Set<string> = new Set()
  readonly #options: ReplicaOptions
  #lastApplied: LogIndex
  /** The log index at which the states on disk were last committed. */
  #committedIndex: LogIndex
  /**
   * The snapshot from which a restart rebuilds the in-memory parts of a combined state machine. It is kept only if the
   * combination also has parts on disk.
   */
  #base: { readonly index: LogIndex; readonly chunks: readonly Uint8Array[] }
  /** The commands applied since the snapshot in `#base`, which a restart replays. */
  #log: unknown[] = []
  /**
   * The iterator of the latest snapshot, until it has been read to its end. Tracked only if the instance uses files.
   */
  #unfinished: AsyncIterator<Uint8Array> | null = null

  constructor(instance: Instance, options: ReplicaOptions) {
    this.instance = instance
    this.#options = options
    this.#lastApplied = options.baseIndex
    this.#committedIndex = options.baseIndex
    this.#base = { index: options.baseIndex, chunks: [] }
  }

  get lastApplied(): LogIndex {
    return this.#lastApplied
  }

  /** Opens the on-disk states of a new instance. */
  async open(): Promise<void> {
    if (!this.instance.hasDisk) return
    await this.instance.disks.open()
    await this.#rebase()
  }

  apply(command: unknown): Promise<unknown> {
    this.#log.push(command)
    return this.applyDecoded(this.#options.decode(command))
  }

  /** Applies the command object itself, without copying it. */
  async applyDecoded(command: unknown): Promise<unknown> {
    let result: unknown
    try {
      result = await detectImpurity(this.impurities, () => this.#applyNext(command))
    } catch (error) {
      const message = `apply threw '${textOf(error)}', which stops the node: to refuse a command, return a value`
      throw new Error(message, { cause: error })
    }
    if (this.instance.hasDisk && this.#lastApplied % this.#options.commitEvery === 0) await this.commit()
    return result
  }

  async applyAll(log: readonly unknown[]): Promise<unknown[]> {
    const results: unknown[] = []
    for (const command of log) results.push(await this.apply(command))
    return results
  }

  /** Commits the states on disk, if there are any. Each `disk.commit` is called before this method returns. */
  commit(keepAfter: LogIndex = this.#lastApplied - KEPT_ENTRIES): Promise<void> {
    this.#committedIndex = this.#lastApplied
    return this.instance.disks.commit({ index: this.#lastApplied, keepAfter })
  }

  /**
   * Starts a snapshot as a node does: commits first, and requests the first chunk in the same event loop turn in which
   * it obtains the iterable.
   * @param signal - notifies the state machine that the snapshot was aborted
   */
  async beginSnapshot(signal: AbortSignal = new AbortController().signal): Promise<RunningSnapshot> {
    if (this.instance.hasDisk) await this.commit()
    const had = this.instance.machine.snapshot({ index: this.#lastApplied, term: 1, signal })
    const inner = snapshotChunks('then' in had ? await had : had)[Symbol.asyncIterator]()
    if (!this.instance.usesFolder) return { iterator: inner, first: inner.next() }
    const unlessOver = (pulled: IteratorResult<Uint8Array>): IteratorResult<Uint8Array> => {
      if (pulled.done === true) this.#unfinished = null
      return pulled
    }
    const iterator: AsyncIterator<Uint8Array> = {
      next: async () => unlessOver(await inner.next()),
      return: async () => {
        this.#unfinished = null
        return (await inner.return?.()) ?? { done: true, value: undefined }
      },
    }
    this.#unfinished = iterator
    return { iterator, first: iterator.next() }
  }

  /** Takes a snapshot and returns all of its chunks. */
  async snapshot(): Promise<Uint8Array[]> {
    const { iterator, first } = await this.beginSnapshot()
    const chunks: Uint8Array[] = []
    for (let pulled = await first; pulled.done !== true; pulled = await iterator.next()) {
      expectChunk(pulled.value)
      chunks.push(pulled.value.slice())
    }
    return chunks
  }

  /** Restores a snapshot, and commits it. */
  async restore(chunks: AsyncIterable<Uint8Array>, lastIncludedIndex: LogIndex): Promise<void> {
    await this.restoreUncommitted(chunks, lastIncludedIndex)
    await this.commit(lastIncludedIndex - 1)
    await this.#rebase()
  }

  /**
   * Restores a snapshot without committing it. Only `commit`, `reopen` or `restart` may follow, even if the restore
   * fails.
   */
  async restoreUncommitted(chunks: AsyncIterable<Uint8Array>, lastIncludedIndex: LogIndex): Promise<void> {
    const meta: SnapshotMeta = {
      lastIncludedIndex,
      lastIncludedTerm: 1,
      lastIncludedTimestamp: contextOf(lastIncludedIndex).timestamp,
      configuration: { members: [], votersOutgoing: [] },
      configurationIndex: 0,
    }
    await this.instance.disks.restoring(() => this.instance.machine.restore(chunks, meta))
    this.#lastApplied = lastIncludedIndex
  }

  /** Closes and reopens the on-disk states, without changing anything in memory. */
  async reopen(): Promise<void> {
    await this.instance.disks.close()
    await this.instance.disks.open()
  }

  /**
   * Restarts the replica at its last commit. The states on disk are at that index already, and the in-memory parts of a
   * combined state machine catch up by replaying the log.
   * @returns the results of the replayed commands by index, except for commands that a state on disk had already
   * applied
   */
  async restart({ isSameObject }: { readonly isSameObject: boolean }): Promise<ReadonlyMap<LogIndex, unknown>> {
    const { instance } = this
    if (isSameObject) await instance.disks.close()
    else {
      await instance.stop()
      await instance.construct()
    }
    await instance.disks.open()
    const { index, chunks } = this.#base
    const committedIndex = this.#committedIndex
    // Like a node, call `restore` if there is a snapshot. Also call it if the state machine object is reused, to reset
    // its in-memory parts.
    if (instance.hasDiskParts && (isSameObject || index > this.#options.baseIndex)) {
      await this.restoreUncommitted(streamOf(chunks), index)
      await this.commit()
    }
    this.#lastApplied = index
    this.#committedIndex = committedIndex
    this.#log = this.#log.slice(0, committedIndex - index)
    const results = new Map<LogIndex, unknown>()
    for (const command of this.#log) {
      const result = await this.#applyNext(this.#options.decode(command))
      if (instance.disks.skippedIndex !== this.#lastApplied) results.set(this.#lastApplied, result)
    }
    return results
  }

  /** Returns the value that must be equal on all replicas. */
  async digest(): Promise<unknown> {
    const { digest } = this.#options
    return digest === null ? concat(await this.snapshot()) : await digest(this.instance.stateMachine)
  }

  /**
   * Releases the replica. First ends any snapshot that a failed case left open, because that could keep the database
   * from closing.
   */
  async release(): Promise<void> {
    await this.#unfinished?.return?.().catch(ignore)
    await this.instance.release()
  }

  /**
   * Returns this replica as a state machine without fields, because `findFault` compares fields. Those of a state on
   * disk hold buffers and handles, which may differ between correct replicas.
   */
  withoutFields(): Machine {
    return {
      apply: (command, { index }) => {
        this.#lastApplied = index - 1
        return this.#applyNext(command)
      },
      snapshot: async () => streamOf(await this.snapshot()),
      restore: (chunks, { lastIncludedIndex }) => this.restore(chunks, lastIncludedIndex),
    }
  }

  #applyNext(command: unknown): unknown {
    const { machine, disks, hasDisk } = this.instance
    const context = contextOf(++this.#lastApplied)
    const applied = machine.apply(command, context)
    if (!hasDisk) return applied
    return Promise.resolve(applied).then((result) => {
      disks.keepResult(context.index)
      return result
    })
  }

  async #rebase(): Promise<void> {
    this.#base = { index: this.#lastApplied, chunks: this.instance.hasDiskParts ? await this.snapshot() : [] }
    this.#log = []
  }
}

export function contextOf(index: LogIndex): ApplyContext {
  return { index, term: 1, timestamp: FIRST_TIMESTAMP + index * 1_000 }
}

/** Throws unless the value is a valid snapshot chunk. */
export function expectChunk(chunk: unknown): asserts chunk is Uint8Array {
  if (isBytes(chunk)) return
  throw new Error(`snapshot gave a chunk that is ${kindOf(chunk)}, not a Uint8Array`)
}

export function concat(chunks: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(chunks.flatMap((chunk) => [...chunk]))
}

export async function* streamOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) yield chunk.slice()
}
