// The door of this room: snapshots of this node's state are taken, sent to peers, received, installed and backed up. Makes the parts
// of the room and wires them to each other. Whether a peer gets a snapshot is decided by the core.
import type {
  SnapshotInstalledEvent,
  SnapshotReceivedEvent,
  SnapshotTakenEvent,
  SnapshotUnsentEvent,
  SnapshotWrittenEvent,
  Timeless,
} from '../../core/event.js'
import type { InstallSnapshot as InstallMessage } from '../../core/messages.js'
import type { Output } from '../../core/output.js'
import type { CoreView } from '../../core/state.js'
import type { NodeId, SnapshotMeta } from '../../core/types.js'
import type { RaftError } from '../../errors.js'
import type { Calls } from '../calls/calls.js'
import type { NodeLog } from '../log/node-log.js'
import type { ResolvedCallOptions } from '../options/call-options.js'
import type { FixedOptions } from '../options/options.js'
import type { Settings } from '../options/settings.js'
import type { ResolvedSnapshotPolicy } from '../options/snapshot-policy.js'
import type { Room } from '../wire/wire.js'
import type { NodeRules } from '../rules/node-rules.js'
import { Backups } from './backups.js'
import { InstallSnapshot } from './install-snapshot.js'
import { LogRetention } from './log-retention.js'
import { SnapshotReception } from './snapshot-reception.js'
import { SnapshotStreams } from './snapshot-streams.js'
import { Snapshotter } from './snapshotter.js'

/** Told what becomes of snapshots, for the log lines. */
interface SnapshotNews {
  onSnapshot(meta: SnapshotMeta, sizeBytes: number): void
  onSnapshotFailed(error: RaftError, retryMs: number): void
  onSendingSnapshot(to: NodeId, meta: SnapshotMeta, sizeBytes: number): void
  onSnapshotUnsent(to: NodeId, error: RaftError): void
  onRefusedSnapshot(peer: NodeId, retryMs: number): void
  onSnapshotRefused(from: NodeId, error: RaftError): void
  onDamagedChunk(from: NodeId, offset: number): void
  onBackupFailed(error: RaftError): void
}

type SnapshotEvent =
  | SnapshotTakenEvent
  | SnapshotUnsentEvent
  | SnapshotWrittenEvent
  | SnapshotReceivedEvent
  | SnapshotInstalledEvent

interface SnapshotsContext {
  readonly options: FixedOptions & { readonly settings: Settings }
  readonly rules: NodeRules
  /** The state of the core, as it is at each moment. */
  readonly state: CoreView
  readonly log: NodeLog
  readonly calls: Calls
  /** The snapshot that the node began with, and how large that is. */
  readonly latest: { readonly snapshot: SnapshotMeta | null; readonly snapshotBytes: number }
  readonly clusterId: () => string
  readonly news: SnapshotNews
  readonly send: (to: NodeId, message: InstallMessage) => void
  /** Into the inbox. */
  readonly push: (event: Timeless<SnapshotEvent>) => void
  /** Asks for a turn. */
  readonly wake: () => void
  readonly isClosed: () => boolean
  /** A snapshot of this node's own is durable. `settle` is to be called when the core knows. */
  readonly onTaken: (meta: SnapshotMeta, settle: () => void) => void
  /** The node can't go on. */
  readonly onFatal: (error: RaftError) => void
}

export class Snapshots implements Room {
  readonly #context: SnapshotsContext
  readonly #snapshotter: Snapshotter
  readonly #retention: LogRetention
  readonly #streams: SnapshotStreams
  readonly #installation: InstallSnapshot
  readonly #reception: SnapshotReception
  readonly #backups: Backups

