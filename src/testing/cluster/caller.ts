// Calls a node as a client would, and records each call and its outcome in the history. Like all other input, a call
// passes through the process gate, so a dead process never responds.
import type { NodeId } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import type { StateMachine } from '../../interfaces/state-machine.js'
import type { Proposed, ReadConsistency } from '../../node/options/call-options.js'
import type { Session } from '../../node/sessions/session.js'
import { refuse } from '../../base/option-checks.js'
import type { Check } from '../checkers/checks.js'
import type { Coverage } from '../checkers/coverage.js'
import type { CallRecord, History } from '../checkers/history.js'
import type { Invariants } from '../checkers/invariants.js'
import type { Incarnation } from './incarnation.js'
import type { SimulatedProcess } from './simulated-process.js'
import type { Timeline } from '../world/timeline.js'
import type { Trace } from '../trace/trace.js'

export type CallerAction<Command, SM> =
  | {
      readonly type: 'propose'
      readonly commands: readonly Command[]
      readonly asMany: boolean
      /** Whether to propose through a client session. @defaultValue false */
      readonly isOnce?: boolean | undefined
      readonly input: unknown
    }
  | {
      readonly type: 'read'
      readonly query: (stateMachine: SM) => unknown
      readonly consistency: ReadConsistency
      readonly minIndex?: number | undefined
      readonly maxStalenessMs?: number | undefined
      readonly input: unknown
    }

/** A client call as plain data, so that it can be recorded and replayed. */
export interface RecordedCall<Command> {
  readonly client: number
  readonly action: CallerAction<Command, never>
  readonly timeoutMs: number
}

interface CallerOptions<Command> {
  readonly timeline: Timeline
  readonly trace: Trace
  readonly coverage: Coverage
  readonly history: History
  readonly invariants: Invariants
  readonly encode: (command: Command) => Uint8Array
  /**
   * Passes the node a copy of each command and overwrites the copy as soon as `propose` returns, since the caller then
   * owns it again (H96).
   */
  readonly lend?: { copy(command: Command): Command; scribble(command: Command): void } | undefined
  /** Called before each client call is sent to a node. */
  readonly onCall?: ((on: NodeId, call: RecordedCall<Command>) => void) | undefined
  /**
   * Rate of the slowest clock in the cluster. Needed because staleness and deadlines are measured on drifting clocks.
   */
  readonly slowestRate: number
  /** Compares the value of a read with the state at its index. Returns a description of the mismatch, or null. */
  readonly checkValue?: ((index: number, value: unknown) => string | null) | undefined
}

interface Call<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly process: SimulatedProcess<Command, Result, SM>
  readonly client: number
  readonly action: CallerAction<Command, SM>
  readonly timeoutMs: number
}

/** How late a call may settle after its deadline, in ms. Nodes check deadlines at intervals. */
const DEADLINE_SLACK_MS = 50

