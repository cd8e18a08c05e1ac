// State machine for the simulator's built-in workload: a hash chain over every applied command and its log index. If
// two replicas differ in any command, or in the order or number of commands, their states diverge permanently. An apply
// may be slow, and the state must not be read during it (H130). It overwrites each command buffer it receives (H96).
import type { MachineHost } from '../../../../dist/testing/world/machine-host.js'
import type { ApplyContext, SnapshotMeta, StateMachine } from '../../../../dist/interfaces/state-machine.js'

/** The state, which is also each command's result: the hash and the number of commands it covers. */
export interface ChainState {
  readonly hash: number
  readonly count: number
}

/** Simulated latency of the state machine. Without it, every operation completes immediately. */
export interface ChainLatency {
  readonly host: MachineHost
  /** Fraction of entries that are slow to apply. */
  readonly slowRatio: number
  readonly slowMs: readonly [min: number, max: number]
}

interface ChainOptions {
  readonly version?: number
  readonly hasDigest?: boolean
  readonly concurrentSnapshots?: boolean
}

/** Called with each command before it is applied. */
type OnApply = (command: Uint8Array, context: ApplyContext) => void

/** Applies raw byte commands and returns its whole state as the result. */
export class ChainMachine implements StateMachine<Uint8Array, ChainState> {
  readonly #pace: ChainLatency | null
  readonly #onApply: OnApply | undefined
  readonly version: number
  readonly digest?: () => string
  /** If false, the stream reads the live state, so a command that doesn't wait for it tears the snapshot (H52). */
  concurrentSnapshots: boolean
  #state: ChainState = { hash: 1, count: 0 }
  /** Resolves when `apply` and `snapshot` stop hanging. Null if they aren't hanging. */
  #hung: Promise<void> | null = null

  constructor(
    pace: ChainLatency | null = null,
    onApply?: OnApply,
    { version = 1, hasDigest = false, concurrentSnapshots = true }: ChainOptions = {},
  ) {
    this.#pace = pace
    this.#onApply = onApply
    this.version = version
    this.concurrentSnapshots = concurrentSnapshots
    if (hasDigest) this.digest = () => `${this.#state.hash}/${this.#state.count}`
  }

  get state(): ChainState {
    return this.#state
  }

  readonly apply = (command: Uint8Array, context: ApplyContext): ChainState | Promise<ChainState> => {
    this.#onApply?.(command, context)
    const { hash, count } = this.#state
    const place = stir(stir(hash, context.index), context.timestamp % 0x1_0000_0000)
    // Mix in the version, so that nodes that switch versions at different entries diverge.
    const { version = 1 } = context
    const half = version === 1 ? place : stir(place, version)
    if (this.#hung !== null) return this.#hung.then(() => this.#finish(half, count, command))
    const pace = this.#pace
    if (pace === null || !pace.host.random.chance(pace.slowRatio)) return this.#finish(half, count, command)
    // Expose a half-applied state, so that a read at this point sees a state that matches no log index.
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

  /**
   * A slow query that compares the state before and after a delay, to detect an entry applied during the read (H130).
   */
  async slowRead(): Promise<ChainState> {
    const before = this.#state
    if (this.#pace !== null) await this.#wait(this.#pace)
    return before === this.#state ? before : { hash: this.#state.hash, count: -1 }
  }

  /** Returns the snapshot, after a delay if the machine is slow. No entry may be applied during the delay. */
  snapshot(): AsyncIterable<Uint8Array> | Promise<AsyncIterable<Uint8Array>> {
    if (this.#hung !== null) return this.#hung.then(() => this.#chunks())
    const pace = this.#pace
    if (pace === null || !pace.host.random.chance(pace.slowRatio)) return this.#chunks()
    return this.#wait(pace).then(() => this.#chunks())
  }

  async restore(chunks: AsyncIterable<Uint8Array>, _meta?: SnapshotMeta): Promise<void> {
    const bytes: number[] = []
    for await (const chunk of chunks) bytes.push(...chunk)
    const view = new DataView(Uint8Array.from(bytes).buffer)
    this.#state = { hash: view.getUint32(0), count: view.getUint32(4) }
  }

  #chunks(): AsyncIterable<Uint8Array> {
    return this.concurrentSnapshots ? chunksOf(this.#state) : this.#liveChunks()
  }

  async *#liveChunks(): AsyncGenerator<Uint8Array> {
    yield bytesOf(this.#state.hash)
    const pace = this.#pace
    if (this.#hung !== null) await this.#hung
    else if (pace?.host.random.chance(pace.slowRatio) === true) await this.#wait(pace)
    yield bytesOf(this.#state.count)
  }

  #wait({ host, slowMs }: ChainLatency): Promise<void> {
    return host.wait(host.random.between(...slowMs))
  }

  #finish(half: number, count: number, command: Uint8Array): ChainState {
    let hash = half
    for (const byte of command) hash = stir(hash, byte)
    // The state machine owns the command buffer now. Overwrite it to expose any other code that still uses it.
    command.fill(0xa5)
    this.#state = { hash, count: count + 1 }
    return this.#state
  }
}

/** Yields the state in two chunks, so that entries can be applied between them. */
export async function* chunksOf({ hash, count }: ChainState): AsyncGenerator<Uint8Array> {
  yield bytesOf(hash)
  yield bytesOf(count)
}

function bytesOf(word: number): Uint8Array {
  const bytes = new Uint8Array(4)
  new DataView(bytes.buffer).setUint32(0, word)
  return bytes
}

function stir(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x85ebca6b)
  return (mixed ^ (mixed >>> 13)) >>> 0
}
