// Wraps the user's state machine and checks that it receives each committed command once and in order, with the same
// result on every node. The wrapper does not change its behaviour.
import { Sha256 } from '../../codec/sha256.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import type {
  ApplyContext,
  SnapshotContext,
  SnapshotData,
  SnapshotMeta,
  StateMachine,
} from '../../interfaces/state-machine.js'
import { isThenable } from '../../node/platform/promises.js'
import type { Invariants } from './invariants.js'
import type { ProcessGate } from '../world/process-gate.js'
import { snapshotChunks } from '../../node/platform/snapshot-chunks.js'

interface CheckedStateMachineOptions<Command, Result> {
  readonly id: NodeId
  readonly inner: StateMachine<Command, Result, SnapshotData>
  readonly invariants: Invariants
  readonly gate: ProcessGate
  /** Called after each apply. */
  readonly onApplied: (context: ApplyContext) => void
}

/** Wraps a running node's state machine and reports its applies, snapshots and restores to the checkers. */
export class CheckedStateMachine<Command, Result> implements StateMachine<Command, Result> {
  readonly #options: CheckedStateMachineOptions<Command, Result>
  readonly version: number | undefined
  readonly digest?: NonNullable<StateMachine['digest']>
  readonly beforePropose?: NonNullable<StateMachine<Command, Result>['beforePropose']>
  /** The commands returned by `beforePropose`. Cleared by the code that compares them with the log. */
  readonly prepared: Command[] = []
  #lastApplied: LogIndex = 0
  /** The entry with several commands that is being applied; null if there is none. */
  #batch: { readonly size: number; readonly results: Result[] } | null = null

  constructor(options: CheckedStateMachineOptions<Command, Result>) {
    this.#options = options
    const { inner } = options
    this.version = inner.version
    if (inner.digest !== undefined) this.digest = (context) => inner.digest?.(context) ?? ''
    if (inner.beforePropose === undefined) return
    this.beforePropose = (command, context) => {
      const prepared = inner.beforePropose?.(command, context)
      this.prepared.push(prepared as Command)
      return prepared
    }
  }

  get wantedVersion(): number | undefined {
    return this.#options.inner.wantedVersion
  }

  addsData(command: Command): boolean {
    return this.#options.inner.addsData?.(command) !== false
  }

  readonly apply = (command: Command, context: ApplyContext): Result | Promise<Result> => {
    const { id, inner, invariants, gate } = this.#options
    // A simulated process that crashed during this event keeps applying entries until the event ends. No client or peer
    // can see those applies, so they aren't checked.
    if (!gate.isDead) {
      if (this.#batch === null) {
        invariants.applies(id, this.#lastApplied, context)
        const size = invariants.committed.weightAt(context.index)
        if (size > 1) this.#batch = { size, results: [] }
      } else if (context.index !== this.#lastApplied)
        invariants.fail('applied-in-order', `${id}: did not apply all commands at ${this.#lastApplied}`)
    }
    this.#lastApplied = context.index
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
      if (!gate.isDead) invariants.snapshots.checkStateDigest(id, context.index, digest)
    }
    const chunks = inner.snapshot(context)
    const watch = (given: SnapshotData): AsyncIterable<Uint8Array> => digested(snapshotChunks(given), onEnd)
    return isThenable(chunks) ? chunks.then(watch) : watch(chunks)
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    const { id, inner, invariants, gate } = this.#options
    const digest = new Sha256()
    await inner.restore(hashed(chunks, digest), meta)
    this.#lastApplied = meta.lastIncludedIndex
    if (!gate.isDead) invariants.snapshots.checkStateDigest(id, meta.lastIncludedIndex, digest.digest())
  }

  #settle(context: ApplyContext, result: Result): void {
    const { id, invariants, gate, onApplied } = this.#options
    // Don't check results computed after the simulated process crashed, because no client can see them.
    if (gate.isDead) return
    const batch = this.#batch
    if (batch !== null && batch.results.push(result) < batch.size) return
    this.#batch = null
    invariants.applied(id, context.index, batch?.results ?? result)
    onApplied(context)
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
