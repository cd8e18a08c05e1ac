// The backups that a node is currently streaming, each at its caller's pace. Limits their number, and keeps the stores open for those that
// still read when the node stops.
import { isRaftError, RaftError, textOf } from '../../errors.js'
import type { ResolvedCallOptions } from '../options/call-options.js'
import { earlyEnd, endText, PendingCall, type PendingCalls } from '../calls/pending-call.js'
import type { Snapshotter } from './snapshotter.js'
import { BackupEncoder } from '../../codec/backup-format.js'
import type { LogIndex } from '../../core/types.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import { ChunkReader } from './chunk-reader.js'
import type { EndReason } from '../rules/node-rules.js'
import { ignore } from '../platform/promises.js'
import type { Calls } from '../calls/calls.js'
import type { Peers } from '../peers/peers.js'
import type { SnapshotsRuntime } from '../runtime/runtime.js'

/** Maximum number of concurrent backups: each holds a snapshot of the store. */
export const MAX_BACKUPS = 16

interface BackupsContext {
  readonly calls: Calls
  readonly peers: Peers
  readonly snapshotter: Snapshotter
}

export class Backups {
  readonly #runtime: SnapshotsRuntime
  readonly #context: BackupsContext
  readonly #running = new Set<Promise<void>>()

  constructor(runtime: SnapshotsRuntime, context: BackupsContext) {
    this.#runtime = runtime
    this.#context = context
  }

  /** @throws RaftError RAFT_OVERLOADED */
  begin(options: ResolvedCallOptions): Backup {
    if (this.#running.size >= MAX_BACKUPS) {
      throw new RaftError(
        'RAFT_OVERLOADED',
        `${MAX_BACKUPS} backups of this node are under way: end one, or back up another node`,
      )
    }
    const backup = new Backup(this.#runtime, this.#context, options)
    const running = backup.idle.then(() => void this.#running.delete(running))
    this.#running.add(running)
    return backup
  }

  /** Resolves when no backup reads the store any more. All of them end with the calls of the node. Never rejects. */
  async idle(): Promise<void> {
    await Promise.all(this.#running)
  }
}

/** Bytes of the state in one chunk. Small, because the digest of a chunk is computed within one turn. */
const BACKUP_CHUNK_BYTES: number = 256 * 1024
/** A newer snapshot may replace the newest one just before it is read. Then the newer one is opened, at most this many times. */
const OPEN_ATTEMPTS = 8
/** For the steps of a backup: the deadline is that of its own call. */
const NO_DEADLINE: number = Number.POSITIVE_INFINITY

/** What the backup is waiting for, for the message of an early end. */
type Stage = 'read' | 'snapshot' | 'chunks'

const DONE: IteratorResult<Uint8Array, undefined> = { done: true, value: undefined }

/**
 * One backup on its way out of a node: a linearizable read, a snapshot of this node that holds the index of that read, then the bytes of
 * that snapshot from the store. The caller sets the pace. The deadline, the signal and the end of the node end the backup even while it
 * waits, and release the snapshot (H51, H61).
 */
class Backup implements AsyncIterator<Uint8Array, undefined> {
  /** Resolves when the backup no longer reads the store. Never rejects. */
  readonly idle: Promise<void>
  readonly #runtime: SnapshotsRuntime
  readonly #context: BackupsContext
  readonly #abort = new AbortController()
  readonly #call: BackupCall
  readonly #bytes: AsyncGenerator<Uint8Array, undefined>
  #stage: Stage = 'read'
  /** Values are produced one after another, however many were asked for at once. */
  #last: Promise<unknown> = Promise.resolve()
  /** Ends the wait for a value; null while nobody waits. */
  #endWait: ((end: Promise<IteratorResult<Uint8Array, undefined>>) => void) | null = null
  /** The error that the next call gets, once. */
  #failure: { readonly error: unknown } | null = null
  #isEnded = false
  #release: () => void = ignore

  constructor(runtime: SnapshotsRuntime, context: BackupsContext, options: ResolvedCallOptions) {
    this.#runtime = runtime
    this.#context = context
    this.idle = new Promise((resolve) => {
      this.#release = resolve
    })
    this.#bytes = this.#produce()
    this.#call = new BackupCall(context.calls.pending, options, (reason, cause) => this.#endError(reason, cause))
    this.#call.promise.then(
      () => this.#end(null),
      (error: unknown) => this.#end({ error }),
    )
  }

  next(): Promise<IteratorResult<Uint8Array, undefined>> {
    const result = this.#last.then(() => this.#step())
    this.#last = result.catch(ignore)
    return result
  }

  /** Resolves at once, even while a call waits for a value: that wait ends as `done`. */
  async return(): Promise<IteratorResult<Uint8Array, undefined>> {
    this.#failure = null
    this.#call.resolve(undefined)
    await this.#call.promise.catch(ignore)
    return DONE
  }

  #step(): Promise<IteratorResult<Uint8Array, undefined>> {
    const failure = this.#failure
    this.#failure = null
    if (failure !== null) return Promise.reject(failure.error as Error)
    if (this.#isEnded) return Promise.resolve(DONE)
    // The backup is about to end. This call then gets what ended it.
    if (this.#call.isSettled) return this.#call.promise.catch(ignore).then(() => this.#step())
    return new Promise((resolve) => {
      this.#endWait = resolve
      void this.#bytes.next().then(
        (result) => this.#came(result, resolve),
        (error: unknown) => this.#failed(error),
      )
    })
  }

  #came(
    result: IteratorResult<Uint8Array, undefined>,
    resolve: (result: IteratorResult<Uint8Array, undefined>) => void,
  ): void {
    if (this.#call.isSettled) return
    this.#endWait = null
    if (result.done === true) this.#call.resolve(undefined)
    resolve(result)
  }

  #failed(error: unknown): void {
    if (this.#call.isSettled) return
    const failure = isRaftError(error) ? error : storeFailure(error)
    // The newest snapshot can't be read: only a new one helps.
    if (failure.code === 'RAFT_CORRUPTION') this.#context.snapshotter.replace()
    this.#runtime.nodeLogger.onBackupFailed(failure)
    this.#call.reject(failure)
  }

  /** Runs once: settles the call that waits, and releases everything that is held. */
  #end(failure: { readonly error: unknown } | null): void {
    this.#isEnded = true
    this.#abort.abort()
    // If a read of the store hangs, only `idle` waits for it.
    void this.#bytes.return(undefined).then(this.#release, this.#release)
    const endWait = this.#endWait
    this.#endWait = null
    if (endWait === null) this.#failure = failure
    else endWait(failure === null ? Promise.resolve(DONE) : Promise.reject(failure.error as Error))
  }

  async *#produce(): AsyncGenerator<Uint8Array, undefined> {
    const { snapshotter, peers } = this.#context
    const { signal } = this.#abort
    const index = await this.#readIndex(signal)
    this.#stage = 'snapshot'
    await snapshotter.take({ signal, timeoutMs: NO_DEADLINE }, index)
    this.#stage = 'chunks'
    const { reader, meta } = await this.#open(index)
    try {
      const encoder = new BackupEncoder()
      yield encoder.begin({ clusterId: peers.clusterId, meta })
      for (;;) {
        const chunk = await reader.next(BACKUP_CHUNK_BYTES)
        if (chunk.length === 0) break
        yield encoder.chunk(chunk)
      }
      yield encoder.end()
    } finally {
      await reader.close()
    }
  }

