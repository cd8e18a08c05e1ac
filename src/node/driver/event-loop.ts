// The node's inbox, and the sole owner of the core. Steps events in arrival order and dispatches the Outputs once per
// event loop turn, so that events that arrive together cost one write and one message per peer. Steps are never nested:
// requests made from a callback are queued in the inbox (H99).
//
// The tick comes last in its turn, so that no peer counts as silent while its message is in the inbox. No event is
// deferred to a later turn, because deferring `applied` would make a leader's state look stale.
import { inCurrentContext } from '../../base/async-context.js'
import type { CoreEvent } from '../../core/event.js'
import type { Message, ProposeRequest } from '../../core/messages.js'
import { Output } from '../../core/output.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import { SOON } from '../../base/timers.js'
import { invariantError } from '../failures/failures.js'
import type { CoreObserver, SteppedCore } from '../runtime/internals.js'
import type { LogBudget } from '../log/log-budget.js'
import type { Proposals } from '../proposals/proposals.js'
import type { Reads } from '../calls/reads.js'
import { systemClock, turnScheduler } from '../platform/system-clock.js'
import { TickTimer } from '../platform/tick-timer.js'
import type { InboxItem, Component, NodeRuntime } from '../runtime/runtime.js'

/** Maximum number of messages that may wait for the next turn. Further ones are dropped, which Raft tolerates. */
const MAX_INBOX_MESSAGES = 65_536

/** The driver's per-turn callbacks. If either throws, the node fails. */
interface Turns {
  /** Carries out what the core requested in an `Output`, such as writing to the log and sending messages. */
  readonly processOutput: (output: Output) => void
  /** Ends a turn with the work outside the core, such as applying entries and emitting events. */
  readonly afterTurn: () => void
}

interface EventLoopContext {
  readonly core: SteppedCore
  readonly observer: CoreObserver
  readonly turns: Turns
  readonly budget: LogBudget
  readonly proposals: Proposals
  readonly reads: Reads
}

export class EventLoop implements Component {
  readonly #runtime: NodeRuntime
  readonly #context: EventLoopContext
  readonly #scheduleTurn: (turn: () => void) => void
  readonly #timer: TickTimer
  #inbox: InboxItem[] = []
  #messageCount = 0
  #droppedCount = 0
  /** Deduplication flags for item types that need to be in the inbox only once. */
  #hasProposals = false
  #hasReads = false
  #hasTick = false
  #output = new Output()
  /** When the next tick is due, according to the last step. */
  #deadline = Number.POSITIVE_INFINITY
  /** Payload bytes received in this turn that no dispatched Output accounts for yet. */
  #unaccountedBytes = 0
  /** Clock readings for the current turn. */
  #now = 0
  #wallTime = 0
  #isTurnScheduled = false
  #isRunning = false
  #isInTurn = false
  #isDraining = false
  /** Whether this turn has passed messages to the transport, or entries to the log store. */
  #hasStartedIo = false
  /** Whether the inbox has been drained, and `#endTurn` has yet to run. */
  #isEndDue = false

  constructor(runtime: NodeRuntime, context: EventLoopContext) {
    this.#runtime = runtime
    this.#context = context
    this.#scheduleTurn = turnScheduler(runtime.clock)
    const onTick = () => this.push({ type: 'tick' })
    const tryTickNow = () => this.#tryTickNow()
    this.#timer = new TickTimer({ clock: runtime.clock, settings: runtime.settings, onTick, tryTickNow })
  }

  /** Whether the inbox is being drained, so that this turn's `afterTurn` has yet to run. */
  get isDraining(): boolean {
    return this.#isDraining
  }

  /** Starts processing the inbox. */
  begin(): void {
    this.#isRunning = true
    this.push({ type: 'tick' })
  }

  /** Resolves immediately, because the loop does no storage I/O. */
  async idle(): Promise<void> {}

  /** Stops processing events, including the remainder of the current turn. */
  close(): void {
    this.#isRunning = false
    this.#timer.cancel()
    this.#takeInbox()
  }

