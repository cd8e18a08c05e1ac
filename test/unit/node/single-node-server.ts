// A single voter that can restart on the same stores, with a state machine whose snapshots the test controls.
import { preBootstrapped } from '../../support/pre-bootstrapped.js'
import {
  bytesCodec,
  type Codec,
  type Logger,
  MemoryLogStore,
  MemorySnapshotStore,
  RaftNode,
  type RaftNodeOptions,
  type SnapshotContext,
  type SnapshotMeta,
  type StateMachine,
} from 'helios-raft'
import { TestClock, TestNetwork } from '../../support/test-cluster.js'

/** A state machine that holds a list of bytes. Its snapshot has one chunk per byte, as of the first pull. */
export class ByteList implements StateMachine<Uint8Array, number> {
  concurrentSnapshots = true
  values: number[] = []
  readonly restored: SnapshotMeta[] = []
  readonly snapshots: SnapshotContext[] = []
  returnCount = 0
  /** Called before each chunk. */
  onChunk: (at: number) => void | Promise<void> = () => undefined
  /** If set, replaces the default snapshot iterable. */
  onSnapshot: ((own: () => AsyncIterable<Uint8Array>) => ReturnType<ByteList['snapshot']>) | null = null

  readonly apply = (command: Uint8Array): number => this.values.push(command[0] ?? 0)

  snapshot(context: SnapshotContext): AsyncIterable<Uint8Array> | Promise<AsyncIterable<Uint8Array>> {
    this.snapshots.push(context)
    return this.onSnapshot === null ? this.chunks() : this.onSnapshot(() => this.chunks())
  }

  chunks(): AsyncIterable<Uint8Array> {
    let values: readonly number[] | null = null
    let at = 0
    const next = async (): Promise<IteratorResult<Uint8Array>> => {
      // Copy synchronously in the first pull, so that entries applied later are not included (H52).
      values ??= [...this.values]
      await this.onChunk(at)
      const value = values[at++]
      return value === undefined ? { done: true, value: undefined } : { done: false, value: Uint8Array.of(value) }
    }
    const end = async (): Promise<IteratorResult<Uint8Array>> => {
      this.returnCount += 1
      return { done: true, value: undefined }
    }
    return { [Symbol.asyncIterator]: () => ({ next, return: end }) }
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void> {
    const values: number[] = []
    for await (const chunk of chunks) values.push(...chunk)
    this.values = values
    this.restored.push(meta)
  }
}

export interface LogLine {
  readonly level: string
  readonly message: string
  readonly fields: Readonly<Record<string, unknown>>
}

export class SingleNodeServer {
  readonly clock = new TestClock()
  readonly network: TestNetwork = new TestNetwork(this.clock)
  readonly logStore: MemoryLogStore
  readonly snapshotStore: MemorySnapshotStore
  readonly lines: LogLine[] = []
  machine: ByteList = new ByteList()
  node: RaftNode<Uint8Array, number>
  readonly #options: Partial<RaftNodeOptions<Uint8Array, number>>

  constructor(
    options: Partial<RaftNodeOptions<Uint8Array, number>> = {},
    stores: { logStore?: MemoryLogStore; snapshotStore?: MemorySnapshotStore } = {},
  ) {
    this.#options = options
    this.logStore = stores.logStore ?? new MemoryLogStore()
    this.snapshotStore = stores.snapshotStore ?? new MemorySnapshotStore()
    this.node = this.createNode()
  }

  /** Creates a new node on the same stores, as after a restart. */
  createNode(): RaftNode<Uint8Array, number> {
    this.machine = new ByteList()
    const logAt = (level: string) => (fields: object, message: string) =>
      void this.lines.push({ level, message, fields: { ...fields } })
    const logger: Logger = { debug: logAt('debug'), info: logAt('info'), warn: logAt('warn'), error: logAt('error') }
    this.node = new RaftNode<Uint8Array, number>({
      id: 'a',
      bootstrap: [{ id: 'a', address: 'a:1' }],
      ...('bootstrap' in this.#options ? {} : preBootstrapped('a')),
      logStore: this.logStore,
      snapshotStore: this.snapshotStore,
      transport: this.network.transport('a'),
      stateMachine: this.machine,
      codec: bytesCodec as Codec<Uint8Array>,
      clock: this.clock,
      seed: 1,
      logger,
      ...this.#options,
    })
    return this.node
  }

  async start(): Promise<this> {
    await this.node.start()
    await this.clock.run(10)
    return this
  }

  async restart(): Promise<this> {
    await this.node.stop()
    this.createNode()
    return this.start()
  }

  async propose(...values: number[]): Promise<void> {
    const proposed = this.node.proposeMany(values.map((value) => Uint8Array.of(value)))
    await this.clock.run(5)
    await proposed
  }

  /** Advances the clock until the promise settles, for at most 1,000 steps. */
  settled<T>(promise: Promise<T>): Promise<T> {
    return this.clock.settled(promise, { stepMs: 1, withinMs: 999 })
  }

  /** Returns the bytes of the latest snapshot. */
  async snapshotContent(): Promise<number[]> {
    const values: number[] = []
    for await (const chunk of (await this.snapshotStore.latest())?.read() ?? []) values.push(...chunk)
    return values
  }

  logged(message: string): readonly LogLine[] {
    return this.lines.filter((line) => line.message === message)
  }
}
