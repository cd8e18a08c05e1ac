// Records every client call: its start time, the commit index known at that time, and its outcome. Checks each result
// as it arrives, and all results against the committed log at the end. A call must settle exactly once, with a correct
// outcome.
import { isDeepStrictEqual } from 'node:util'
import { msgpackCodec } from '../../codec/msgpack.js'
import { encodeResult, type ResultCodec, resultCodecOf } from '../../codec/result-codec.js'
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import type { Check } from './checks.js'
import type { CommittedLog } from './committed-log.js'
import type { Invariants } from './invariants.js'

interface CallStart {
  readonly client: number
  readonly node: NodeId
  readonly incarnation: number
  /** The caller's input. Used only in reports. */
  readonly input: unknown
  /** The encoded commands of a proposal; empty for a read. */
  readonly commands: readonly Uint8Array[]
  readonly isRead: boolean
  /**
   * Whether the call uses a session, which wraps its commands and answers a duplicate with the first result. Also set for
   * the call of a transaction, which has no command of its own.
   * @defaultValue false
   */
  readonly isOnce?: boolean | undefined
}

export interface CallRecord extends CallStart {
  commands: readonly Uint8Array[]
  /** Sequence number of the call, starting at 1. */
  readonly number: number
  readonly invokedMs: number
  /**
   * The highest index that any client knew to be committed when the call began: the lower bound for real-time order.
   */
  readonly floor: LogIndex
  outcome: 'open' | 'ok' | 'rejected' | 'unknown'
  returnedMs: number
  /** Indexes of the commands; for a read, the index whose state it returned. */
  readonly indexes: LogIndex[]
  term: Term
  output: unknown
  errorCode: string | null
  /** Whether the call is a completed local read, which may be stale. */
  isLocal: boolean
}

/** Log position and result of one proposed command. */
interface PositionedResult {
  readonly index: LogIndex
  readonly term: Term
  readonly result: unknown
}

/** Error codes that no injected fault can explain. */
const UNEXPECTED_CODES: readonly string[] = [
  'RAFT_INVARIANT',
  'RAFT_CORRUPTION',
  'RAFT_IDENTITY',
  'RAFT_VERSION',
  'RAFT_STATE_MACHINE',
]

/** All calls of one simulation, bounded by the workload. */
export class History {
  readonly #invariants: Invariants
  /** The nodes' codec for the results of sessions, whose warnings go to the run's report. */
  readonly #resultCodec: ResultCodec<unknown>
  readonly #records: CallRecord[] = []
  /** The calls with several encodings, none of which their node has submitted yet. */
  readonly #undecided = new Map<CallRecord, readonly (readonly Uint8Array[])[]>()
  #knownIndex: LogIndex = 0

  constructor(invariants: Invariants) {
    this.#invariants = invariants
    this.#resultCodec = resultCodecOf(msgpackCodec, (warning) => invariants.warnings.add(warning))
  }

  get records(): readonly CallRecord[] {
    return this.#records
  }

  /** The highest index returned by any call so far. */
  get knownIndex(): LogIndex {
    return this.#knownIndex
  }

  begin(start: CallStart, nowMs: number): CallRecord {
    const number = this.#records.length + 1
    const { client, node, incarnation, input, commands, isRead, isOnce } = start
    const record: CallRecord = {
      client,
      node,
      incarnation,
      input,
      commands,
      isRead,
      isOnce,
      number,
      invokedMs: nowMs,
      floor: this.#knownIndex,
      outcome: 'open',
      returnedMs: Number.POSITIVE_INFINITY,
      indexes: [],
      term: 0,
      output: undefined,
      errorCode: null,
      isLocal: false,
    }
    this.#records.push(record)
    return record
  }

  /**
   * Records what `beforePropose` returned during a call. A node that isn't ready yet prepares the commands for several
   * versions, and chooses later.
   */
  prepared(record: CallRecord, prepared: readonly Uint8Array[]): void {
    const { length } = record.commands
    if (record.isOnce === true || prepared.length < length) return
    record.commands = prepared.slice(-length)
    if (prepared.length > length) this.#undecided.set(record, [prepared.slice(0, length), record.commands])
  }

