// The replicated application: it applies commands to KvState in log order and carries it through snapshots. It has no
// side effects, reads no clock but the entry's timestamp, and never throws for anything that a client can send (H74,
// H75).
import type { ApplyContext, SnapshotContext, SnapshotMeta, StateMachine } from 'helios-raft'
import type { ChangeFollower } from './changes.js'
import { type KvCommand, type KvResult, NEWEST_VERSION } from './command.js'
import { execute } from './execute.js'
import { KnownScripts } from './known-scripts.js'
import { KvState } from './kv-state.js'
import { captureSnapshot, restoreSnapshot } from './snapshot-format.js'
import { settle, Steps } from './work.js'

/** Expired keys whose memory is freed in one turn. */
const SWEEP_KEYS = 1_000

export class KvStateMachine implements StateMachine<KvCommand, KvResult> {
  /** Later versions know more commands. Only scripts mean something else in them. */
  readonly version: number = NEWEST_VERSION
  /** The scripts that this node has seen. They are not part of the state, and are lost at a restart. */
  readonly scripts = new KnownScripts()
  #state = new KvState()
  #versionInForce = 1
  #isSweeping = false
  #isUsed = false
  #follower: ChangeFollower | null = null

  /** The state after the last apply; another object after a restore. Read it between two applies (`node.read`). */
  get state(): KvState {
    return this.#state
  }

  /** Whether clients have ever written, as far back as the log and snapshot of this node go. */
  get isUsed(): boolean {
    return this.#isUsed
  }

  /** The version of the last entry or snapshot. Commands of a later one must not be proposed yet. */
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
      this.#follower?.applied(index)
      return result
    }
    return result.finally(() => this.#follower?.applied(index))
  }

  /** Reports all changes from now on. Call it before the node starts. */
  follow(follower: ChangeFollower): void {
    this.#follower = follower
    this.#state.follow(follower)
  }

  /** For the cluster to notice a node whose state differs. */
  digest(): string {
    return this.#state.digest
  }

  /** The state as of this call: its maps are shared with the snapshot until they change, and entries never change. */
  snapshot(context: SnapshotContext): AsyncIterable<Uint8Array> {
    return captureSnapshot(this.#state, context.signal)
  }

  /** All or nothing: a second state is filled and checked before it replaces the first (H60). */
  async restore(chunks: AsyncIterable<Uint8Array>, { configuration, lastIncludedIndex }: SnapshotMeta): Promise<void> {
    this.#state = await restoreSnapshot(chunks)
    this.#isUsed = true
    if (this.#follower !== null) this.#state.follow(this.#follower)
    this.#follower?.replaced(lastIncludedIndex)
    this.#versionInForce = configuration.stateVersion ?? 1
  }

  /** Frees the memory of expired keys, now and in later turns. They are already gone, so the timing is not observable. */
  #sweep(): void {
    if (this.#isSweeping || !this.#state.sweep(SWEEP_KEYS)) return
    this.#isSweeping = true
    setImmediate(() => {
      this.#isSweeping = false
      this.#sweep()
    })
  }
}
