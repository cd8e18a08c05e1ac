// The replicated state machine. Applies commands to KvState in log order, and saves and restores snapshots. It has no
// side effects, uses no clock other than the entry's timestamp, and never throws for anything that a client can send
// (H74, H75).
import type { ApplyContext, SnapshotContext, SnapshotMeta, StateMachine } from 'helios-raft'
import type { ChangeListener } from './changes.js'
import { addsData, type KvCommand, type KvResult, NEWEST_VERSION } from './command.js'
import { execute } from './execute.js'
import { ScriptCache } from './script-cache.js'
import { KvState } from './kv-state.js'
import { captureSnapshot, restoreSnapshot } from './snapshot-format.js'
import { settle, Steps } from './work.js'

/** Number of expired keys freed per event loop turn. */
const SWEEP_KEYS = 1_000

export class KvStateMachine implements StateMachine<KvCommand, KvResult> {
  /** Later versions add commands. Existing commands keep their meaning, except for scripts. */
  readonly version: number = NEWEST_VERSION
  /** `captureSnapshot` fixes the content at the call, so writes needn't wait for the stream. */
  readonly concurrentSnapshots = true
  /** This node's script cache. It is not part of the replicated state, and is lost on restart. */
  readonly scripts = new ScriptCache()
  #state = new KvState()
  #versionInForce = 1
  #isSweeping = false
  #isUsed = false
  #listener: ChangeListener | null = null

  /** The state after the last apply. A restore replaces the object. Read it between two applies (`node.read`). */
  get state(): KvState {
    return this.#state
  }

  /** Whether clients have ever written, as far as this node's log and snapshot show. */
  get isUsed(): boolean {
    return this.#isUsed
  }

  /** The version of the last applied entry or snapshot. Commands that need a later version must not be proposed yet. */
  get versionInForce(): number {
    return this.#versionInForce
  }

  readonly apply = (command: KvCommand, context: ApplyContext): KvResult | Promise<KvResult> => {
    const state = this.#state
    this.#versionInForce = context.version ?? 1
    if (command.type !== 'tick') this.#isUsed = true
    state.advance(context.timestamp)
    this.#sweep()
    const { index } = context
    const { scripts } = this
    const version = this.#versionInForce
    const place = { state, number: 0, database: state.database(0), index, version, steps: new Steps(), scripts }
    const result = settle(execute(command, place))
    if (!(result instanceof Promise)) {
      this.#listener?.applied(index)
      return result
    }
    return result.finally(() => this.#listener?.applied(index))
  }

  addsData(command: KvCommand): boolean {
    return addsData(command)
  }

  /** Reports all future changes to the given listener. Call it before the node starts. */
  follow(listener: ChangeListener): void {
    this.#listener = listener
    this.#state.follow(listener)
  }

  /** Returns a digest of the state, with which the cluster detects a diverged node. */
  digest(): string {
    return this.#state.digest
  }

  /** Captures the state as of this call. Maps are shared with the snapshot copy-on-write, and entries are immutable. */
  snapshot(context: SnapshotContext): AsyncIterable<Uint8Array> {
    return captureSnapshot(this.#state, context.signal)
  }

  /** Restores atomically: a new state is built and verified before it replaces the current one (H60). */
  async restore(chunks: AsyncIterable<Uint8Array>, { configuration, lastIncludedIndex }: SnapshotMeta): Promise<void> {
    this.#state = await restoreSnapshot(chunks)
    this.#isUsed = true
    if (this.#listener !== null) this.#state.follow(this.#listener)
    this.#listener?.replaced(lastIncludedIndex)
    this.#versionInForce = configuration.stateVersion ?? 1
  }

  /**
   * Frees the memory of expired keys, now and in later turns. The keys are already invisible, so the timing is not
   * observable.
   */
  #sweep(): void {
    if (this.#isSweeping || !this.#state.sweep(SWEEP_KEYS)) return
    this.#isSweeping = true
    setImmediate(() => {
      this.#isSweeping = false
      this.#sweep()
    })
  }
}
