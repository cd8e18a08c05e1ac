// Wraps the user's state machine and checks that it receives each committed command once and in order, with the same
// result on every node. The wrapper does not change its behaviour.
import { Sha256 } from '../../codec/sha256.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import type { StateDisk } from '../../interfaces/state-disk.js'
import type {
  ApplyContext,
  SnapshotContext,
  SnapshotData,
  SnapshotMeta,
  StateMachine,
} from '../../interfaces/state-machine.js'
import { diskOfParts, type NamedDiskStates } from '../../node/states-on-disk/find-disks.js'
import { isThenable } from '../../base/promises.js'
import { partVersionsOf } from '../../node/replicated/part-versions.js'
import { print } from '../states/difference.js'
import { batchIn, describeBatch, layersOf } from '../states/transactions.js'
import type { Invariants } from './invariants.js'
import type { ProcessGate } from '../world/process-gate.js'
import { copyResult } from '../../node/application/copy-result.js'
import { liveReadingOf, markStream } from '../../node/application/live-streams.js'
import { snapshotChunks } from '../../node/application/snapshot-chunks.js'
import { BeforeProposeMistake, prepareCommand } from '../../node/application/before-propose.js'
import { callAddsData } from '../../node/application/reserved-names.js'

interface CheckedStateMachineOptions<Command, Result> {
  readonly id: NodeId
  readonly inner: StateMachine<Command, Result, SnapshotData>
  readonly invariants: Invariants
  readonly gate: ProcessGate
  /** The states on disk in `inner`, which `findDisks` has wrapped. @defaultValue none */
  readonly states?: NamedDiskStates
  /** Called before each apply. */
  readonly onCommand?: ((command: Command, context: ApplyContext) => void) | undefined
  /** Called after each apply, unless a state on disk is ahead of it. */
  readonly onApplied: (context: ApplyContext) => void
}

/** Wraps a running node's state machine and reports its applies, snapshots and restores to the checkers. */
export class CheckedStateMachine<Command, Result> implements StateMachine<Command, Result> {
  readonly #options: CheckedStateMachineOptions<Command, Result>
  readonly version: number | undefined
  readonly disk?: StateDisk
  readonly digest?: NonNullable<StateMachine['digest']>
  readonly beforePropose?: NonNullable<StateMachine<Command, Result>['beforePropose']>
  /** The commands returned by `beforePropose`. Cleared by the code that compares them with the log. */
  readonly prepared: Command[] = []
  /** The errors with which `beforePropose` has refused commands. */
  readonly refusals: Set<unknown> = new Set()
  #lastApplied: LogIndex = 0
  #last: { readonly command: Command; readonly version: number } | null = null
  /** The entry with several commands that is being applied; null if there is none. */
  #batch: { readonly size: number; readonly results: Result[] } | null = null

  constructor(options: CheckedStateMachineOptions<Command, Result>) {
    this.#options = options
    const { inner, states } = options
    this.version = inner.version
    if (states !== undefined && states.size > 0) this.disk = diskOfParts([...states])
    // The library's own state machines offer the node further members under symbols.
    for (const key of Object.getOwnPropertySymbols(inner)) {
      Object.defineProperty(this, key, { get: (): unknown => Reflect.get(inner, key) })
    }
    if (inner.digest !== undefined) this.digest = (context) => inner.digest?.(context) ?? ''
    if (inner.beforePropose === undefined) return
    this.beforePropose = (command, context) => {
      try {
        const prepared = prepareCommand(inner, command, context)
        this.prepared.push(prepared as Command)
        return prepared
      } catch (error) {
        if (error instanceof BeforeProposeMistake) options.invariants.fail('call-error', error.message)
        this.refusals.add(error)
        throw error
      }
    }
  }

  get wantedVersion(): number | undefined {
    return this.#options.inner.wantedVersion
  }

  get concurrentSnapshots(): boolean | undefined {
    return this.#options.inner.concurrentSnapshots
  }