  /** Resolves with an index that holds all that was acknowledged before, applied here. */
  async #readIndex(signal: AbortSignal): Promise<LogIndex> {
    const read = { consistency: 'linearizable', minIndex: 0, maxStalenessMs: Number.POSITIVE_INFINITY } as const
    const call = this.#context.calls.reads.read(() => undefined, { ...read, signal, timeoutMs: NO_DEADLINE })
    return (await call.promise).index
  }

  /** Begins to read the newest snapshot, so that the store keeps it. */
  async #open(index: LogIndex): Promise<{ readonly reader: ChunkReader; readonly meta: SnapshotMeta }> {
    for (let attempt = 1; ; attempt++) {
      const snapshot = await this.#runtime.options.snapshotStore.latest()
      const held = snapshot?.meta.lastIncludedIndex ?? 0
      if (snapshot === null || held < index) {
        const text = `the snapshot store holds index ${held} after a snapshot of index ${index} was taken`
        throw new RaftError('RAFT_CORRUPTION', `${text}: check the store and its disk, or back up another node`)
      }
      const reader = new ChunkReader(snapshot)
      try {
        await reader.seek(0)
        return { reader, meta: snapshot.meta }
      } catch (error) {
        await reader.close()
        if (!isRaftError(error, 'RAFT_STALE') || attempt === OPEN_ATTEMPTS) throw error
      }
    }
  }

  #endError(reason: EndReason, cause: unknown): RaftError {
    const isLeaderless = this.#stage === 'read' && this.#runtime.state.leaderId === null
    const { code, how } = earlyEnd(reason, isLeaderless)
    const what = { read: 'a linearizable read', snapshot: 'a snapshot of this node', chunks: 'the last chunk' }[
      this.#stage
    ]
    const why = this.#stage === 'read' ? this.#context.calls.pending.whyUnanswered(isLeaderless) : ''
    // Before the snapshot is read no chunk was handed out.
    const fate = this.#stage === 'chunks' ? 'the backup is incomplete, delete what was written' : 'no backup was begun'
    const advice = reason === 'stopped' ? '; back up another node' : ''
    const text = `${how} while waiting for ${what}: ${fate}${advice}${why}`
    return new RaftError(code, endText(text, reason, cause), { cause })
  }
}

function storeFailure(error: unknown): RaftError {
  const text = `the snapshot store failed: ${textOf(error)}; the node keeps running: try again, or back up another node`
  return new RaftError('RAFT_STORAGE', text, { cause: error })
}

/** Deadline, signal and end of the node, for the whole of a backup. */
class BackupCall extends PendingCall<undefined> {
  override readonly endError: (reason: EndReason, cause: unknown) => RaftError

  constructor(calls: PendingCalls, options: ResolvedCallOptions, endError: BackupCall['endError']) {
    super(calls, options)
    this.endError = endError
  }
}
