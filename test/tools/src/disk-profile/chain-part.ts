// One sub-state machine (part) for runs that keep application state on disk: a hash chain, stored in memory or on the
// simulated disk. It checks every call against the model and the contract of `StateDisk`. `CheckedStateMachine` can't
// do that, because after a restart a state on disk skips the commands that it already holds.
import type { LogIndex } from '../../../../dist/core/types.js'
import type { StateCommit, StateDisk, StateOpenContext } from '../../../../dist/interfaces/state-disk.js'
import type {
  ApplyContext,
  SnapshotContext,
  SnapshotMeta,
  StateMachine,
} from '../../../../dist/interfaces/state-machine.js'
import { ENTRY_COST_BYTES } from '../../../../dist/node/options/snapshot-policy.js'
import { isThenable } from '../../../../dist/base/promises.js'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { MachineHost } from '../../../../dist/testing/world/machine-host.js'
import type { ProcessGate } from '../../../../dist/testing/world/process-gate.js'
import { ChainMachine, type ChainState, chunksOf } from '../swarm/chain-machine.js'
import type { ChainModel } from './chain-model.js'
import type { DiskSettings } from './disk-settings.js'
import { indexOf } from './stored-states.js'
import type { VirtualStates } from './virtual-states.js'

type Chunks = AsyncIterable<Uint8Array>

/** The context that all sub-state machines of one running process share. */
export interface PartContext {
  readonly settings: DiskSettings
  readonly model: ChainModel
  readonly invariants: Invariants
  readonly states: VirtualStates
  readonly gate: ProcessGate
  readonly host: MachineHost
  readonly makeChain: () => ChainMachine
}

/** The name of the state machine part that is never kept on disk. */
export const MEMORY_PART = 'memory'

export class ChainPart implements StateMachine<Uint8Array, ChainState> {
  readonly chain: ChainMachine
  readonly version: number
  readonly concurrentSnapshots: boolean
  readonly digest?: () => string
  readonly disk?: StateDisk
  readonly #name: string
  readonly #context: PartContext
  /** The log index up to which the state includes every command. */
  #position: LogIndex = 0
  /** The log index of the state's last commit to disk, or of the restored snapshot if a restore came later. */
  #after: LogIndex = 0
  /**
   * The size in bytes of the commands applied since the last commit to disk began, computed in the same way as in the
   * library.
   */
  #uncommittedBytes = 0
  #phase: 'closed' | 'idle' | 'applying' | 'restoring' | 'restored'
  #isCommitting = false
  #reportCorruption: StateOpenContext['reportCorruption'] | null = null

  constructor(name: string, context: PartContext, isOnDisk: boolean) {
    this.#name = name
    this.#context = context
    this.chain = context.makeChain()
    // Commands never wait for the stream of a state on disk.
    if (isOnDisk) this.chain.concurrentSnapshots = true
    this.concurrentSnapshots = this.chain.concurrentSnapshots
    this.version = this.chain.version
    if (this.chain.digest !== undefined) this.digest = this.chain.digest
    this.#phase = isOnDisk ? 'closed' : 'idle'
    if (!isOnDisk) return
    this.disk = {
      open: (opened) => this.#open(opened),
      commit: (commit) => this.#commit(commit),
      close: () => this.#close(),
    }
  }

  /** Reports the state as corrupt during a query, if such a fault is pending. */
  onQuery(): void {
    const damage = this.#phase === 'closed' ? null : this.#damageIn('query')
    if (damage !== null) this.#reportCorruption?.(damage)
  }

