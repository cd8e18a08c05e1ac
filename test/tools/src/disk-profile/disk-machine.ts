// The state machine for runs that keep application state on disk. The workload uses it as a `ChainMachine`. It
// delegates either to one hash chain on disk, or to a `combine` of three chains: one on disk, one in memory, and one on
// disk inside a nested `combine`.
import type { StateDisk } from '../../../../dist/interfaces/state-disk.js'
import type {
  ApplyContext,
  SnapshotContext,
  SnapshotMeta,
  StateMachine,
} from '../../../../dist/interfaces/state-machine.js'
import { combine } from '../../../../dist/state-machines/combine.js'
import { ChainMachine, type ChainState } from '../swarm/chain-machine.js'
import { joinStates } from './chain-model.js'
import { ChainPart, MEMORY_PART, type PartContext } from './chain-part.js'
import type { DiskSettings } from './disk-settings.js'

type Chunks = AsyncIterable<Uint8Array>
type Machine = StateMachine<Uint8Array, ChainState>

/** Returns the names that the library gives to the sub-state machines. */
export function partNames({ isCombined }: DiskSettings): readonly string[] {
  return isCombined ? ['first', MEMORY_PART, 'nested/second'] : ['main']
}

export class DiskMachine extends ChainMachine {
  readonly disk?: StateDisk
  declare readonly digest?: () => string
  readonly #parts: readonly ChainPart[]
  readonly #inner: Machine

  constructor(context: PartContext, version: number) {
    super(null, undefined, { version })
    const { settings, host } = context
    const hasDisk = !settings.upgrades || host.incarnation > 1
    this.#parts = partNames(settings).map((name) => new ChainPart(name, context, hasDisk && name !== MEMORY_PART))
    const inner = settings.isCombined ? combined(this.#parts, settings) : (this.#parts[0] as ChainPart)
    this.#inner = inner
    this.concurrentSnapshots = inner.concurrentSnapshots === true
    if (inner.disk !== undefined) this.disk = inner.disk
    if (inner.digest !== undefined) this.digest = () => inner.digest?.({ version }) as string
  }

  override get state(): ChainState {
    for (const part of this.#parts) part.onQuery()
    return joinStates(this.#parts.map(({ chain }) => chain.state))
  }

  override readonly apply = (command: Uint8Array, context: ApplyContext): ChainState | Promise<ChainState> =>
    this.#inner.apply(command, context)

  override hang(): () => void {
    const releases = this.#parts.map(({ chain }) => chain.hang())
    return () => releases.forEach((release) => release())
  }

  override async slowRead(): Promise<ChainState> {
    return joinStates(await Promise.all(this.#parts.map(({ chain }) => chain.slowRead())))
  }

  override snapshot(context?: SnapshotContext): Chunks | Promise<Chunks> {
    return this.#inner.snapshot(context as SnapshotContext)
  }

  override async restore(chunks: Chunks, meta?: SnapshotMeta): Promise<void> {
    await this.#inner.restore(chunks, meta as SnapshotMeta)
  }
}

/**
 * Combines the sub-state machines, and routes each command to one of them by the number in the command. So the log
 * needs no routing information, and holds the same bytes as in other runs.
 */
function combined(parts: readonly ChainPart[], { firstOfSecondPart }: DiskSettings): Machine {
  const [first, memory, second] = parts as readonly [ChainPart, ChainPart, ChainPart]
  const all = combine({ first, memory, nested: combine({ second }) })
  const apply: Machine['apply'] = (command, context) => {
    const number = new DataView(command.buffer, command.byteOffset).getUint16(2)
    const { version = 1 } = context
    // Stands in for `beforePropose`, which adds the versions to a command.
    const raise = (name: string) => (version > 1 ? { versions: { [name]: version } } : {})
    const addressed =
      number % 3 === 2 && number >= firstOfSecondPart
        ? ({ part: 'nested', command: { part: 'second', command, ...raise('second') } } as const)
        : ({ part: number % 3 === 1 ? 'memory' : 'first', command, ...raise('first') } as const)
    return all.apply(addressed, context)
  }
  return {
    apply,
    concurrentSnapshots: all.concurrentSnapshots,
    snapshot: (context) => all.snapshot(context),
    restore: (chunks, meta) => all.restore(chunks, meta),
    ...(all.digest && { digest: all.digest }),
    ...(all.disk && { disk: all.disk }),
  }
}
