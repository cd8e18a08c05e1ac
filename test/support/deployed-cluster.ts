// A cluster whose members are restarted with other releases of a program that adds up cents. It has the default
// `onDivergence`, and runs in virtual time unless its stores are on disk.
import * as raft from 'helios-raft'
import { type Cluster, openCluster } from 'helios-raft/cluster'
import { walStorage } from 'helios-raft/wal'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import type { AnyStateMachine } from '../../src/interfaces/state-machine-types.js'
import { systemClock } from '../../src/node/platform/system-clock.js'
import { tempDirectory } from './temp-directory.js'
import { TestClock } from './test-cluster.js'

/** A little more than the interval between two comparisons. */
export const INTERVAL_MS = 11_000
const STEPPING = { stepMs: 25, withinMs: 120_000 }
const WRITE_PAUSE_MS = 100

export type Ending = 'stop' | 'crash'
type Node = raft.RaftNode<any, any>

/** One process of a release. It has either a `stateMachine`, or the `states` of `openCluster`. */
export interface Program {
  readonly stateMachine?: AnyStateMachine
  /** `main` takes the commands. */
  readonly states?: Record<string, AnyStateMachine>
  readonly options?: Partial<raft.RaftNodeOptions>
  /** @defaultValue proposes the number */
  add?(node: Node, cents: number): Promise<unknown>
  total(): number
}
export type Release = () => Program | Promise<Program>

interface Member {
  readonly node: Node
  readonly program: Program
  readonly layer?: Cluster
  add(cents: number): Promise<unknown>
  close(): Promise<void>
}

interface Settings {
  readonly ids?: readonly string[]
  /** Whether the log and the states are in real files, which needs real time. */
  readonly isOnDisk?: boolean
}

export class DeployedCluster {
  readonly ids: readonly string[]
  readonly clock = new TestClock()
  readonly storages = new Map<string, raft.RaftStorage>()
  /** The members that have stopped with an error, in order. */
  readonly failures: { readonly id: string; readonly error: raft.RaftError }[] = []
  /** Each log line which says that states differ. */
  readonly alarms: unknown[] = []
  acknowledged = 0
  #unknown = 0
  #writer: Promise<void> | null = null
  #isWriting = false
  readonly #directory: string | null
  readonly #network = new raft.MemoryNetwork()
  readonly #members = new Map<string, Member>()

