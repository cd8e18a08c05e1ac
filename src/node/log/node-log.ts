// The door of this room: entries go from an Output to the disk, and from there into the state machine, in order. Makes the parts
// of the room and wires them to each other. Doesn't decide what is committed, and doesn't know who proposed it.
import type {
  AppliedEvent,
  ApplyStalledEvent,
  PersistedEvent,
  StorageStalledEvent,
  Timeless,
} from '../../core/event.js'
import type { Output } from '../../core/output.js'
import type { CoreView } from '../../core/state.js'
import type { LogEntry, LogIndex, SnapshotMeta } from '../../core/types.js'
import type { Clock } from '../../interfaces/clock.js'
import type { LogStore, LogWrite, StoreIdentity } from '../../interfaces/log-store.js'
import type { Meter } from '../options/meter.js'
import type { Settings } from '../options/settings.js'
import type { Room } from '../wire/wire.js'
import type { Internals } from '../rules/internals.js'
import type { NodeRules } from '../rules/node-rules.js'
import { Applier, type ApplierContext } from './applier.js'
import { ApplyWatch } from './apply-watch.js'
import { CommitPace } from './commit-pace.js'
import { CommitTimes } from './commit-times.js'
import { EntryCache } from './entry-cache.js'
import { LogBudget } from './log-budget.js'
import { LogReader } from './log-reader.js'
import { LogWriter, type LogWriterHooks } from './log-writer.js'
import { payloadFrom } from './payload-from.js'
import { settledIndex } from './settled-index.js'
import { StorageWatch } from './storage-watch.js'
import { WritePace } from './write-pace.js'

/** Told how long writes take, for the log lines. */
interface WriteNews {
  onWrite(tookMs: number): void
  /** The write under way takes too long. */
  onStall(tookMs: number, state: CoreView): void
  /** Nothing was applied for too long; `stall` says what takes so long. */
  onApplyStall(stall: string): void
}

interface NodeLogContext
  extends Pick<
      ApplierContext,
      'apply' | 'appliedTimestamp' | 'reads' | 'checkpoint' | 'onEntry' | 'onBatch' | 'yieldTurn'
    >,
    Pick<LogWriterHooks, 'release'> {
  readonly options: {
    readonly logStore: LogStore
    readonly clock: Clock
    readonly settings: Settings
    readonly meter: Meter | null
    /** Throws where the state machine can't apply what comes behind the configuration. */
    readonly stateMachine: { checkVersion(held: NonNullable<Output['configuration']>): void }
  }
  readonly rules: NodeRules
  readonly answersWait: Internals['answersWait']
  /** The state of the core, as it is at each moment. */
  readonly state: CoreView
  readonly news: WriteNews
  /** Into the inbox. */
  readonly push: (event: Timeless<PersistedEvent | StorageStalledEvent | AppliedEvent | ApplyStalledEvent>) => void
  /** Nothing was applied for too long. */
  readonly onApplyStalled: () => void
  /** The store or the state machine failed: nothing more is written or applied. */
  readonly onFailure: (error: unknown) => void
}

/** What `status()` says about the log. */
export interface LogFacts {
  readonly appliedIndex: LogIndex
  /** What keeps entries from being applied for too long, in words; null for nothing. */
  readonly applyStall: string | null
  /** About how much disk the log takes; null if its store doesn't know. */
  readonly logBytes: number | null
  /** How long the slowest write of the last minute took, ms. */
  readonly slowestWriteMs: number
  /** For how long an entry has been committed at least, ms; 0 for one that isn't. */
  readonly committedForMs: (index: LogIndex) => number
  /** On the leader, how long an entry lately took from its log to a majority, ms; else null. */
  readonly commitMs: number | null
  /** About how much payload the entries from this one on hold, bytes. */
  readonly payloadFrom: (index: LogIndex) => number
}

export class NodeLog implements Room {
  /** The newest entries, for peers and the state machine. */
  readonly cache: EntryCache = new EntryCache()
  /** Entries that are only in the store. */
  readonly reader: LogReader
  /** How much was taken in and not finished yet. */
  readonly budget: LogBudget
  readonly #context: NodeLogContext
  readonly #writer: LogWriter
  readonly #watch: StorageWatch
  readonly #applyWatch: ApplyWatch
  readonly #applier: Applier
  readonly #commits = new CommitTimes()
  readonly #commitPace = new CommitPace()
  readonly #pace = new WritePace()

