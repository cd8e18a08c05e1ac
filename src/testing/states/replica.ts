// One instance of the user's state machine, driven from a known log in the way a node would drive it, but without a
// node.
import type { ApplyContext, SnapshotData, SnapshotMeta } from '../../interfaces/state-machine.js'
import type { AnyStateMachine } from '../../interfaces/state-machine-types.js'
import { textOf } from '../../base/errors.js'
import { isBytes, kindOf } from '../../base/values.js'
import { restoreCompletely } from '../../node/application/complete-restore.js'
import { copyResult } from '../../node/application/copy-result.js'
import { ORIGIN, type Subtree } from '../../node/application/machine-tree.js'
import { snapshotChunks } from '../../node/application/snapshot-chunks.js'
import { harnessSignal } from './harness-signal.js'
import { ownStateOf, textOfState } from './own-state.js'

/** A command from the log, with the context in which it is applied. */
export interface LoggedCommand {
  /** Returns a freshly decoded copy of the command on each call. */
  readonly decode: () => unknown
  readonly context: ApplyContext
}

/** Thrown when a check can't be run. The message says which one, and why. */
export class UntestableError extends Error {}

/** Thrown when the state machine violates its contract. The message says how. */
export class ContractViolation extends Error {}

export class Replica {
  readonly stateMachine: AnyStateMachine
  /** The states with `concurrentSnapshots` that its snapshots have included, even behind a wrapper. */
  readonly concurrentStates: Set<object> = new Set()
  /** Why its snapshots have copied too much in one step. */
  readonly longSteps: Set<string> = new Set()
  /** Whether its snapshots have included a state with `migrations`, even behind a wrapper. */
  hasMigrations = false
  readonly #atFirst: ReadonlyMap<string, string | null>
  #last: ApplyContext = { index: 0, term: 0, timestamp: 0, version: 1 }

  constructor(stateMachine: AnyStateMachine) {
    this.stateMachine = stateMachine
    this.#atFirst = textsOf(stateMachine)
  }

  /** Applies a command, and resolves with the copy of its result that a caller would get. */
  async apply({ decode, context }: LoggedCommand): Promise<unknown> {
    return copyResult(await this.applyIn(context, decode()))
  }

  /** Applies a command and returns the state machine's result as is, whether or not it is a promise. */
  applyIn(context: ApplyContext, command: unknown): unknown {
    this.#last = context
    activate(this.stateMachine, context.version)
    return this.stateMachine.apply(command, context)
  }

  async applyAll(log: readonly LoggedCommand[]): Promise<unknown[]> {
    const results: unknown[] = []
    for (const command of log) results.push(await this.apply(command))
    return results
  }

  /**
   * Returns the state machine's fields that `apply` has changed, by name. Only these count as state, unlike bookkeeping
   * set by `restore`, for example. Fields that just hold the last entry's index, timestamp or version are excluded,
   * because the next `apply` supplies those again.
   */
  changed(): ReadonlyMap<string, unknown> {
    const isChanged = ([name, value]: readonly [string, unknown]): boolean =>
      value !== this.#last.index &&
      value !== this.#last.timestamp &&
      !(value === this.#last.version && /version/i.test(name)) &&
      textOfState(value) !== (this.#atFirst.get(name) ?? textOfState(undefined))
    return new Map([...ownStateOf(this.stateMachine)].filter(isChanged))
  }

  /** Records that the state machine has reached the log position of `other`, such as by a restore. */
  moveTo(other: Replica): void {
    this.#last = other.#last
  }

  /** Returns the state machine's own digest, or undefined if it has none. Throws if `digest` does. */
  async digest(): Promise<unknown> {
    try {
      return await this.stateMachine.digest?.({ version: this.#last.version ?? 1 })
    } catch (error) {
      throw new ContractViolation(`\`digest\` threw '${textOf(error)}', so nodes can't compare their states`)
    }
  }

  /** Takes a snapshot and returns its bytes. Throws if `snapshot` fails or yields anything other than bytes. */
  async snapshot(): Promise<Uint8Array> {
    const { index, term, version = 1 } = this.#last
    const signal = harnessSignal({
      onSnapshot: (state) => void this.concurrentStates.add(state),
      onOneStep: (reason) => void this.longSteps.add(reason),
      onMigrations: () => void (this.hasMigrations = true),
    })
    const chunks: Uint8Array[] = []
    try {
      const given = (await this.stateMachine.snapshot({ index, term, version, signal })) as SnapshotData
      for await (const chunk of snapshotChunks(given)) {
        if (!isBytes(chunk)) {
          throw new ContractViolation(`\`snapshot\` must yield Uint8Array, and yielded ${kindOf(chunk)}`)
        }
        chunks.push(new Uint8Array(chunk))
      }
    } catch (error) {
      if (error instanceof ContractViolation) throw error
      throw new UntestableError(`\`restore\` was not tried, because \`snapshot\` threw: ${textOf(error)}`)
    }
    return Buffer.concat(chunks)
  }

  /**
   * Restores the state machine from `bytes`. Returns the reason for a failure, or null. Throws if `restore` fails
   * before it reads anything, which suggests that it isn't implemented yet.
   * @param chunkBytes - chunk size, which varies between stores and transports
   */
  async restore(bytes: Uint8Array, of: Replica, chunkBytes: number): Promise<string | null> {
    this.moveTo(of)
    const { index, term, timestamp, version = 1 } = this.#last
    const meta: SnapshotMeta = {
      lastIncludedIndex: index,
      lastIncludedTerm: term,
      lastIncludedTimestamp: timestamp,
      configuration: { members: [], votersOutgoing: [], ...(version > 1 && { stateVersion: version }) },
      configurationIndex: 0,
    }
    let isRead = false
    const chunks = cut(bytes, chunkBytes, () => {
      isRead = true
    })
    try {
      await restoreCompletely(chunks, (own) => this.stateMachine.restore(own, meta))
      return null
    } catch (error) {
      const reason = textOf(error)
      if (isRead) return reason
      throw new UntestableError(`\`restore\` was not tried, because it threw before it read anything: ${reason}`)
    }
  }
}

/** Migrates a state machine that isn't behind a wrapper, as a node does before it passes on a new version. */
export function activate(stateMachine: Subtree['given'], version = 1): void {
  stateMachine[ORIGIN]?.migrate?.(version)
}

function textsOf(stateMachine: object): ReadonlyMap<string, string | null> {
  return new Map([...ownStateOf(stateMachine)].map(([name, value]) => [name, textOfState(value)]))
}

async function* cut(bytes: Uint8Array, chunkBytes: number, onRead: () => void): AsyncGenerator<Uint8Array> {
  onRead()
  for (let at = 0; at < bytes.length; at += chunkBytes) yield new Uint8Array(bytes.slice(at, at + chunkBytes))
}