  addsData(command: Command): boolean {
    return callAddsData(this.#options.inner, command)
  }

  /** Describes the command that was last passed to `apply`, with the version in force. */
  readonly describeCommand = (): string => {
    if (this.#last === null) return 'none'
    const { command, version } = this.#last
    const parts = partVersionsOf(this.#options.inner, version).map(({ name, inForce }) => `${inForce} of '${name}'`)
    const batch = layersOf(this.#options.inner).length > 0 ? batchIn(command) : null
    return `${batch === null ? print(command) : describeBatch(batch)} at version ${parts.join(', ') || version}`
  }

  readonly apply = (command: Command, context: ApplyContext): Result | Promise<Result> => {
    const { id, inner, invariants, gate, onCommand } = this.#options
    onCommand?.(command, context)
    // A simulated process that crashed during this event keeps applying entries until the event ends. No client or peer
    // can see those applies, so they aren't checked.
    if (!gate.isDead) {
      if (this.#batch === null) {
        invariants.applies(id, this.#lastApplied, context)
        const size = invariants.committed.weightAt(context.index)
        if (size > 1) this.#batch = { size, results: [] }
      } else if (context.index !== this.#lastApplied) {
        invariants.fail('applied-in-order', `${id}: did not apply all commands at ${this.#lastApplied}`)
      }
    }
    this.#lastApplied = context.index
    this.#last = { command, version: context.version ?? 1 }
    const result = inner.apply(command, context)
    if (!isThenable(result)) {
      this.#settle(context, result)
      return result
    }
    return result.then((value) => {
      this.#settle(context, value)
      return value
    })
  }

  snapshot(context: SnapshotContext): AsyncIterable<Uint8Array> | Promise<AsyncIterable<Uint8Array>> {
    const { id, inner, invariants, gate } = this.#options
    if (!gate.isDead) invariants.snapshots.checkRequest(id, this.#lastApplied, context)
    const onEnd = (digest: Uint8Array): void => {
      if (!context.signal.aborted) this.#checkDigest(context.index, digest)
    }
    const chunks = inner.snapshot(context)
    const watch = (given: SnapshotData): AsyncIterable<Uint8Array> =>
      markStream(digested(snapshotChunks(given), onEnd), liveReadingOf(inner, given))
    return isThenable(chunks) ? chunks.then(watch) : watch(chunks)
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    const digest = new Sha256()
    await this.#options.inner.restore(hashed(chunks, digest), meta)
    this.#lastApplied = meta.lastIncludedIndex
    this.#checkDigest(meta.lastIncludedIndex, digest.digest())
  }

  /** A checkpoint omits the states on disk, so their snapshots are compared only once stored, when their kind is known. */
  #checkDigest(index: LogIndex, digest: Uint8Array): void {
    const { id, invariants, gate } = this.#options
    if (!gate.isDead && this.disk === undefined) invariants.snapshots.checkStateDigest(id, index, digest)
  }

  #settle(context: ApplyContext, returned: Result): void {
    const { id, invariants, gate, onApplied } = this.#options
    // Don't check results computed after the simulated process crashed, because no client can see them.
    if (gate.isDead) return
    // The result is compared after later commands, which may change the original.
    const result = copyResult(returned)
    const batch = this.#batch
    if (batch !== null && batch.results.push(result) < batch.size) return
    this.#batch = null
    // After a restart, a state on disk skips the commands that it holds, which then have no result.
    const isReplay = this.#isHeldOnDisk(context.index)
    if (!isReplay || result !== undefined) {
      invariants.applied(id, context.index, batch?.results ?? result, this.describeCommand)
    }
    if (!isReplay) onApplied(context)
  }

  #isHeldOnDisk(index: LogIndex): boolean {
    for (const state of this.#options.states?.values() ?? []) if (index <= state.index) return true
    return false
  }
}

async function* hashed(chunks: AsyncIterable<Uint8Array>, digest: Sha256): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    digest.update(chunk)
    yield chunk
  }
}

/**
 * Yields the snapshot chunks unchanged and on demand, and passes their SHA-256 digest to `onEnd` after the last one.
 */
function digested(chunks: AsyncIterable<Uint8Array>, onEnd: (digest: Uint8Array) => void): AsyncIterable<Uint8Array> {
  return {
    [Symbol.asyncIterator]() {
      const inner = chunks[Symbol.asyncIterator]()
      const digest = new Sha256()
      return {
        async next(): Promise<IteratorResult<Uint8Array>> {
          const result = await inner.next()
          if (result.done === true) onEnd(digest.digest())
          else digest.update(result.value)
          return result
        },
        async return(): Promise<IteratorResult<Uint8Array>> {
          await inner.return?.()
          return { done: true, value: undefined }
        },
      }
    },
  }
}