  constructor(context: NodeLogContext) {
    this.#context = context
    const { options, state, rules, onFailure } = context
    const { logStore, clock, settings } = options
    this.reader = new LogReader(logStore)
    void logStore.storePlace?.lost.then(onFailure)
    this.budget = new LogBudget(settings)
    this.#watch = new StorageWatch({ clock, settings, onStalled: (stall) => this.#onStalled(stall) })
    this.#applyWatch = new ApplyWatch({
      ...{ clock, settings },
      onStalled: (stall) => this.#onApplyStalled(stall),
      // The core hears of what was applied only when no apply is under way, and the next one may have begun already.
      onEnded: () => context.push({ type: 'applied', index: this.appliedIndex }),
    })
    this.#writer = this.#makeWriter()
    const { apply, reads, checkpoint, appliedTimestamp, onEntry, onBatch, yieldTurn } = context
    this.#applier = new Applier({
      ...{ apply, clock, reads, checkpoint, onEntry, yieldTurn, onFailure, rules },
      watch: this.#applyWatch,
      cache: this.cache,
      reader: this.reader,
      appliedIndex: state.lastApplied,
      appliedTimestamp,
      onBatch: (index) => {
        this.budget.applied(index)
        onBatch(index)
      },
    })
  }

  get appliedIndex(): LogIndex {
    return this.#applier.appliedIndex
  }

  get facts(): LogFacts {
    const { clock, logStore } = this.#context.options
    const now = clock.now()
    const sizeBytes = logStore.sizeBytes ?? null
    return {
      appliedIndex: this.appliedIndex,
      applyStall: this.applyStall,
      logBytes: sizeBytes,
      slowestWriteMs: this.#pace.slowestMs(now),
      committedForMs: (index) => this.#commits.ageMs(index, now),
      commitMs: this.#commitPace.typicalMs(now),
      payloadFrom: (index) => {
        const { baseIndex, lastIndex } = this.#context.state.log
        return payloadFrom(index, this.cache, { firstIndex: baseIndex + 1, lastIndex, sizeBytes })
      },
    }
  }

  /** Timestamp of the entry at `appliedIndex`. */
  get appliedTimestamp(): number {
    return this.#applier.appliedTimestamp
  }

  /** Payload of the entries applied since the start, bytes. */
  get appliedBytes(): number {
    return this.#applier.appliedBytes
  }

  /** What keeps entries from being applied for too long, in words; null for nothing. */
  get applyStall(): string | null {
    return this.#applyWatch.stall
  }

  /** The same as soon as it has taken an election timeout: for errors of calls that end while they wait for it. */
  get applyDelay(): string | null {
    return this.#applyWatch.delay
  }

  /** Takes entries that are about to be written. From now on they can be sent to peers. */
  append(entries: readonly LogEntry[]): void {
    this.cache.append(entries)
    this.budget.append(entries)
    const { role, now } = this.#context.state
    const last = entries.at(-1)
    if (role === 'leader' && last !== undefined) this.#commitPace.appended(last.index, now)
  }

  /**
   * Writes what the Output asks for; the messages that wait for it leave when it is durable.
   * @throws RaftError RAFT_VERSION when this program could never apply it: a node that acknowledged it would be counted on, and stop
   */
  write(output: Output): void {
    if (output.configuration !== undefined) this.#context.options.stateMachine.checkVersion(output.configuration)
    this.#writer.write(output)
  }

  /** From now on no answer leaves before this is durable. */
  writeIdentity(identity: StoreIdentity): void {
    this.#writer.writeIdentity(identity)
  }

  /** Forgets the entries up to `index`. */
  compact(index: LogIndex): void {
    this.reader.compact(index).catch((error: unknown) => this.#context.onFailure(error))
  }

  /** At the end of a turn: more entries may have become durable and committed. `apply` applies them. */
  advance(): void {
    const { state, rules } = this.#context
    this.budget.persisted(state.persistedIndex)
    this.budget.committed(state.commitIndex)
    this.#commits.committed(state.commitIndex, state.now)
    if (state.role === 'leader') this.#commitPace.committed(state.commitIndex, state.now)
    else this.#commitPace.reset()
    this.#applier.advanceTo(rules.applicable(state.commitIndex, state.persistedIndex))
  }

  /** Runs what may run now: queries, entries, a snapshot between two of them. */
  apply(): void {
    this.#applier.pump()
    this.#applyWatch.reportIfStalled()
    const { state } = this.#context
    if (!this.cache.isTrim) {
      this.cache.trim(state.persistedIndex, settledIndex(state, this.appliedIndex, this.cache.firstIndex))
    }
  }

  /** Resolves when nothing reads or changes the state any more. Nothing starts to until `resume` or `beginBehind`. */
  pause(): Promise<void> {
    return this.#applier.pause()
  }

  /** Goes on with the same state: no snapshot has replaced it. */
  resume(): void {
    this.#applier.resume()
  }

  /** Replaces the stored log by this position alone. Resolves when that is durable, or when the log was closed. */
  reset(position: NonNullable<LogWrite['resetTo']>): Promise<void> {
    return this.#writer.reset(position)
  }

  /** Log and state now begin after this snapshot. Drops whatever is older, and goes on applying. */
  beginBehind({ lastIncludedIndex: index, lastIncludedTimestamp }: SnapshotMeta): void {
    this.cache.reset(index)
    this.budget.reset(index)
    this.#applier.jump(index, lastIncludedTimestamp)
  }

  /** The new limits also apply to the write under way. */
  onReconfigured(): void {
    this.#watch.onReconfigured()
  }

  close(): void {
    this.#writer.close()
    this.#watch.close()
    this.#applier.close()
  }

  async idle(): Promise<void> {
    await Promise.all([this.#writer.idle(), this.reader.idle()])
  }

  #makeWriter(): LogWriter {
    const { options, release, news, push, onFailure, answersWait } = this.#context
    const { logStore, clock } = options
    return new LogWriter(logStore, {
      ...{ clock, release, onFailure, answersWait },
      onBegin: (atMs) => {
        this.#watch.began(atMs)
        this.#pace.began(atMs)
      },
      onDurable: ({ hardState, index, epoch, leasePromiseMs }, tookMs, nowMs) => {
        this.#watch.ended()
        this.#pace.ended(nowMs, tookMs)
        news.onWrite(tookMs)
        options.meter?.observe('raft_log_write_seconds', tookMs / 1_000)
        push({ type: 'persisted', hardState, index, epoch, leasePromiseMs })
      },
    })
  }

  #onStalled(stall: { readonly tookMs: number; readonly limitMs: number }): void {
    const { news, push, state } = this.#context
    news.onStall(stall.tookMs, state)
    push({ type: 'storageStalled', ...stall })
  }

  #onApplyStalled(stall: { readonly tookMs: number; readonly limitMs: number }): void {
    const { news, push, onApplyStalled } = this.#context
    news.onApplyStall(this.applyStall ?? '')
    push({ type: 'applyStalled', ...stall })
    onApplyStalled()
  }
}
