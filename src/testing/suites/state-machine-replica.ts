// One replica in testStateMachine: proposes and applies commands, takes and restores snapshots, commits and restarts, in the orders
// that a node uses. It checks no rule itself.
import type { LogIndex } from '../../core/types.js'
import { textOf } from '../../base/errors.js'
import type { ApplyContext, SnapshotMeta } from '../../interfaces/state-machine.js'
import { restoreCompletely } from '../../node/application/complete-restore.js'
import { copyResult } from '../../node/application/copy-result.js'
import { ignore } from '../../base/promises.js'
import { isBytes, kindOf } from '../../base/values.js'
import { print } from '../states/difference.js'
import { harnessSignal } from '../states/harness-signal.js'
import { detectImpurity, type Reads } from '../states/impurity-detector.js'
import { activate } from '../states/replica.js'
import { type IsLive, liveReadingOf } from '../../node/application/live-streams.js'
import { snapshotChunks } from '../../node/application/snapshot-chunks.js'
import { type History, type Position, type Start, wantedVersionOf } from './state-machine-history.js'
import type { Instance, Machine } from './state-machine-instances.js'
import type { Proposal } from './state-machine-proposals.js'

/**
 * At each commit, a state on disk may delete its records of earlier commits (receipts) that are this many entries old,
 * or older.
 */
const KEPT_ENTRIES = 4

/** Stands in for the result of a command that `beforePropose` refused. */
const REFUSED = Symbol('refused')

export interface ReplicaOptions extends Start {
  readonly history: History
  /** A state on disk is committed after each index that is a multiple of this number. */
  readonly commitEvery: number
  readonly method: 'apply' | 'execute'
  readonly digest: ((stateMachine: Machine) => unknown) | null
  /** Whether a state has migrations that `state` must run before it calls `digest`. */
  readonly hasMigrations: boolean
}

/** Everything that must be equal on replicas at the same position. */
export interface Observation {
  /** What the option `digest` returns, or else the bytes of a snapshot. */
  readonly state: unknown
  /** The state machine's own digest, which nodes compare; undefined if it has none. */
  readonly digest: unknown
  /** The state machine's `wantedVersion`, or the version in effect if that is higher. */
  readonly wantedVersion: number
}

interface RunningSnapshot {
  readonly iterator: AsyncIterator<Uint8Array>
  /** The promise for the snapshot's first chunk, which has already been requested. */
  readonly first: Promise<IteratorResult<Uint8Array>>
  /** While this is true and the stream hasn't ended, a node applies no command. */
  readonly isLive: IsLive
}

/** One instance of the state machine, with its last applied index. */
export class Replica {
  readonly instance: Instance
  /** If set, receives the clocks and sources of randomness that `apply` reads. */
  impurities: Reads | null = null
  /** How far the clocks that `apply` reads are ahead. */
  skewMs = 0
  readonly #options: ReplicaOptions
  /** Null until the replica is opened. */
  #position: Position | null = null
  /** The log index at which the states on disk were last committed. */
  #committedIndex: LogIndex
  /**
   * The snapshot from which a restart rebuilds the in-memory parts of a combined state machine. It is kept only if the
   * combination also has parts on disk.
   */
  #base: { readonly position: Position; readonly chunks: readonly Uint8Array[] } | null = null
  /** The commands proposed since the snapshot in `#base`, which a restart replays. */
  #log: Proposal[] = []
  /**
   * The iterator of the latest snapshot, until it has been read to its end. Tracked only if the instance uses files.
   */
  #unfinished: AsyncIterator<Uint8Array> | null = null

  constructor(instance: Instance, options: ReplicaOptions) {
    this.instance = instance
    this.#options = options
    this.#committedIndex = options.baseIndex
  }

