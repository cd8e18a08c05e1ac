// Turns the generated commands of testStateMachine into log entries, as the node that proposes them does: through
// `beforePropose`, `addsData` and the codec. A call of a transaction becomes a batch first. It warns if too few of them reach the log.
import { msgpackCodec } from '../../codec/msgpack.js'
import { isRaftError, RaftError, textOf } from '../../base/errors.js'
import type { Codec } from '../../interfaces/codec.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import { SAMPLE_BATCH } from '../../transactions/state/batch-format.js'
import { encoderOf } from '../../node/proposals/encoder.js'
import { NODE_RULES } from '../../node/rules/node-rules.js'
import { isPlainObject } from '../../base/values.js'
import { print } from '../states/difference.js'
import { nameOfPart } from '../states/parts.js'
import { transactionsOf } from '../states/transactions.js'
import { warnOnce } from '../states/warn-once.js'
import { addressed, batchOf, Call } from './state-machine-calls.js'
import type { Machine } from './state-machine-instances.js'
import { BeforeProposeMistake, prepareCommand } from '../../node/application/before-propose.js'
import { callAddsData, checkAddsData } from '../../node/application/reserved-names.js'

/** A warning is emitted if `beforePropose` accepts less than this share of the commands. */
const MIN_ACCEPTED_RATIO = 0.1

/** The number of commands below which the share of accepted ones means nothing. */
const MIN_PROPOSED_COUNT = 20

/** What became of a proposed command. */
export interface Proposal {
  /** Returns a freshly decoded copy of what went into the log. Null if the command was refused. */
  readonly decode: (() => unknown) | null
  /** Returns a copy of an accepted command as it was before it was encoded. */
  readonly original?: () => unknown
}

interface ProposeOptions {
  /** The context of the entry that the command would get. */
  readonly context: ApplyContext
  /** False before an upgrade, when new commands are rightly refused. */
  readonly isCounted: boolean
}

interface Tally {
  proposedCount: number
  acceptedCount: number
  firstRefusal: string | null
  hasWarned: boolean
}

/** Proposes the commands of all cases of one suite. */
export class Proposer {
  readonly #codec: Codec<unknown> | null
  readonly #encode: (prepared: unknown) => Uint8Array
  /** The outcomes by part; '' if the state machine isn't combined. */
  readonly #tallies = new Map<string, Tally>()
  #codecWarning: string | null = null

  /** @param codec - null for the node's default */
  constructor(codec: Codec<unknown> | null) {
    this.#codec = codec
    const encode = encoderOf(codec ?? msgpackCodec, NODE_RULES, (command) => command)
    // The version is unused, because `beforePropose` has already run.
    this.#encode = (prepared) => encode([prepared], 1)[0] as Uint8Array
  }

  /**
   * Proposes a command on one replica.
   * @throws if `addsData` does, if `beforePropose` returns no command, or if the accepted command can't be encoded
   */
  propose(machine: Machine, generated: unknown, { context, isCounted }: ProposeOptions): Proposal {
    if (generated instanceof Call) return this.#proposeCall(machine, generated, context)
    const { version = 1 } = context
    const command = copyOf(generated)
    const tally = isCounted ? this.#tallyOf(machine, command) : newTally()
    tally.proposedCount += 1
    let prepared: unknown
    try {
      prepared = prepareCommand(machine, command, { version })
    } catch (error) {
      if (error instanceof BeforeProposeMistake) throw error
      tally.firstRefusal ??= `${print(generated)} with ${print(textOf(error))}`
      return { decode: null }
    }
    tally.acceptedCount += 1
    const decode = this.#decoderOf(prepared, generated)
    checkAddsData(machine, 'the state machine', (message) => warnOnce([message]))
    try {
      callAddsData(machine, command)
    } catch (error) {
      const text = `addsData threw '${textOf(error)}' for ${print(generated)}`
      throw new Error(`${text}: it must return a boolean for each command that is accepted`, { cause: error })
    }
    return { decode, original: () => copyOf(prepared) }
  }