/** Makes the simulated clients' calls to nodes, and records their outcomes. */
export class Caller<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly #options: CallerOptions<Command>
  readonly #sessions = new Map<string, Session<Command, Result>>()

  constructor(options: CallerOptions<Command>) {
    this.#options = options
  }

  /**
   * Makes the call once the process accepts input. `onEnd` is called when the call settles, and never if the process
   * dies first.
   */
  call(call: Call<Command, Result, SM>, onEnd: (record: CallRecord) => void = () => {}): void {
    const incarnation = call.process.current
    if (incarnation === null) return
    this.#options.onCall?.(call.process.id, call)
    incarnation.gate.enter('call', () => this.#begin(call, incarnation, onEnd))
  }

  #begin(
    call: Call<Command, Result, SM>,
    incarnation: Incarnation<Command, Result, SM>,
    onEnd: (record: CallRecord) => void,
  ): void {
    const { timeline, history, encode } = this.#options
    const { action, client, process } = call
    const isRead = action.type === 'read'
    const isOnce = action.type === 'propose' && action.isOnce === true
    // The codec may only take what `beforePropose` returns. `#propose` then replaces these placeholders.
    const bytesOf = incarnation.prepared === undefined ? encode : (): Uint8Array => new Uint8Array()
    const commands = action.type === 'read' ? [] : action.commands.map(bytesOf)
    const caller = { client, node: process.id, incarnation: incarnation.number }
    const start = { ...caller, input: action.input, commands, isRead, isOnce }
    const record = history.begin(start, timeline.nowMs)
    this.#record(process.id, 'invoke', record)
    const pauses = incarnation.pauseCount
    const end = (settle: () => void): void => {
      if (record.outcome !== 'open') return
      settle()
      this.#record(process.id, 'return', record)
      this.#options.coverage.count(bucketOf(call, record))
      if (incarnation.pauseCount === pauses) this.#checkDeadline(record, call)
      onEnd(record)
    }
    if (action.type === 'propose') this.#propose(call, action, incarnation, record, end)
    else this.#read(call, action, incarnation, record, end)
  }

  #propose(
    { client, timeoutMs }: Call<Command, Result, SM>,
    { commands, asMany, isOnce }: Extract<CallerAction<Command, SM>, { type: 'propose' }>,
    incarnation: Incarnation<Command, Result, SM>,
    record: CallRecord,
    end: (settle: () => void) => void,
  ): void {
    const { node, prepared = [], refusals } = incarnation
    const { history, timeline, lend } = this.#options
    prepared.length = 0
    const given = lend === undefined ? commands : commands.map((command) => lend.copy(command))
    const placed = asMany
      ? node.proposeMany(given, { timeoutMs })
      : (isOnce === true
          ? this.#proposeOnce(incarnation, client, commands[0] as Command, timeoutMs)
          : node.propose(given[0] as Command, { timeoutMs })
        ).then((one) => [one])
    placed.then(
      (results) => end(() => history.proposed(record, results, timeline.nowMs)),
      (error: unknown) => end(() => history[refusals.has(error) ? 'refused' : 'failed'](record, error, timeline.nowMs)),
    )
    // This may throw, so it comes after the node's rejection has a handler.
    history.prepared(record, this.#encodePrepared(prepared))
    if (lend !== undefined) for (const command of given) lend.scribble(command)
  }

  #encodePrepared(prepared: readonly Command[]): Uint8Array[] {
    try {
      return prepared.map(this.#options.encode)
    } catch (error) {
      if (prepared.includes(undefined as Command)) refuse('beforePropose returned undefined: return the command')
      throw error
    }
  }

  /**
   * Proposes a command through a session. Each client gets its own session on each node, and a new one after that node
   * restarts, because clients that shared a session would reuse each other's sequence numbers.
   */
  async #proposeOnce(
    { node, number }: Incarnation<Command, Result, SM>,
    client: number,
    command: Command,
    timeoutMs: number,
  ): Promise<Proposed<Result>> {
    const { timeline } = this.#options
    const id = `client-${client}.${node.id}.${number}`
    const endMs = timeline.nowMs + timeoutMs
    const session = this.#sessions.get(id) ?? (await node.openSession({ id, timeoutMs }))
    // A concurrent call may have opened the same session in the meantime. Use its object if so, because two objects for
    // one session would assign duplicate sequence numbers.
    const only = this.#sessions.getOrInsert(id, session)
    try {
      return await only.propose(command, { timeoutMs: Math.max(1, endMs - timeline.nowMs) })
    } catch (error) {
      if (isRaftError(error, 'RAFT_SESSION_EXPIRED')) this.#sessions.delete(id)
      throw error
    }
  }

  #read(
    { timeoutMs }: Call<Command, Result, SM>,
    action: Extract<CallerAction<Command, SM>, { type: 'read' }>,
    { node, stateMachine }: Incarnation<Command, Result, SM>,
    record: CallRecord,
    end: (settle: () => void) => void,
  ): void {
    const { history, timeline } = this.#options
    const { query, consistency, minIndex, maxStalenessMs } = action
    let queriedMs = 0
    const run = (): unknown => {
      queriedMs = timeline.nowMs
      return query(stateMachine)
    }
    node.read(run, { consistency, minIndex, maxStalenessMs, timeoutMs }).then(
      ({ value, index }) => {
        end(() => {
          const isLinearizable = consistency !== 'local'
          history.read(record, { index, value, isLinearizable }, timeline.nowMs)
          this.#checkRead(record, action, { index, value, queriedMs })
        })
      },
      (error: unknown) => end(() => history.failed(record, error, timeline.nowMs)),
    )
  }

  #checkRead(
    record: CallRecord,
    { minIndex = 0, maxStalenessMs }: { minIndex?: number | undefined; maxStalenessMs?: number | undefined },
    { index, value, queriedMs }: { index: number; value: unknown; queriedMs: number },
  ): void {
    const { invariants, slowestRate, checkValue } = this.#options
    const fail = (check: Check, problem: string): void => {
      invariants.fail(check, `read ${record.number} on ${record.node}: ${problem}`)
    }
    if (index < minIndex) fail('read-minimum', `it read ${index}, but asked for ${minIndex} at least`)
    const problem = checkValue?.(index, value) ?? null
    if (problem !== null) fail('read-value', problem)
    if (maxStalenessMs === undefined) return
    const due = invariants.committed.lastIndexAt(queriedMs - maxStalenessMs / slowestRate - 1)
    if (index < due) {
      fail('read-staleness', `it read ${index}, but ${due} was committed more than ${maxStalenessMs} ms before`)
    }
  }

  #checkDeadline(record: CallRecord, { timeoutMs }: Call<Command, Result, SM>): void {
    const latestMs = record.invokedMs + timeoutMs / this.#options.slowestRate + DEADLINE_SLACK_MS
    if (record.returnedMs <= latestMs) return
    const lateMs = Math.round(record.returnedMs - latestMs)
    this.#options.invariants.fail(
      'call-deadline',
      `call ${record.number} on ${record.node} settled ${lateMs} ms after its deadline`,
    )
  }

  #record(node: NodeId, kind: string, { number, client, outcome, indexes, errorCode }: CallRecord): void {
    const { trace, timeline } = this.#options
    trace.record(timeline.nowMs, node, kind, { call: number, client, outcome, index: indexes[0] ?? 0, errorCode })
  }
}

function bucketOf<Command, Result, SM extends StateMachine<Command, Result>>(
  { action }: Call<Command, Result, SM>,
  { outcome, errorCode }: CallRecord,
): string {
  const kind = action.type === 'read' ? `read.${action.consistency}` : action.asMany ? 'proposeMany' : 'propose'
  return errorCode === null ? `call.${kind}.${outcome}` : `call.${kind}.${outcome}.${errorCode}`
}