  readonly apply = (command: Uint8Array, context: ApplyContext): ChainState | Promise<ChainState> => {
    this.#checkApply(context)
    const damage = this.#damageIn('apply')
    if (damage !== null) throw damage
    this.#position = context.index
    this.#uncommittedBytes += command.length + ENTRY_COST_BYTES
    this.#phase = 'applying'
    if (this.disk !== undefined) this.#live?.points.dirty.add(this.#name)
    const result = this.chain.apply(command, context)
    return isThenable(result) ? result.then((state) => this.#applied(context, state)) : this.#applied(context, result)
  }

  snapshot({ index, signal }: SnapshotContext): Chunks | Promise<Chunks> {
    const damage = this.#damageIn('snapshot')
    if (damage !== null) throw damage
    if (this.disk !== undefined && (this.#phase !== 'idle' || this.#uncommittedBytes > 0)) {
      this.#fail('state-contract', `was asked for a snapshot of ${index} before it had committed its changes`)
    }
    const capture = (chunks: Chunks): Chunks => {
      if (signal.aborted) return this.#abandoned(chunks, index)
      this.#checkAt(index, 'snapshot-place', 'gave a snapshot of')
      return padded(chunks, this.#name === MEMORY_PART ? 0 : this.#context.settings.paddingBytes)
    }
    const chunks = this.chain.snapshot()
    return isThenable(chunks) ? chunks.then(capture) : capture(chunks)
  }

  /** Applying resumes when a snapshot is abandoned, so these chunks may hold a later state and must never be stored. */
  async *#abandoned(chunks: Chunks, index: LogIndex): AsyncGenerator<Uint8Array> {
    yield* chunks
    this.#fail('snapshot-place', `had its abandoned snapshot of ${index} read to the end`)
  }

  async restore(chunks: Chunks, meta: SnapshotMeta): Promise<void> {
    const { host, settings } = this.#context
    const isOnDisk = this.disk !== undefined
    if (isOnDisk) this.#beginRestore(meta)
    const before = this.#phase
    this.#phase = 'restoring'
    try {
      if (isOnDisk) await host.wait(host.random.between(0, settings.unitMs / 100))
      await this.chain.restore(chunks, meta)
    } finally {
      this.#phase = before
    }
    this.#position = meta.lastIncludedIndex
    this.#after = meta.lastIncludedIndex
    if (!isOnDisk) return
    this.#phase = 'restored'
    const states = this.#live
    if (states?.points.install === 'withinRestore') states.points.install = 'afterRestore'
    states?.reach('restored')
  }

  #beginRestore({ lastIncludedIndex: index }: SnapshotMeta): void {
    if (this.#isCommitting || this.#phase !== 'idle') {
      this.#fail('state-contract', `was restored while ${this.#isCommitting ? 'committing' : this.#phase}`)
    }
    if (index <= this.#after) this.#fail('state-contract', `holds ${this.#after}, and was restored to ${index}`)
    const states = this.#live
    if (states === null) return
    if (states.points.install !== null) states.points.install = 'withinRestore'
    else if (states.stored.size === 0 && this.#context.settings.upgrades) states.count('start.upgraded')
    states.reach('restoreBegun')
  }

  async #open({ reportCorruption }: StateOpenContext): Promise<readonly Uint8Array[]> {
    const { states, gate, host } = this.#context
    if (this.#phase !== 'closed') this.#fail('state-contract', 'was opened twice')
    const stored = await states.disk.later(gate, () => states.stored.get(this.#name))
    await this.chain.restore(chunksOf(stored?.state ?? new ChainMachine().state))
    this.#position = indexOf(stored)
    this.#after = this.#position
    this.#uncommittedBytes = 0
    this.#phase = 'idle'
    this.#reportCorruption = reportCorruption
    if (this.#position > states.disk.snapshots.latestIndex) states.count('start.ahead')
    return host.random.shuffle(stored?.commits ?? []).map(({ receipt }) => receipt.slice())
  }

  async #commit({ index, receipt, keepAfter }: StateCommit): Promise<void> {
    const { states, gate } = this.#context
    const held = states.stored.get(this.#name)
    if (this.#isCommitting || (this.#phase !== 'idle' && this.#phase !== 'restored')) {
      this.#fail('state-contract', `was asked to commit while ${this.#isCommitting ? 'committing' : this.#phase}`)
    }
    if (index <= indexOf(held) || keepAfter >= index) {
      this.#fail('state-contract', `committed ${index} after ${indexOf(held)}, with keepAfter ${keepAfter}`)
    }
    this.#checkAt(index, 'commit-place', 'committed')
    const kept = held?.commits.filter((commit) => commit.index > keepAfter) ?? []
    const commits = [...kept, { after: this.#after, index, receipt: receipt.slice() }]
    this.#position = index
    this.#after = index
    this.#uncommittedBytes = 0
    this.#phase = 'idle'
    const damage = this.#damageIn('commit')
    if (damage !== null) throw damage
    this.#isCommitting = true
    this.#live?.points.dirty.delete(this.#name)
    try {
      await states.commit(gate, this.#name, {
        state: this.chain.state,
        storeId: states.disk.identity?.storeId,
        commits,
      })
    } finally {
      this.#isCommitting = false
    }
  }

  #close(): void {
    if (this.#isCommitting) this.#fail('state-contract', 'was closed during a commit')
    this.#phase = 'closed'
  }

  #checkApply(context: ApplyContext): void {
    const { invariants, settings } = this.#context
    const { index } = context
    const states = this.#live
    if (states === null) return
    invariants.applies(states.id, Math.max(this.#position, index - 1), context)
    this.#checkAt(index - 1, 'applied-in-order', `applied ${index} as if it stood at`)
    if (this.disk === undefined) return
    if (this.#phase !== 'idle') this.#fail('state-contract', `applied ${index} while ${this.#phase}`)
    if (this.#isCommitting) states.count('appliedDuringCommit')
    if (this.#uncommittedBytes >= settings.commitBytes) {
      this.#fail('changes-are-bounded', `applied ${index} on top of ${this.#uncommittedBytes} uncommitted bytes`)
    }
  }

  #applied({ index }: ApplyContext, state: ChainState): ChainState {
    const { invariants, model, states, gate } = this.#context
    if (this.#phase === 'applying') this.#phase = 'idle'
    if (gate.isDead) return state
    invariants.applied(states.id, index, state)
    model.applied(this.#name, index, state)
    return state
  }

  #checkAt(index: LogIndex, check: Check, what: string): void {
    if (this.#position > index) {
      this.#fail(check, `${what} ${index}, but holds ${this.#position}`)
    } else if (!this.#context.model.isAt(this.#name, index, this.chain.state)) {
      this.#fail(check, `${what} ${index}, but has another state than the log gives there`)
    }
  }

  #damageIn(place: Parameters<VirtualStates['damageIn']>[0]): Error | null {
    return this.disk === undefined ? null : (this.#live?.damageIn(place) ?? null)
  }

  /**
   * The states on the simulated disk; null once the process has died. A dead process may run until the current event
   * ends, but must have no effect.
   */
  get #live(): VirtualStates | null {
    return this.#context.gate.isDead ? null : this.#context.states
  }

  #fail(check: Check, problem: string): void {
    this.#live?.fail(check, `the state '${this.#name}' ${problem}`)
  }
}

/** Pads a state's snapshot, so that a full snapshot is much larger than a checkpoint. */
async function* padded(chunks: Chunks, paddingBytes: number): AsyncGenerator<Uint8Array> {
  yield* chunks
  if (paddingBytes > 0) yield new Uint8Array(paddingBytes)
}