  /** Records which encodings a node has chosen. It submits its calls to its core in call order. */
  submitted(node: NodeId, commands: readonly Uint8Array[]): void {
    let from = 0
    for (const [record, encodings] of this.#undecided) {
      if (record.outcome !== 'open') this.#undecided.delete(record)
      else if (record.node === node) {
        const rest = commands.slice(from)
        const chosenAt = (at: number): readonly Uint8Array[] | undefined =>
          encodings.find((encoding) =>
            isDeepStrictEqual(encoding.map(keyOf), rest.slice(at, at + encoding.length).map(keyOf)),
          )
        const at = rest.findIndex((_, each) => chosenAt(each) !== undefined)
        if (at < 0) continue
        record.commands = chosenAt(at) ?? []
        from += at + record.commands.length
        this.#undecided.delete(record)
      }
    }
  }

  /** Records and checks a proposal that was applied on its node. */
  proposed(record: CallRecord, placed: readonly PositionedResult[], nowMs: number): void {
    if (!this.#settle(record, 'ok', nowMs)) return
    record.output = placed.map(({ result }) => result)
    record.term = placed[0]?.term ?? 0
    placed.forEach(({ index, term, result }, at) => {
      record.indexes.push(index)
      const first = placed[0]?.index ?? 0
      if (index !== first + at || term !== record.term) {
        this.#fail('call-order', record, 'its commands are not in a row in one term')
      }
      if (index <= record.floor) {
        this.#fail('call-real-time', record, `it stands at ${index}, but ${record.floor} was known before it began`)
      }
      const applied = this.#invariants.resultAt(index)
      if (applied === undefined) this.#fail('call-place', record, `it resolved, but ${index} was applied nowhere`)
      // A session's result may lose an `undefined` field, so it isn't compared. Encoding it warns of a conversion, which
      // would otherwise show only in a retry.
      else if (record.isOnce === true) encodeResult(this.#resultCodec, applied.result)
      else if (!isDeepStrictEqual(applied.result, result)) {
        this.#fail('call-result', record, `its result at ${index} is not what the state machines returned there`)
      }
      this.#knownIndex = Math.max(this.#knownIndex, index)
    })
  }

  /** Records the outcome of a transaction, which `CallLog` checks. One that threw had no effect, and counts as rejected. */
  called(record: CallRecord, answer: { index: LogIndex; value: unknown; hasReturned: boolean }, nowMs: number): void {
    const { index, value, hasReturned } = answer
    if (!this.#settle(record, hasReturned ? 'ok' : 'rejected', nowMs)) return
    if (hasReturned) record.output = [value]
    else if (isRaftError(value)) record.errorCode = value.code
    record.indexes.push(index)
    this.#knownIndex = Math.max(this.#knownIndex, index)
  }

  /** Records and checks a read that returned the state at `index`. */
  read(record: CallRecord, answer: { index: LogIndex; value: unknown; isLinearizable: boolean }, nowMs: number): void {
    if (!this.#settle(record, 'ok', nowMs)) return
    const { index, value, isLinearizable } = answer
    record.output = value
    record.indexes.push(index)
    record.isLocal = !isLinearizable
    if (!isLinearizable) return
    if (index < record.floor) {
      this.#fail('stale-read', record, `it is stale: it read ${index}, but ${record.floor} was known before it began`)
    }
    this.#knownIndex = Math.max(this.#knownIndex, index)
  }

  /** Records a proposal that the state machine's `beforePropose` refused, which may throw any error. */
  refused(record: CallRecord, error: unknown, nowMs: number): void {
    if (this.#settle(record, 'rejected', nowMs)) record.errorCode = isRaftError(error) ? error.code : null
  }

  failed(record: CallRecord, error: unknown, nowMs: number): void {
    if (!isRaftError(error)) {
      this.#settle(record, 'unknown', nowMs)
      return this.#fail('call-error', record, `it rejected with something that is no RaftError: ${String(error)}`)
    }
    if (!this.#settle(record, error.outcome, nowMs)) return
    record.errorCode = error.code
    if (error.code === 'RAFT_DIVERGED') this.#invariants.fail('same-states', error.message)
    if (UNEXPECTED_CODES.includes(error.code)) {
      this.#fail('call-error', record, `it rejected with ${error.code}: ${error.message}`)
    }
    if (error.retryable && error.outcome === 'unknown') {
      this.#fail('call-error', record, 'its outcome is unknown, yet it may be retried')
    }
  }

  /** Marks the open calls of a dead process as unknown, because no client will ever learn their outcome. */
  abandon(node: NodeId, incarnation: number, nowMs: number): void {
    for (const record of this.openOf(node, incarnation)) this.#settle(record, 'unknown', nowMs)
  }

  openOf(node: NodeId, incarnation: number): readonly CallRecord[] {
    return this.#records.filter((record) => {
      return record.outcome === 'open' && record.node === node && record.incarnation === incarnation
    })
  }

  /**
   * Compares every call with the committed log at the end of the run.
   * @param isBatch - whether an entry's data is a batch of transactions, which a leader proposes by itself
   */
  checkOutcomes(isBatch: (data: Uint8Array) => boolean = () => false): void {
    for (const record of this.#records) {
      if (record.outcome === 'open') this.#fail('call-settles', record, 'it never settled')
    }
    this.#checkPositions()
    this.#checkCounts(isBatch)
    this.#checkCallOrder()
  }

  #checkPositions(): void {
    const { committed } = this.#invariants
    const owners = new Map<LogIndex, number>()
    for (const record of this.#records) {
      if (record.isRead || record.isOnce === true || record.outcome !== 'ok') continue
      record.indexes.forEach((index, at) => {
        const entry = committed.at(index)?.entry
        const command = record.commands[at]
        if (entry?.term !== record.term || command === undefined || keyOf(command) !== keyOf(entry.data)) {
          this.#fail(
            'call-place',
            record,
            `it resolved at ${index} of term ${record.term}, where the log holds something else`, // H35
          )
        }
        if (owners.has(index)) {
          this.#fail('call-place', record, `it resolved at ${index}, and so did call ${owners.get(index)}`)
        }
        owners.set(index, record.number)
      })
    }
  }

  /**
   * Checks that each command appears in the log as often as its outcome allows: never if it was rejected or not sent,
   * and never twice (H36, H37).
   */
  #checkCounts(isBatch: (data: Uint8Array) => boolean): void {
    const counts = countCommands(this.#invariants.committed, isBatch)
    const bounds = new Map<string, { least: number; most: number }>()
    for (const { commands, outcome, isOnce } of this.#records) {
      if (isOnce === true) continue
      for (const command of commands) {
        const key = keyOf(command)
        const bound = bounds.getOrInsert(key, { least: 0, most: 0 })
        bound.least += outcome === 'ok' ? 1 : 0
        bound.most += outcome === 'rejected' ? 0 : 1
      }
    }
    for (const [key, count] of counts) {
      const { least, most } = bounds.get(key) ?? { least: 0, most: 0 }
      if (count >= least && count <= most) continue
      const record = this.#records.find(({ commands }) => commands.some((command) => keyOf(command) === key))
      const problem = `a command is ${count} times in the committed log, where its calls allow ${least} to ${most}`
      if (record === undefined) this.#invariants.fail('call-count', `${problem}: nobody proposed it`)
      else this.#fail('call-count', record, `${problem} (it ended ${record.outcome})`)
    }
  }

  /** Checks that calls on one node take effect in call order, unless a call in between fails. */
  #checkCallOrder(): void {
    const last = new Map<string, LogIndex>()
    for (const record of this.#records) {
      if (record.isRead || record.isOnce === true) continue
      const process = `${record.node}#${record.incarnation}`
      if (record.outcome !== 'ok') {
        last.delete(process)
        continue
      }
      const previous = last.get(process) ?? 0
      const first = record.indexes[0] ?? 0
      if (first <= previous) {
        this.#fail('call-order', record, `it stands at ${first}, before an earlier call of its node at ${previous}`)
      }
      last.set(process, record.indexes.at(-1) ?? previous)
    }
  }

  #settle(record: CallRecord, outcome: 'ok' | 'rejected' | 'unknown', nowMs: number): boolean {
    if (record.outcome !== 'open') return false
    record.outcome = outcome
    record.returnedMs = nowMs
    return true
  }

  #fail(check: Check, record: CallRecord, problem: string): void {
    const kind = record.isRead ? 'read' : (['transaction', 'propose'][record.commands.length] ?? 'proposeMany')
    this.#invariants.fail(
      check,
      `call ${record.number} (${kind} of client ${record.client} on ${record.node}): ${problem}`,
    )
  }
}

function countCommands(committed: CommittedLog, isBatch: (data: Uint8Array) => boolean): Map<string, number> {
  const counts = new Map<string, number>()
  for (const { entry } of committed.entries) {
    if (entry.type !== 'command' || isBatch(entry.data)) continue
    const key = keyOf(entry.data)
    counts.set(key, (counts.get(key) ?? 0) + 1)
  }
  return counts
}

/** Chunk size that is small enough to spread into the arguments of a function call. */
const CHUNK_BYTES = 8_192

function keyOf(data: Uint8Array): string {
  let key = ''
  for (let from = 0; from < data.length; from += CHUNK_BYTES) {
    key += String.fromCharCode(...data.subarray(from, from + CHUNK_BYTES))
  }
  return key
}