  get position(): Position {
    if (this.#position === null) throw new Error('the replica has no position: call open() first')
    return this.#position
  }

  get lastApplied(): LogIndex {
    return this.position.index
  }

  get nextContext(): ApplyContext {
    return this.#options.history.contextOf({ index: this.lastApplied + 1, version: this.position.version })
  }

  /** Sets the log time until the next command, for all replicas of the run. */
  passTime(gapMs: number): void {
    this.#options.history.setGap(this.lastApplied + 1, gapMs)
  }

  /** Opens a new instance and its on-disk states. */
  async open(): Promise<void> {
    await this.instance.disks.open()
    this.#position = this.#options.history.start(this.instance.machine, this.#options)
    await this.#rebase()
  }

  /** Proposes a command, without applying it. */
  propose(command: unknown): Proposal {
    return this.#options.history.propose(this.instance.machine, this.position, command)
  }

  /** Proposes a command, and applies it unless it is refused. */
  async apply(command: unknown): Promise<unknown> {
    return await this.applyProposal(this.propose(command))
  }

  /** Applies a proposal. @param command - the decoded copy to give to `apply` */
  async applyProposal(proposal: Proposal, command: unknown = proposal.decode?.()): Promise<unknown> {
    this.#log.push(proposal)
    const result = await this.#advance(proposal, command)
    if (this.instance.hasDisk && this.lastApplied % this.#options.commitEvery === 0) await this.commit()
    return result
  }

  async applyAll(log: readonly unknown[]): Promise<unknown[]> {
    const results: unknown[] = []
    for (const command of log) results.push(await this.apply(command))
    return results
  }

  /** Commits the states on disk, if there are any. Each `disk.commit` is called before this method returns. */
  commit(keepAfter: LogIndex = this.#keepAfter()): Promise<void> {
    this.#committedIndex = this.lastApplied
    return this.instance.disks.commit({ index: this.lastApplied, keepAfter })
  }

  /**
   * Starts a snapshot as a node does: commits first, and requests the first chunk in the same event loop turn in which
   * it obtains the iterable.
   * @param signal - notifies the state machine that the snapshot was aborted
   */
  async beginSnapshot(signal: AbortSignal = harnessSignal()): Promise<RunningSnapshot> {
    if (this.instance.hasDisk) await this.commit()
    const { index, version } = this.position
    activate(this.instance.stateMachine, version)
    const had = this.instance.machine.snapshot({ index, term: 1, version, signal })
    const given = 'then' in had ? await had : had
    const isLive = liveReadingOf(this.instance.machine, given)
    const inner = snapshotChunks(given)[Symbol.asyncIterator]()
    if (!this.instance.usesFolder) return { iterator: inner, first: inner.next(), isLive }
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
    return { iterator, first: iterator.next(), isLive }
  }

  /** Takes a snapshot and returns all of its chunks. */
  async snapshot(signal?: AbortSignal): Promise<Uint8Array[]> {
    const { iterator, first } = await this.beginSnapshot(signal)
    const chunks: Uint8Array[] = []
    for (let pulled = await first; pulled.done !== true; pulled = await iterator.next()) {
      expectChunk(pulled.value)
      chunks.push(new Uint8Array(pulled.value))
    }
    return chunks
  }

  /** Restores a snapshot, and commits it. */
  async restore(chunks: AsyncIterable<Uint8Array>, position: Position): Promise<void> {
    await this.restoreUncommitted(chunks, position)
    await this.commit(position.index - 1)
    await this.#rebase()
  }

  /**
   * Restores a snapshot without committing it. Only `commit`, `reopen` or `restart` may follow, even if the restore
   * fails.
   */
  async restoreUncommitted(chunks: AsyncIterable<Uint8Array>, position: Position): Promise<void> {
    const meta: SnapshotMeta = {
      lastIncludedIndex: position.index,
      lastIncludedTerm: 1,
      lastIncludedTimestamp: this.#options.history.contextOf(position).timestamp,
      configuration: {
        members: [],
        votersOutgoing: [],
        ...(position.version > 1 && { stateVersion: position.version }),
      },
      configurationIndex: 0,
    }
    const { disks, machine } = this.instance
    await disks.restoring(() => restoreCompletely(chunks, (own) => machine.restore(own, meta)))
    this.#position = position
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
    const { position, chunks } = this.#base ?? { position: this.position, chunks: [] }
    // A node never takes a state in memory back to an older version, so that needs a new object.
    const isReused = isSameObject && !(instance.hasDiskParts && position.version < this.position.version)
    if (isReused) await instance.disks.close()
    else {
      await instance.stop()
      await instance.construct()
    }
    await instance.disks.open()
    const { index } = position
    const committedIndex = this.#committedIndex
    // Like a node, call `restore` if there is a snapshot. Also call it if the state machine object is reused, to reset
    // its in-memory parts.
    if (instance.hasDiskParts && (isReused || index > this.#options.baseIndex)) {
      await this.restoreUncommitted(streamOf(chunks), position)
      await this.commit()
    }
    this.#position = position
    this.#committedIndex = committedIndex
    this.#log = this.#log.slice(0, committedIndex - index)
    const results = new Map<LogIndex, unknown>()
    for (const proposal of this.#log) {
      const result = await this.#advance(proposal, proposal.decode?.())
      if (instance.disks.skippedIndex !== this.lastApplied) results.set(this.lastApplied, result)
    }
    return results
  }

  /** Returns what the option `digest` returns, or else the bytes of a snapshot. */
  async state(): Promise<unknown> {
    const { digest, hasMigrations } = this.#options
    if (digest === null) return concat(await this.snapshot())
    // Right after an activation, only a replica that has taken a snapshot is migrated.
    if (hasMigrations) await this.snapshot()
    return await digest(this.instance.stateMachine)
  }

  /** Returns the state machine's own digest, or undefined if it has none. */
  async digest(): Promise<unknown> {
    activate(this.instance.stateMachine, this.position.version)
    try {
      return await this.instance.machine.digest?.({ version: this.position.version })
    } catch (error) {
      throw new Error(`digest threw '${textOf(error)}', so nodes can't compare their states`, { cause: error })
    }
  }

  async observe(): Promise<Observation> {
    const wantedVersion = Math.max(wantedVersionOf(this.instance.machine), this.position.version)
    // Take the digest first, because a node takes it without a commit or a snapshot.
    return { wantedVersion, digest: await this.digest(), state: await this.state() }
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
    // `findFault` brings its own log, so only the index and the version of the position count.
    const at = (index: LogIndex, version = 1): Position => ({ ...this.position, index, version })
    return {
      apply: (command, context) => {
        this.#position = at(context.index, context.version)
        return this.#applyIn(context, command)
      },
      digest: () => this.digest() as Promise<string>,
      snapshot: async ({ signal }) => streamOf(await this.snapshot(signal)),
      restore: (chunks, meta) => this.restore(chunks, at(meta.lastIncludedIndex, meta.configuration.stateVersion)),
    }
  }

  async #advance(proposal: Proposal, command: unknown): Promise<unknown> {
    const { position, nextContext: context } = this
    const { history, method } = this.#options
    let result: unknown = REFUSED
    try {
      if (proposal.decode !== null) {
        result = await detectImpurity(this.impurities, () => this.#applyIn(context, command), this.skewMs)
      }
    } catch (error) {
      const message = `${method} threw '${textOf(error)}', which stops the node: to refuse a command, return a value`
      throw new Error(`${message}. The command was ${print(proposal.decode?.())}`, { cause: error })
    }
    this.#position = history.after(this.instance.machine, position, proposal)
    return copyResult(result)
  }

  #applyIn(context: ApplyContext, command: unknown): unknown {
    const { machine, disks, hasDisk } = this.instance
    activate(this.instance.stateMachine, context.version)
    const applied = machine.apply(command, context)
    if (!hasDisk) return applied
    return Promise.resolve(applied).then((result) => {
      disks.keepResult(context.index)
      return result
    })
  }

  /** Returns the index up to which receipts may be deleted. As on a node, that excludes entries that parts replay. */
  #keepAfter(): LogIndex {
    const recent = this.lastApplied - KEPT_ENTRIES
    return this.instance.hasDiskParts ? Math.min(recent, this.#base?.position.index ?? 0) : recent
  }

  async #rebase(): Promise<void> {
    this.#base = { position: this.position, chunks: this.instance.hasDiskParts ? await this.snapshot() : [] }
    this.#log = []
  }
}

/** Throws unless the value is a valid snapshot chunk. */
export function expectChunk(chunk: unknown): asserts chunk is Uint8Array {
  if (isBytes(chunk)) return
  throw new Error(`snapshot gave a chunk that is ${kindOf(chunk)}, not a Uint8Array`)
}

export function concat(chunks: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(chunks))
}

export async function* streamOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) yield chunk.slice()
}