  constructor(context: SnapshotsContext) {
    this.#context = context
    const { options, news, state, log, push, isClosed, onFatal } = context
    const { snapshotStore: store } = options
    const onFailed = (from: NodeId, error: RaftError) => news.onSnapshotRefused(from, error)
    this.#snapshotter = this.#makeSnapshotter()
    this.#retention = new LogRetention(options.settings)
    this.#streams = this.#makeStreams()
    const snapshotter = this.#snapshotter
    this.#installation = new InstallSnapshot({ options, log, snapshotter, isClosed, onFailed, onFatal })
    this.#reception = new SnapshotReception({
      ...{ store, push, onFailed },
      install: (sink, source) => this.#installation.begin(sink, source),
      onDamaged: (from, offset) => news.onDamagedChunk(from, offset),
    })
    const { pending, reads } = context.calls
    this.#backups = new Backups({
      ...{ calls: pending, store, clusterId: context.clusterId, reads, snapshotter },
      hasLeader: () => state.leaderId !== null,
      onFailed: (error) => news.onBackupFailed(error),
    })
  }

  /** How large the newest one is; 0 for none. */
  get latestBytes(): number {
    return this.#snapshotter.latestBytes
  }

  /** Time begins to count. */
  begin(): void {
    this.#snapshotter.begin()
  }

  /** Resolves with a durable snapshot that holds at least what is applied now. @throws RaftError RAFT_OVERLOADED */
  take(options: ResolvedCallOptions): Promise<SnapshotMeta> {
    return this.#snapshotter.take(options)
  }

  /** @throws RaftError RAFT_OVERLOADED */
  backup(options: ResolvedCallOptions): AsyncIterator<Uint8Array, undefined> {
    return this.#backups.begin(options)
  }

  /** Between two applies: a snapshot that is due begins, and the next apply waits for the promise; null where it needn't. */
  checkpoint(): Promise<void> | null {
    return this.#snapshotter.checkpoint()
  }

  /** Sends and receives what the core asks for. */
  onOutput(output: Output): void {
    this.#streams.onOutput(output)
    if (output.chunks.length > 0) this.#reception.take(output.chunks)
    if (output.snapshotDecision !== undefined) this.#reception.decide(output.snapshotDecision)
  }

  /** The core has taken over a received snapshot: log and state go on after it. */
  installed(meta: SnapshotMeta): void {
    this.#installation.finish(meta)
  }

  /** At the end of a turn: ends the transfers that are not wanted any more, and a snapshot that hangs. */
  endTurn(): void {
    this.#snapshotter.giveUpIfHung()
    this.#streams.endUnwanted()
  }

  /** The policy is another one than `before`. */
  onPolicy(before: ResolvedSnapshotPolicy): void {
    this.#snapshotter.onPolicy(before)
  }

  close(): void {
    this.#snapshotter.close()
    this.#streams.close()
    this.#reception.close()
  }

  async idle(): Promise<void> {
    await Promise.all([this.#snapshotter.idle(), this.#streams.idle(), this.#reception.idle(), this.#backups.idle()])
  }

  #makeSnapshotter(): Snapshotter {
    const { options, rules, state, log, calls, latest, wake, news } = this.#context
    return new Snapshotter({
      ...{ options, rules, state, applier: log, wake },
      calls: calls.pending,
      latest: latest.snapshot,
      latestBytes: latest.snapshotBytes,
      onTaken: (meta, sizeBytes, settle) => this.#onTaken(meta, sizeBytes, settle),
      onFailed: (error, retryMs) => news.onSnapshotFailed(error, retryMs),
    })
  }

  #makeStreams(): SnapshotStreams {
    const { options, state, send, push, news, isClosed } = this.#context
    const { snapshotStore: store, clock, settings, spans } = options
    return new SnapshotStreams({
      ...{ store, clock, settings, spans, state, send },
      onOpened: (to, { meta, sizeBytes }) => news.onSendingSnapshot(to, meta, sizeBytes),
      onRefused: (peer, retryMs) => news.onRefusedSnapshot(peer, retryMs),
      onUnsent: ({ to: peer, transfer }, error) => {
        if (isClosed()) return
        news.onSnapshotUnsent(peer, error)
        if (error.code === 'RAFT_CORRUPTION') this.#snapshotter.replace()
        push({ type: 'snapshotUnsent', peer, transfer })
      },
    })
  }

  #onTaken(meta: SnapshotMeta, sizeBytes: number, settle: () => void): void {
    const { news, onTaken, push, log } = this.#context
    news.onSnapshot(meta, sizeBytes)
    onTaken(meta, settle)
    const { lastIncludedIndex } = meta
    const forgettable = this.#retention.onTaken({ lastIncludedIndex, sizeBytes, appliedBytes: log.appliedBytes })
    push({ type: 'snapshotTaken', ...forgettable })
  }
}