  /** Returns what the user should know about the commands so far. It repeats no finding in other words. */
  takeWarnings(): readonly string[] {
    const warnings = this.#codecWarning === null ? [] : [this.#codecWarning]
    for (const [path, tally] of this.#tallies) {
      const { proposedCount, acceptedCount, firstRefusal, hasWarned } = tally
      if (hasWarned || proposedCount < MIN_PROPOSED_COUNT || acceptedCount >= MIN_ACCEPTED_RATIO * proposedCount) {
        continue
      }
      tally.hasWarned = true
      warnings.push(
        `testStateMachine hardly tested ${nameOfPart(path)}, which refused ${proposedCount - acceptedCount} of ` +
          `${proposedCount} commands, such as ${firstRefusal}: generate commands that \`beforePropose\` or \`validate\` accepts`,
      )
    }
    return warnings
  }

  #proposeCall(machine: Machine, call: Call, context: ApplyContext): Proposal {
    const { version = 1 } = context
    const found = transactionsOf(machine).get(call.transaction)
    // The previous release may lack the transaction.
    if (found === undefined) return { decode: null }
    try {
      prepareCommand(machine, addressed(SAMPLE_BATCH, found.layer), { version })
    } catch (error) {
      if (isRaftError(error, 'RAFT_VERSION')) return { decode: null }
      throw error
    }
    const batch = batchOf(machine, call, found, context)
    if (batch === null) return { decode: null }
    const prepared = prepareCommand(machine, addressed(batch, found.layer), { version })
    const decode = this.#decoderOf(prepared, call)
    return { decode, original: decode }
  }

  #tallyOf(machine: Machine, command: unknown): Tally {
    const { part } = (command ?? {}) as { readonly part?: unknown }
    const path = 'through' in machine && typeof part === 'string' ? part : ''
    return this.#tallies.getOrInsertComputed(path, newTally)
  }

  #decoderOf(prepared: unknown, generated: unknown): () => unknown {
    try {
      const bytes = this.#encode(prepared)
      return () => (this.#codec ?? msgpackCodec).decode(bytes.slice()) as unknown
    } catch (error) {
      if (prepared === undefined && generated !== undefined) {
        throw new Error(`beforePropose returned undefined for ${print(generated)}: return the command`, {
          cause: error,
        })
      }
      const problem = `the command ${print(prepared)} can't go into the log (${textOf(error)})`
      if (this.#codec !== null) throw new RaftError('RAFT_INVALID_OPTION', problem, { cause: error })
      const text = `${problem}: give the \`codec\` of the commands, or a node refuses it`
      // The user's nodes may have a codec that the test wasn't given, so continue if the command can be copied.
      const copy = cloned(prepared, text)
      this.#codecWarning ??= `${text}. testStateMachine copied it with structuredClone`
      return () => structuredClone(copy)
    }
  }
}

function newTally(): Tally {
  return { proposedCount: 0, acceptedCount: 0, firstRefusal: null, hasWarned: false }
}

/** Copies the arrays and plain objects in a command, because `beforePropose` may change them and fast-check reuses them. */
function copyOf(value: unknown, copies: Map<object, object> = new Map()): unknown {
  if (typeof value !== 'object' || value === null || !(Array.isArray(value) || isPlainObject(value))) return value
  const known = copies.get(value)
  if (known !== undefined) return known
  const copy = Array.isArray(value) ? value.slice() : { ...value }
  copies.set(value, copy)
  for (const [key, field] of Object.entries(copy)) Reflect.set(copy, key, copyOf(field, copies))
  return copy
}

function cloned(value: unknown, problem: string): unknown {
  try {
    return structuredClone(value)
  } catch (error) {
    throw new RaftError('RAFT_INVALID_OPTION', problem, { cause: error })
  }
}
