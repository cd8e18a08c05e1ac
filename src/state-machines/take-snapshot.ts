// Takes a consistent snapshot of all parts. Each part's snapshot is started, and its first chunk pulled, before
// anything else is applied. Later chunks are pulled on demand, one part after the other. Commands wait until the last
// part that streams its live state has ended.
import type { SnapshotContext, SnapshotData } from '../interfaces/state-machine.js'
import { unwatchAbort, watchAbort } from '../base/abort-watch.js'
import { ignore, isThenable } from '../base/promises.js'
import { type IsLive, liveReadingOf, markStream } from '../node/application/live-streams.js'
import { snapshotChunks } from '../node/application/snapshot-chunks.js'
import { kindOf } from '../base/values.js'
import type { Part } from './part.js'
import { encodeBlocks, encodeTable } from './sections.js'

type Chunks = AsyncIterable<Uint8Array>

/** The snapshot of one part of a combined state machine. Its first chunk has already been requested. */
export interface PartSnapshot {
  readonly part: Part
  /** The part's active version at the time of the snapshot. */
  readonly version: number
  readonly chunks: AsyncIterator<Uint8Array>
  /** False once the part's stream has ended. */
  readonly isLive: IsLive
}

/**
 * Starts a snapshot of all parts of a combined state machine. Returns a promise if any part's `snapshot` does, and no
 * command may be applied until it resolves.
 * @throws any error from a part, prefixed with the part's name
 */
export function takeSnapshot(parts: readonly Part[], context: SnapshotContext): Chunks | Promise<Chunks> {
  const begun: (PartSnapshot | Promise<PartSnapshot>)[] = []
  try {
    for (const part of parts) begun.push(beginSnapshot(part.requireIntact(), context))
  } catch (error) {
    void releaseSnapshots(begun)
    throw error
  }
  if (!begun.some(isThenable)) return streamOf(begun as PartSnapshot[])
  return Promise.all(begun.map((each) => Promise.resolve(each))).then(streamOf, (error: unknown) => {
    void releaseSnapshots(begun)
    throw error
  })
}

/**
 * Starts the snapshot of one part of a combined state machine.
 * @throws any error from the part, prefixed with the part's name
 */
export function beginSnapshot(part: Part, context: SnapshotContext): PartSnapshot | Promise<PartSnapshot> {
  const { version } = part
  const open = (given: SnapshotData): PartSnapshot => {
    const chunks = new EagerChunks(snapshotChunks(given), context?.signal ?? new AbortController().signal)
    const isLive = liveReadingOf(part.machine, given)
    return { part, version, chunks, isLive: () => !chunks.hasEnded && isLive() }
  }
  const fail = (error: unknown): never => {
    throw part.failed(error)
  }
  try {
    const given = part.machine.snapshot({ ...context, version: part.versionInForce })
    return isThenable(given) ? given.then(open).catch(fail) : open(given)
  } catch (error) {
    return fail(error)
  }
}

/**
 * A chunk iterator that requests its first chunk in the constructor, so that the snapshot captures the state before
 * more commands are applied. An abort closes it, because its reader may not exist yet, or be waiting for a hung part.
 */
class EagerChunks implements AsyncIterator<Uint8Array> {
  hasEnded = false
  readonly #inner: AsyncIterator<Uint8Array>
  readonly #signal: AbortSignal
  readonly #onAbort = (): void => void this.return().catch(ignore)
  #first: Promise<IteratorResult<Uint8Array>> | null
  #closed: Promise<unknown> | undefined

  constructor(chunks: Chunks, signal: AbortSignal) {
    if (typeof (chunks as Partial<Chunks> | undefined)?.[Symbol.asyncIterator] !== 'function') {
      throw new TypeError(`it gave ${kindOf(chunks)}: give a Uint8Array, or an async iterable of them`)
    }
    this.#inner = chunks[Symbol.asyncIterator]()
    // Wrap the result in a promise, because some iterators, such as those of arrays, return it synchronously.
    this.#first = Promise.resolve(this.#inner.next())
    this.#first.catch(ignore)
    this.#signal = signal
    if (signal.aborted) this.#onAbort()
    else watchAbort(signal, this.#onAbort)
  }

  async next(): Promise<IteratorResult<Uint8Array>> {
    const pulled = this.#first ?? this.#inner.next()
    this.#first = null
    const result = await pulled
    // An aborted iterator may end early, which would look like a complete snapshot.
    this.#signal.throwIfAborted()
    this.hasEnded = result.done === true
    if (this.hasEnded) unwatchAbort(this.#signal, this.#onAbort)
    return result
  }

  async return(): Promise<IteratorResult<Uint8Array>> {
    unwatchAbort(this.#signal, this.#onAbort)
    this.#closed ??= (async () => await this.#inner.return?.())()
    await this.#closed
    return { done: true, value: undefined }
  }
}

function streamOf(snapshots: readonly PartSnapshot[]): Chunks {
  return markStream(encode(snapshots), () => snapshots.some(({ isLive }) => isLive()))
}

async function* encode(snapshots: readonly PartSnapshot[]): AsyncGenerator<Uint8Array, void> {
  const open = [...snapshots]
  try {
    yield encodeTable(snapshots.map(({ part, version }) => ({ name: part.name, version })))
    for (const { part, chunks } of snapshots) {
      try {
        yield* encodeBlocks(chunks)
      } catch (error) {
        throw part.failed(error)
      }
      open.shift()
    }
  } finally {
    await releaseSnapshots(open)
  }
}

/** Releases the iterators of these snapshots. Never rejects. */
export async function releaseSnapshots(snapshots: readonly (PartSnapshot | Promise<PartSnapshot>)[]): Promise<void> {
  await Promise.allSettled(snapshots.map(async (each) => (await each).chunks.return?.()))
}
