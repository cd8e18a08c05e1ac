// Test nodes on a simulated clock, with counters stored on fake disks. A test can delay or fail a commit, and crash a
// node.
import { combine, memoryStorage, RaftNode } from 'helios-raft'
import type { RaftError, RaftNodeOptions, RaftStorage, StateCommit, StateDisk, StateOpenContext } from 'helios-raft'
import { onTestFinished } from 'vitest'
import { memberOptions, TestClock, TestNetwork } from '../../../support/test-cluster.js'

/** A fake disk, holding the data that survives a crash. */
export class Medium {
  total = 0
  receipts = new Map<number, Uint8Array>()

  copy(): Medium {
    return Object.assign(new Medium(), { total: this.total, receipts: new Map(this.receipts) })
  }
}

type Command = number | Uint8Array

/**
 * A state machine that sums numbers; a byte array counts as 1. Its snapshot is the total as text, padded to
 * `snapshotBytes`.
 */
export class Counter {
  readonly concurrentSnapshots = true
  total = 0
  snapshotBytes = 1_000
  /** The names of all calls to this state except `apply`, in order. */
  readonly calls: string[] = []
  readonly applied: number[] = []
  onApply: () => void | Promise<void> = () => undefined
  onSnapshot: () => void | Promise<void> = () => undefined

  readonly apply = (command: Command, { index }: { index: number }): number | Promise<number> => {
    this.applied.push(index)
    this.total += typeof command === 'number' ? command : 1
    const hook = this.onApply()
    return hook instanceof Promise ? hook.then(() => this.total) : this.total
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    this.calls.push('snapshot')
    yield new TextEncoder().encode(String(this.total).padEnd(this.snapshotBytes))
    await this.onSnapshot()
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.calls.push('restore')
    let text = ''
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk)
    this.total = Number(text)
  }
}

export class DiskCounter extends Counter {
  readonly commits: StateCommit[] = []
  context: StateOpenContext | null = null
  /** Hook that runs before a commit is written to the fake disk. */
  onCommit: () => void | Promise<void> = () => undefined
  /** Once set, commits are no longer written to the fake disk. */
  hasCrashed = false
  readonly disk: StateDisk

  constructor(medium: Medium) {
    super()
    this.disk = {
      open: (context) => {
        this.calls.push('open')
        this.context = context
        this.total = medium.total
        return [...medium.receipts.values()].reverse()
      },
      commit: async (commit) => {
        const { total } = this
        this.calls.push('commit')
        this.commits.push(commit)
        await this.onCommit()
        if (this.hasCrashed) return
        medium.total = total
        for (const index of medium.receipts.keys()) if (index <= commit.keepAfter) medium.receipts.delete(index)
        medium.receipts.set(commit.index, commit.receipt)
      },
      close: () => void this.calls.push('close'),
    }
  }
}

/** Blocks a hook until `release` is called, or the test ends. */
export function gate(): { readonly wait: () => Promise<void>; readonly release: () => void } {
  let release = (): void => undefined
  const opened = new Promise<void>((resolve) => {
    release = resolve
  })
  onTestFinished(release)
  return { wait: () => opened, release }
}

type Options = Partial<RaftNodeOptions<any, any>>

/**
 * A started node and its three combined counters: two on disk and one in memory. The node uses them unless the options
 * give another state machine.
 */
export interface Run {
  readonly node: RaftNode<any, any>
  readonly x: DiskCounter
  readonly y: DiskCounter
  readonly memory: Counter
  readonly fatal: RaftError[]
}

export class DiskCluster {
  readonly clock = new TestClock()
  readonly network = new TestNetwork(this.clock)
  readonly lines: string[] = []
  readonly #ids: readonly string[]
  readonly #options: Options
  readonly #disks = new Map<string, { storage: RaftStorage; x: Medium; y: Medium }>()

  constructor(ids: readonly string[] = ['a'], options: Options = {}) {
    this.#ids = ids
    this.#options = options
  }

  disk(id = 'a'): { storage: RaftStorage; x: Medium; y: Medium } {
    if (!this.#disks.has(id)) this.#disks.set(id, { storage: memoryStorage(), x: new Medium(), y: new Medium() })
    return this.#disks.get(id)!
  }

  make(id = 'a', options: Options = {}): Run {
    const disk = this.disk(id)
    const parts = { x: new DiskCounter(disk.x), y: new DiskCounter(disk.y), memory: new Counter() }
    const log = (_fields: object, text: string): void => void this.lines.push(text)
    const node = new RaftNode<any, any>({
      ...memberOptions(id, this.#ids, this.clock),
      codec: undefined,
      ...disk.storage,
      transport: this.network.transport(id),
      stateMachine: combine(parts),
      logger: { debug() {}, info() {}, warn: log, error: log },
      ...this.#options,
      ...options,
    })
    const fatal: RaftError[] = []
    node.on('fatal', (error) => fatal.push(error))
    return { node, fatal, ...parts }
  }

  async start(id = 'a', options: Options = {}): Promise<Run> {
    const run = this.make(id, options)
    await run.node.start()
    return run
  }

  settled<T>(promise: Promise<T>): Promise<T> {
    return this.clock.settled(promise, { stepMs: 1, withinMs: 20_000, flushFirst: true })
  }

  until(condition: () => boolean): Promise<void> {
    return this.clock.runUntil(condition, { stepMs: 10, withinMs: 20_000 })
  }

  add({ node }: Run, part: string, command: Command): Promise<{ index: number; result: number }> {
    return this.settled(node.propose({ part, command }))
  }

  /** Proposes a command for the counter named `part`, and waits until that counter has committed it to disk. */
  async addDurably(run: Run, part: 'x' | 'y', command: Command): Promise<number> {
    const { index } = await this.add(run, part, command)
    await this.until(() => committedIndex(run, part) >= index)
    return index
  }

  stop({ node }: Run): Promise<void> {
    return this.settled(node.stop({ transferMs: 0 }))
  }

  /** Simulates a crash: stops the node, and drops what its states haven't committed. */
  crash(run: Run): Promise<void> {
    run.x.hasCrashed = true
    run.y.hasCrashed = true
    return this.stop(run)
  }

  totals(run: Run): Promise<number[]> {
    const read = run.node.read(() => [run.x.total, run.y.total, run.memory.total])
    return this.settled(read).then(({ value }) => value)
  }
}

export function committedIndex({ node }: Run, part: string): number {
  return node.status().statesOnDisk?.find(({ name }) => name === part)?.committedIndex ?? -1
}