  /** Queues an event. Safe to call at any time, including from a callback. */
  push(item: InboxItem): void {
    const { type } = item
    if (type === 'receive') {
      if (this.#messageCount >= MAX_INBOX_MESSAGES) {
        this.#droppedCount += 1
        const fields = { peer: item.from, droppedCount: this.#droppedCount }
        this.#runtime.report('warn', 'Message dropped, because the inbox is full', fields, 'full inbox')
        return
      }
      this.#messageCount += 1
      if (item.message.type === 'heartbeat') this.#expediteHeartbeat()
    } else if (type === 'proposals') {
      if (this.#hasProposals) return
      this.#hasProposals = true
    } else if (type === 'reads') {
      if (this.#hasReads) return
      this.#hasReads = true
    } else if (type === 'tick') {
      if (this.#hasTick) return
      this.#hasTick = true
    }
    this.#inbox.push(item)
    this.wake()
  }

  /**
   * Reports applied entries to the core. If the turn is ending and has applied all committed entries, it steps the core
   * immediately, which saves a turn.
   */
  applied(index: LogIndex): void {
    const isLastEvent = this.#isInTurn && !this.#isDraining && this.#inbox.length === 0
    if (!isLastEvent || index < this.#runtime.state.commitIndex) return this.push({ type: 'applied', index })
    this.#step({ type: 'applied', index, now: this.#now })
    this.#flush()
    if (this.#isRunning) this.#timer.arm(this.#deadline, this.#now)
  }

  /** Schedules a turn, even if the inbox is empty. */
  wake(): void {
    if (this.#isTurnScheduled || !this.#isRunning) return
    this.#isTurnScheduled = true
    this.#scheduleTurn(this.#turn)
  }

  /** Processes the inbox now, instead of in the next turn. */
  drainNow(): void {
    this.#turn()
    this.#endTurnNow()
  }

  /**
   * Runs a late tick immediately. In a busy application, each wait for the event loop costs a slice of work, so a leader's
   * heartbeats would be late, and a follower would count as stalled and never campaign. Not during a leadership
   * transfer, which would time out before its outcome is read.
   */
  #tryTickNow(): boolean {
    if (this.#runtime.state.transfer !== null) return false
    this.push({ type: 'tick' })
    this.drainNow()
    return true
  }

  /**
   * Answers a heartbeat before the application's next slice of work, unless the leader was answered recently (H16). The
   * owner of a custom clock keeps control of the order of turns.
   */
  #expediteHeartbeat(): void {
    const { clock, state } = this.#runtime
    if (clock === systemClock && clock.now() - state.leaderContactAt > this.#timer.lateMs) void SOON.then(this.#turn)
  }

  /**
   * Runs one turn. The function is reused, because a new closure per turn would never get optimised. It is bound to the
   * async context of `start`, which creates the loop, so that no turn inherits that of the request that woke it.
   */
  readonly #turn: () => void = inCurrentContext(() => {
    this.#isTurnScheduled = false
    // A test's clock may run the next turn before any microtask.
    this.#endTurn()
    if (!this.#isRunning || this.#isInTurn) return
    this.#isInTurn = true
    this.#isDraining = true
    this.#hasStartedIo = false
    const { state } = this.#runtime
    const { role, leaderId } = state
    try {
      this.#drain()
    } catch (error) {
      this.#runtime.fail(invariantError(error))
    }
    this.#isEndDue = true
    // The transport and the log stores make their system calls within two microtasks. End the turn after those, so
    // that the disk and the other members work meanwhile. Only a new role or leader is announced first.
    if (this.#hasStartedIo && role === state.role && leaderId === state.leaderId) void SOON.then().then(this.#endTurn)
    else this.#endTurn()
  })

  readonly #endTurn = (): void => {
    if (!this.#isEndDue) return
    this.#isEndDue = false
    this.#isDraining = false
    try {
      if (this.#isRunning) this.#context.turns.afterTurn()
    } catch (error) {
      this.#runtime.fail(invariantError(error))
    } finally {
      this.#isInTurn = false
    }
  }

  /** `#endTurn`, for callers outside a turn. */
  readonly #endTurnNow: () => void = inCurrentContext(this.#endTurn)

  #takeInbox(): readonly InboxItem[] {
    const items = this.#inbox
    this.#inbox = []
    this.#messageCount = 0
    this.#hasProposals = false
    this.#hasReads = false
    this.#hasTick = false
    return items
  }

  #drain(): void {
    if (this.#inbox.length === 0) return
    const hasTick = this.#hasTick
    const items = this.#takeInbox()
    this.#readClocks()
    for (const item of items) {
      if (!this.#isRunning) return
      if (item.type !== 'tick') this.#stepItem(item)
    }
    this.#tickIfDue(hasTick)
    this.#flush()
    if (this.#isRunning) this.#timer.arm(this.#deadline, this.#now)
  }

  /** A leader whose heartbeat is late doesn't wait for its timer, which may be several slices of work away. */
  #tickIfDue(hasTick: boolean): void {
    const now = this.#now
    const { role, heartbeatDeadline } = this.#runtime.state
    const isLate = role === 'leader' ? now - heartbeatDeadline > this.#timer.lateMs : hasTick && this.#timer.isPostponed
    if (isLate) this.#step({ type: 'tick', now, isLate })
    else if (hasTick) this.#step({ type: 'tick', now })
  }

  /** Reads both clocks, the monotonic one first. The core relies on `now` never going backwards. */
  #readClocks(): void {
    const { state, clock } = this.#runtime
    this.#now = Math.max(clock.now(), state.now)
    this.#wallTime = clock.wallTime()
  }

  /** Turns an item of the inbox into events for the core. `proposals` and `reads` stand for all that are queued. */
  #stepItem(item: InboxItem): void {
    const now = this.#now
    const wallTime = this.#wallTime
    switch (item.type) {
      case 'receive':
        this.#receive(item.from, item.message)
        return
      case 'proposals': {
        const { proposals } = this.#context
        for (let batch = proposals.next(); batch !== null; batch = proposals.next()) {
          const { id, entryType, commands, timeoutMs } = batch
          this.#step({ type: 'propose', now, wallTime, id, entryType, commands, timeoutMs })
        }
        return
      }
      case 'reads':
        // Re-read the clocks: the lease must be checked against the current time, even for reads that arrived during
        // this turn.
        this.#readClocks()
        for (const { id, byLease } of this.#context.reads.next()) {
          this.#step({ type: 'read', now: this.#now, wallTime: this.#wallTime, id, byLease })
        }
        return
      case 'changeMembership':
      case 'found':
        this.#step({ ...item, now, wallTime })
        return
      // These occur for every batch, and an object spread would cost as much as the core's handling of the event.
      case 'persisted': {
        const { hardState, index, epoch, leasePromiseMs } = item
        this.#step({ type: 'persisted', hardState, index, epoch, leasePromiseMs, now })
        return
      }
      case 'applied':
        this.#step(item.backlogMs === undefined ? { type: 'applied', index: item.index, now } : { ...item, now })
        return
      default:
        this.#step({ ...item, now })
    }
  }

  #receive(from: NodeId, message: Message): void {
    if (message.type === 'proposeRequest') return this.#receiveForward(from, message)
    const hasEntries = message.type === 'appendEntries'
    const budgetBytes =
      hasEntries && this.#hasDiskSpace ? this.#context.budget.receivableBytes(this.#unaccountedBytes) : 0
    this.#step({ type: 'receive', now: this.#now, wallTime: this.#wallTime, from, message, budgetBytes })
    if (hasEntries) for (const entry of message.entries) this.#unaccountedBytes += entry.data.length
  }

  #receiveForward(from: NodeId, message: ProposeRequest): void {
    const { budget, core, proposals } = this.#context
    const { timeoutMs } = message
    const freeBytes = budget.proposableBytes(core.state.role === 'leader', this.#unaccountedBytes)
    const admittedBytes = Math.min(freeBytes, proposals.overload.capacityBytes(timeoutMs, this.#unaccountedBytes))
    const budgetBytes = this.#hasDiskSpace ? admittedBytes : 0
    const { lastIndex } = core.state.log
    this.#step({ type: 'receive', now: this.#now, wallTime: this.#wallTime, from, message, budgetBytes })
    let bytes = 0
    for (const command of message.commands) bytes += command.length
    this.#unaccountedBytes += bytes
    const isAppended = core.state.log.lastIndex > lastIndex
    if (bytes > admittedBytes) proposals.overload.refused(bytes > freeBytes)
    else if (isAppended && timeoutMs !== undefined) proposals.overload.forwards.appended(timeoutMs)
  }

  /** A write that fails would stop the node. Without space it answers that it is busy, and keeps running. */
  get #hasDiskSpace(): boolean {
    return this.#runtime.diskSpace.acceptableBytes > this.#unaccountedBytes
  }

  #step(event: CoreEvent): void {
    const { core, observer } = this.#context
    // Flush the Output before the step, while the state still matches it: the components that process it must not see a
    // later term, role or log (H128).
    if (!this.#output.isEmpty && core.standsAlone(event)) this.#flush()
    if (!this.#isRunning) return
    const output = this.#stepCore(event)
    this.#deadline = output.deadline
    observer.observe?.(core.state, event, output)
    if (output.endsBatch) this.#flush()
  }

  #stepCore(event: CoreEvent): Output {
    const { core, observer } = this.#context
    try {
      return core.step(event, this.#output)
    } catch (error) {
      observer.observeFailure?.(event, this.#output)
      throw error
    }
  }

  /** Passes the Output that the steps have filled to the driver, and begins a new one. */
  #flush(): void {
    const output = this.#output
    const { isEmpty } = output
    if (!isEmpty || output.endsBatch) this.#output = new Output()
    const { core, observer } = this.#context
    observer.observeHandOut?.(core.state)
    this.#unaccountedBytes = 0
    if (output.append !== undefined || output.messages.length > 0) this.#hasStartedIo = true
    if (!isEmpty && this.#isRunning) this.#context.turns.processOutput(output)
  }
}