  constructor({ ids = ['a', 'b', 'c'], isOnDisk = false }: Settings = {}) {
    this.ids = ids
    this.#directory = isOnDisk ? tempDirectory() : null
    onTestFinished(async () => {
      await this.#stopWrites()
      await this.stop([...this.#members.keys()], 'crash')
    })
  }

  node(id: string): Node {
    return this.#members.get(id)!.node
  }

  /** Returns what `openCluster` has returned for a program with `states`. */
  layer(id: string): Cluster {
    return this.#members.get(id)!.layer!
  }

  program(id: string): Program {
    return this.#members.get(id)!.program
  }

  /** Starts all members, with `a` as their leader. */
  async begin(release: Release): Promise<this> {
    await this.start(this.ids, release)
    expect(await this.readiness(this.ids)).toEqual(this.ids.map(() => 'ready'))
    const leader = this.ids.find((id) => this.node(id).isLeader)!
    if (leader !== 'a') await this.settled(this.node(leader).transferLeadership('a'))
    return this
  }

  /** Starts members without waiting for them to be ready. */
  async start(ids: readonly string[], release: Release, options: Partial<raft.RaftNodeOptions> = {}): Promise<void> {
    const programs: Program[] = []
    for (const _ of ids) programs.push(await release())
    await this.settled(Promise.all(ids.map((id, at) => this.#open(id, programs[at]!, options))))
  }

  async stop(ids: readonly string[], ending: Ending): Promise<void> {
    const stopOne = async (id: string) => {
      const member = this.#members.get(id)
      this.#members.delete(id)
      if (ending === 'crash') await member?.node.stop({ transferMs: 0 })
      await member?.close()
    }
    await this.settled(Promise.all(ids.map(stopOne)))
  }

  /** Restarts members together, and returns their `readiness`. */
  async restart(ids: readonly string[], release: Release, ending: Ending): Promise<string[]> {
    await this.stop(ids, ending)
    await this.start(ids, release)
    return this.readiness(ids)
  }

  /** Waits for each member, and returns 'ready' or the code of its error. */
  readiness(ids: readonly string[]): Promise<string[]> {
    const wait = async (id: string) => this.node(id).ready({ timeoutMs: 20_000 })
    return this.settled(Promise.all(ids.map((id) => wait(id).then(() => 'ready', codeOf))))
  }

  async add(id: string, cents: number): Promise<void> {
    await this.settled(this.#members.get(id)!.add(cents))
    this.acknowledged += cents
  }

  /** Writes so many entries that no further one causes a comparison under this leader. */
  async passEarlyComparisons(): Promise<void> {
    await this.settled(Promise.all(Array.from({ length: 256 }, () => this.#members.get('a')!.add(0))))
    await this.clock.run(100)
  }

  /** Reads linearizably on each running member, and returns the total or the code of the error. */
  async totals(): Promise<Record<string, number | string>> {
    const read = async ({ node, program }: Member) => (await node.read(() => program.total())).value
    const reads = [...this.#members].map(async ([id, member]) => [id, await read(member).catch(codeOf)])
    return Object.fromEntries(await this.settled(Promise.all(reads)))
  }

  /** Adds one cent after another, through the ready members in turn. */
  startWrites(): void {
    const clock = this.#directory === null ? this.clock : systemClock
    const write = async () => {
      for (let turn = 0; this.#isWriting; turn++) {
        const ready = [...this.#members.values()].filter(({ node }) => node.status().ready)
        await ready[turn % ready.length]?.add(1).then(
          () => (this.acknowledged += 1),
          (error: raft.RaftError) => (this.#unknown += Number(error.outcome !== 'rejected')),
        )
        await new Promise<void>((resolve) => clock.schedule(clock.now() + WRITE_PAUSE_MS, resolve))
      }
    }
    this.#isWriting = true
    this.#writer = write()
  }

  /** Waits until a few more of the writes of `startWrites` are acknowledged. */
  async someWrites(): Promise<void> {
    const goal = this.acknowledged + 3
    const isOver = () => this.acknowledged >= goal || this.alarms.length + this.failures.length > 0
    if (this.#directory === null) await this.clock.runUntil(isOver, STEPPING)
    else await expect.poll(isOver, { timeout: 60_000 }).toBe(true)
  }

  /** Ends the writes, and checks that nothing was reported, and that every member serves each acknowledged cent. */
  async expectIntact(): Promise<void> {
    await this.#stopWrites()
    expect([...this.failures, ...this.alarms]).toEqual([])
    const totals = Object.values(await this.totals())
    expect(totals).toEqual(this.ids.map(() => totals[0]))
    expect(totals[0]).toBeGreaterThanOrEqual(this.acknowledged)
    expect(totals[0]).toBeLessThanOrEqual(this.acknowledged + this.#unknown)
  }

  settled<T>(promise: Promise<T>): Promise<T> {
    return this.#directory === null ? this.clock.settled(promise, STEPPING) : promise
  }

  async #stopWrites(): Promise<void> {
    this.#isWriting = false
    if (this.#writer !== null) await this.settled(this.#writer)
  }

  #storageOf(id: string): raft.RaftStorage {
    if (this.#directory !== null) return walStorage({ directory: join(this.#directory, id) })
    if (!this.storages.has(id)) this.storages.set(id, raft.memoryStorage())
    return this.storages.get(id)!
  }

  async #open(id: string, program: Program, more: Partial<raft.RaftNodeOptions>): Promise<void> {
    const record = (fields: object, message: string) => {
      if (/different states|states differ/.test(message)) this.alarms.push({ ...fields, message })
    }
    const options = {
      ...(this.#directory === null && { clock: this.clock }),
      seed: id.charCodeAt(0),
      logger: { ...raft.consoleLogger('silent'), warn: record, error: record },
      ...program.options,
      ...more,
    }
    const { states, stateMachine } = program
    const storage = this.#storageOf(id)
    const transport = this.#network.transport(id)
    const watch = (node: Node) => node.on('fatal', (error) => void this.failures.push({ id, error }))
    if (states !== undefined) {
      const members = Object.fromEntries(this.ids.map((each) => [each, each]))
      const { bootstrap: _, join: contact, ...node } = options
      const membership = contact === undefined ? { members } : { join: contact }
      const cluster = await openCluster({ id, ...membership, storage, transport, states, signals: false, node })
      const add = (cents: number) => cluster.state('main').propose(cents)
      this.#members.set(id, { node: cluster.node, layer: cluster, program, add, close: () => cluster.close() })
      watch(cluster.node)
      return
    }
    const bootstrap = this.ids.map((each) => ({ id: each, address: each }))
    const node: Node = new raft.RaftNode({
      id,
      bootstrap,
      stateMachine: stateMachine!,
      transport,
      ...storage,
      ...options,
    })
    const add = (cents: number) => program.add?.(node, cents) ?? node.propose(cents)
    this.#members.set(id, { node, program, add, close: () => node.stop() })
    watch(node)
    await node.start()
  }
}

/** For a node that has failed, it returns the code of that failure. */
function codeOf({ code, cause }: raft.RaftError): string {
  return code === 'RAFT_STOPPED' && raft.isRaftError(cause) ? cause.code : code
}
