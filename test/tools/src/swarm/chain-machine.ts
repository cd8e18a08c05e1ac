// The state machine of the simulator's own workload: a hash over every command ever applied, with its place in the log.
// If two replicas differ in one command, its order or its count, their states differ from then on. It may take a while
// to apply an entry, and must not be read meanwhile (H130). It overwrites every command that it gets (H96).
import type { MachineHost } from '../../../../dist/testing/world/machine-host.js'
import type { ApplyContext, SnapshotMeta, StateMachine } from '../../../../dist/interfaces/state-machine.js'

/** Result and state: the hash, and how many commands it covers. */
export interface ChainState {
  readonly hash: number
  readonly count: number
}

/** How slow it is. Without it everything is done at once. */
export interface ChainPace {
  readonly host: MachineHost
  /** Fraction of the entries that take time. */
  readonly slowRatio: number
  readonly slowMs: readonly [min: number, max: number]
}

/** Called with each command before it is applied. */
type OnApply = (command: Uint8Array, context: ApplyContext) => void

/** Applies bytes; answers with its whole state. */
export class ChainMachine implements StateMachine<Uint8Array, ChainState> {
  readonly #pace: ChainPace | null
  readonly #onApply: OnApply | undefined
  readonly version: number
  readonly digest?: () => string
  #state: ChainState = { hash: 1, count: 0 }
  /** Settles when apply and snapshot stop hanging; null if they don't hang. */
  #hung: Promise<void> | null = null

  constructor(
    pace: ChainPace | null = null,
    onApply?: OnApply,
    { version = 1, tellsDigest = false }: { version?: number; tellsDigest?: boolean } = {},
  ) {
    this.#pace = pace
    this.#onApply = onApply
    this.version = version
    if (tellsDigest) this.digest = () => `${this.#state.hash}/${this.#state.count}`
  }

  get state(): ChainState {
    return this.#state
  }

  readonly apply = (command: Uint8Array, context: ApplyContext): ChainState | Promise<ChainState> => {
    this.#onApply?.(command, context)
    const { hash, count } = this.#state
    const place = stir(stir(hash, context.index), context.timestamp % 0x1_0000_0000)
    // Other rules give another state, so nodes that change at different entries differ from then on.
    const { version = 1 } = context
    const half = version === 1 ? place : stir(place, version)
    if (this.#hung !== null) return this.#hung.then(() => this.#finish(half, count, command))
    const pace = this.#pace
    if (pace === null || !pace.host.random.chance(pace.slowRatio)) return this.#finish(half, count, command)
    // Half done: a read now would see a state that belongs to no index.
    this.#state = { hash: half, count }
    return this.#wait(pace).then(() => this.#finish(half, count, command))
  }

  /** Makes apply and snapshot hang until the returned function is called. */
  hang(): () => void {
    let release = (): void => undefined
    this.#hung = new Promise((resolve) => {
      release = () => {
        this.#hung = null
        resolve()
      }
    })
    return release
  }

  /** A slow query, which compares the state now and a while later: nothing may be applied meanwhile (H130). */
  async stateForAWhile(): Promise<ChainState> {
    const before = this.#state
    if (this.#pace !== null) await this.#wait(this.#pace)
    return before === this.#state ? before : { hash: this.#state.hash, count: -1 }
  }

  /** A slow machine takes a while before it gives its state. Nothing may be applied meanwhile. */
  snapshot(): AsyncIterable<Uint8Array> | Promise<AsyncIterable<Uint8Array>> {
    if (this.#hung !== null) return this.#hung.then(() => chunksOf(this.#state))
    const pace = this.#pace
    if (pace === null || !pace.host.random.chance(pace.slowRatio)) return chunksOf(this.#state)
    return this.#wait(pace).then(() => chunksOf(this.#state))
  }

  async restore(chunks: AsyncIterable<Uint8Array>, _meta: SnapshotMeta): Promise<void> {
    const bytes: number[] = []
    for await (const chunk of chunks) bytes.push(...chunk)
    const view = new DataView(Uint8Array.from(bytes).buffer)
    this.#state = { hash: view.getUint32(0), count: view.getUint32(4) }
  }

  #wait({ host, slowMs }: ChainPace): Promise<void> {
    return host.wait(host.random.between(...slowMs))
  }

  #finish(half: number, count: number, command: Uint8Array): ChainState {
    let hash = half
    for (const byte of command) hash = stir(hash, byte)
    // The command belongs to the machine now. Any other code that still uses it reads this.
    command.fill(0xa5)
    this.#state = { hash, count: count + 1 }
    return this.#state
  }
}

/** In two chunks, between which entries are applied. */
async function* chunksOf({ hash, count }: ChainState): AsyncGenerator<Uint8Array> {
  for (const word of [hash, count]) {
    const bytes = new Uint8Array(4)
    new DataView(bytes.buffer).setUint32(0, word)
    yield bytes
  }
}

function stir(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x85ebca6b)
  return (mixed ^ (mixed >>> 13)) >>> 0
}
