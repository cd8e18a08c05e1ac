// A minimal harness around the Raft core: an in-memory log that persists instantly, a no-op state machine, and the real
// wire format between nodes. With no driver, promises or sockets, only the protocol is measured.
import type { LogEntry, Message } from 'helios-raft'
import type { AppendRange, CoreEvent, Output, RestoredState, RaftCore as RaftCoreInstance } from 'helios-raft/core'
import { importFrom, THIS_CHECKOUT } from '../cluster/checkouts.js'

const { decodeMessage, encodeMessage } = await importFrom(THIS_CHECKOUT, '.')
const { bootstrapConfiguration, RaftCore } = await importFrom(THIS_CHECKOUT, './core')

/** Entries between snapshots, and entries retained after compaction. Matches the library's defaults. */
const SNAPSHOT_ENTRIES = 10_000
/** Clock step during an election, in ms. */
const STEP_MS = 10
/** Simulated time per batch, in ms, so that heartbeats are sent at a realistic rate. */
const BATCH_MS = 0.25
const WALL_TIME = 1_700_000_000_000

interface QueuedMessage {
  readonly from: string
  readonly to: BareNode
  readonly bytes: Uint8Array
}

/** Nodes in one process, with encoded messages between them. */
export class BareCluster {
  readonly #nodes = new Map<string, BareNode>()
  #mail: QueuedMessage[] = []
  #now = 0
  #leader: BareNode
  #lastId = 0

  constructor(count: number) {
    const ids = Array.from({ length: count }, (_, position) => `node-${position + 1}`)
    for (const [position, id] of ids.entries()) {
      const post = (to: string, message: Message) => this.#post(id, to, message)
      this.#nodes.set(id, new BareNode({ id, ids, seed: position + 1, post }))
    }
    this.#leader = this.#elect()
  }

  /** Proposes the commands together, and delivers messages until the leader has committed and applied them. */
  propose(commands: readonly Uint8Array[]): void {
    this.#now += BATCH_MS
    this.#lastId += 1
    const { core } = this.#leader
    if (this.#now >= this.#leader.deadline) this.#leader.step({ type: 'tick', now: this.#now })
    const wanted = core.state.log.lastIndex + commands.length
    const now = this.#now
    const wallTime = Math.floor(WALL_TIME + this.#now)
    this.#leader.step({ type: 'propose', now, wallTime, id: this.#lastId, entryType: 'command', commands })
    this.#deliver()
    if (core.state.lastApplied < wanted) throw new Error(`proposals up to ${wanted} were not committed`)
  }

  #elect(): BareNode {
    for (;;) {
      this.#now += STEP_MS
      for (const node of this.#nodes.values()) node.step({ type: 'tick', now: this.#now })
      this.#deliver()
      const leader = [...this.#nodes.values()].find(({ core }) => core.state.role === 'leader')
      if (leader !== undefined && leader.core.state.lastApplied > 0) return leader
    }
  }

  #post(from: string, id: string, message: Message): void {
    const to = this.#nodes.get(id)
    if (to !== undefined) this.#mail.push({ from, to, bytes: encodeMessage(message) })
  }

  #deliver(): void {
    const wallTime = Math.floor(WALL_TIME + this.#now)
    while (this.#mail.length > 0) {
      const mail = this.#mail
      this.#mail = []
      for (const { from, to, bytes } of mail) {
        const message = decodeMessage(bytes)
        const budgetBytes = Number.MAX_SAFE_INTEGER
        to.step({ type: 'receive', now: this.#now, wallTime, from, message, budgetBytes })
      }
    }
  }
}

interface BareNodeOptions {
  readonly id: string
  readonly ids: readonly string[]
  readonly seed: number
  readonly post: (to: string, message: Message) => void
}

class BareNode {
  readonly core: RaftCoreInstance
  readonly #post: BareNodeOptions['post']
  /** The entries after `#baseIndex`. */
  #entries: LogEntry[] = []
  #baseIndex = 0
  #snapshotIndex = 0
  deadline = 0

  constructor({ id, ids, seed, post }: BareNodeOptions) {
    const timings = { electionTimeoutMs: 500, heartbeatIntervalMs: 100, maxClockDriftRatio: 0.1 }
    const limits = { appendEntries: 1_024, inflightMessages: 256 }
    const configuration = bootstrapConfiguration(ids.map((each) => ({ id: each, address: each })))
    const empty: RestoredState = {
      hardState: { currentTerm: 0, votedFor: null },
      firstIndex: 1,
      lastIndex: 0,
      previousTerm: 0,
      termRuns: [],
      logTime: 0,
      configuration: { index: 0, configuration },
    }
    this.core = new RaftCore({ id, seed, boot: 1, ...timings, ...limits }, empty, 0)
    this.#post = post
  }

  step(event: CoreEvent): void {
    this.#handleOutput(this.core.step(event), event.now)
  }

  #handleOutput(output: Output, now: number): void {
    this.deadline = output.deadline
    const { append, hardState = null, compactTo } = output
    if (append !== undefined) this.#append(append.entries)
    for (const { to, message } of output.messages) this.#send(to, message)
    for (const { to, message } of output.messagesAfterPersist) this.#send(to, message)
    if (compactTo !== undefined) {
      this.#entries = this.#entries.slice(compactTo - this.#baseIndex)
      this.#baseIndex = compactTo
    }
    if (append !== undefined || hardState !== null) {
      const index = append?.entries.at(-1)?.index ?? 0
      const epoch = append?.epoch ?? 0
      this.step({ type: 'persisted', now, hardState, index, epoch })
    }
    this.#apply(now)
  }

  #append(entries: readonly LogEntry[]): void {
    const first = entries[0]?.index ?? 0
    this.#entries.length = Math.min(this.#entries.length, first - 1 - this.#baseIndex)
    for (const entry of entries) this.#entries.push(entry)
  }

  #send(to: string, message: Output['messages'][number]['message']): void {
    this.#post(to, message.type === 'appendRange' ? this.#filled(message) : message)
  }

  #filled({ first, last, ...range }: AppendRange): Message {
    const entries = this.#entries.slice(first - 1 - this.#baseIndex, last - this.#baseIndex)
    return { ...range, type: 'appendEntries', entries }
  }

  #apply(now: number): void {
    const { commitIndex, persistedIndex, lastApplied } = this.core.state
    const index = Math.min(commitIndex, persistedIndex)
    if (index <= lastApplied) return
    this.step({ type: 'applied', now, index })
    if (index - this.#snapshotIndex < SNAPSHOT_ENTRIES) return
    this.#snapshotIndex = index
    const compactableIndex = Math.max(0, index - SNAPSHOT_ENTRIES)
    this.step({ type: 'snapshotTaken', now, lastIncludedIndex: index, compactableIndex })
  }
}
