// Real nodes with real log files, on virtual time. SimulatedCluster keeps its faults within what the library tolerates
// and fails at the first violation. This fixture instead lets a test break an assumption and observe the consequences.
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { type RaftError, RaftNode, type RaftNodeOptions, type ReadOptions, type StateMachine } from 'helios-raft'
import { type Cluster, openCluster } from 'helios-raft/cluster'
import { onTestFinished } from 'vitest'
import { tempDirectory } from '../support/temp-directory.js'
import { Machine } from './machine.js'

export const IDS = ['a', 'b', 'c'] as const
/** Long enough for several elections. */
export const SETTLE_MS = 4_000
const DEFAULT_TIMEOUT_MS = 60_000

/** A state machine that appends every command to a list. */
export class List implements StateMachine<string, string> {
  items: string[] = []

  apply(item: string): string {
    this.items.push(item)
    return item
  }

  async *snapshot(): AsyncIterable<Uint8Array> {
    yield Buffer.from(JSON.stringify(this.items))
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = []
    for await (const chunk of chunks) parts.push(chunk)
    this.items = JSON.parse(Buffer.concat(parts).toString()) as string[]
  }
}

/** A `List` with a digest, so that the leader can compare the members' states. */
export class ListWithDigest extends List {
  digest(): string {
    return this.items.join()
  }
}

export interface Member {
  readonly machine: Machine
  readonly node: RaftNode<string, string>
  readonly list: List
  /** The error from the node's `fatal` event, if any. */
  fatal: RaftError | null
}

interface StartOptions extends Partial<Omit<RaftNodeOptions<string, string>, 'stateMachine'>> {
  /** A directory from `copyDisk` or `powerOff`. @defaultValue an empty directory */
  readonly disk?: string
  /** @defaultValue the id */
  readonly address?: string
  readonly list?: () => List
  readonly wallOffsetMs?: number
}

export class WalCluster {
  nowMs = 0
  readonly #root: string
  readonly #defaults: StartOptions
  readonly #machines: Machine[] = []
  readonly #members = new Map<string, Member>()
  readonly #stops: (() => Promise<void>)[] = []
  #groups: readonly (readonly string[])[] | null = null
  #disks = 0

  private constructor(root: string, defaults: StartOptions) {
    this.#root = root
    this.#defaults = defaults
    onTestFinished(() => this.#dispose())
  }

  static async empty(defaults: StartOptions = {}): Promise<WalCluster> {
    return new WalCluster(tempDirectory('helios-assumptions-'), defaults)
  }

  /** Starts voters a, b and c with the default timings, and makes a the leader. */
  static async ofThree(defaults: StartOptions = {}): Promise<WalCluster> {
    const walCluster = await WalCluster.empty(defaults)
    for (const id of IDS) await walCluster.start(id)
    await walCluster.elect('a')
    return walCluster
  }

  /** Returns the most recently started member at the address. */
  at(address: string): Member {
    return this.#members.get(address)!
  }

  /** Warnings and errors logged by the current incarnations of a, b and c. */
  get warnings(): string[] {
    return IDS.flatMap((id) => this.at(id).machine.warnings)
  }

  async start(id: string, given: StartOptions = {}): Promise<Member> {
    const { disk, address = id, list: makeList, wallOffsetMs = 0, ...options } = { ...this.#defaults, ...given }
    const machine = Object.assign(this.#boot(address, disk), { wallOffsetMs })
    const list = makeList?.() ?? new List()
    const bootstrap = IDS.map((each) => ({ id: each, address: each }))
    const node = new RaftNode<string, string>({
      id,
      bootstrap,
      seed: address.charCodeAt(0),
      stateMachine: list,
      ...machine.parts(),
      ...options,
    })
    const member: Member = { machine, node, list, fatal: null }
    node.on('fatal', (error) => (member.fatal = error))
    this.#members.set(address, member)
    this.#stops.push(() => node.stop({ transferMs: 0 }))
    await this.settle(node.start())
    return member
  }

  /** Opens one member of a three-member cluster with `openCluster` and the default timings. */
  async open(id: string): Promise<{ readonly machine: Machine; readonly cluster: Cluster }> {
    const machine = this.#boot(id)
    const { clock, logger, transport, ...storage } = machine.parts()
    const members = Object.fromEntries(IDS.map((each) => [each, each]))
    const node = { clock, logger, seed: id.charCodeAt(0) }
    const cluster = await this.settle(openCluster({ id, members, storage, transport, node }))
    this.#stops.push(() => cluster.close())
    return { machine, cluster }
  }

  async elect(id: string): Promise<void> {
    await this.until(() => this.#leader !== undefined && IDS.every((each) => this.at(each).node.status().ready))
    if (this.#leader?.id !== id) await this.settle(this.#leader!.transferLeadership(id))
    await this.settle(this.at(id).node.read(() => null))
  }

  /** Resolves when the write is acknowledged. */
  async write(address: string, item: string): Promise<void> {
    // Read first to wait out any leader change, which would leave the outcome of the write unknown.
    await this.read(address)
    await this.settle(this.at(address).node.propose(item))
  }

  async read(address: string, options?: ReadOptions): Promise<string[]> {
    const { node, list } = this.at(address)
    return (await this.settle(node.read(() => [...list.items], options))).value
  }

  async copyDisk(address: string): Promise<string> {
    const disk = this.#newDisk()
    await this.at(address).machine.copyDiskTo(disk)
    return disk
  }

  /** Halts the machine immediately, without notifying its peers. Resolves with a copy of its disk. */
  powerOff(address: string): Promise<string> {
    this.at(address).machine.rate = 0
    return this.copyDisk(address)
  }

  /**
   * Deletes a member's history conflict marker, if any, and restarts the member, so that the cluster overwrites its
   * entries.
   */
  async restartOverwriting(id: string): Promise<void> {
    const disk = await this.powerOff(id)
    await rm(join(disk, 'history-conflict'), { force: true })
    await this.start(id, { disk })
  }

  /** Removes a member and adds it back with an empty disk, as an operator would when its data can't be trusted. */
  async replace(id: string, via: string): Promise<void> {
    await this.powerOff(id)
    const { node } = this.at(via)
    await this.settle(node.removeMember(id))
    await this.start(id, { bootstrap: undefined })
    await this.settle(node.addMember({ id, address: id }))
  }

  /** Partitions the network so that only addresses in the same group can reach each other. */
  partition(...groups: readonly (readonly string[])[]): void {
    this.#groups = groups
  }

  heal(): void {
    this.#groups = null
  }

  find(from: Machine, address: string): Machine | undefined {
    const isCut = this.#groups?.some((group) => group.includes(from.address) && group.includes(address)) === false
    return isCut ? undefined : this.#machines.findLast((each) => each.address === address && each.isListening)
  }

  async run(ms: number): Promise<void> {
    const untilMs = this.nowMs + ms
    await this.until(() => this.nowMs >= untilMs, ms)
  }

  async until(condition: () => boolean, withinMs = DEFAULT_TIMEOUT_MS): Promise<void> {
    await nextTurn()
    for (const untilMs = this.nowMs + withinMs; !condition();) {
      if (this.nowMs >= untilMs) throw new Error(`not within ${withinMs} ms: ${String(condition)}`)
      this.nowMs += 1
      for (const machine of this.#machines) await machine.step()
    }
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false
    const note = (): void => void (isSettled = true)
    promise.then(note, note)
    await this.until(() => isSettled)
    return promise
  }

  get #leader(): Member['node'] | undefined {
    return [...this.#members.values()].find(({ node, machine }) => node.isLeader && machine.isListening)?.node
  }

  #newDisk(): string {
    return join(this.#root, `disk-${++this.#disks}`)
  }

  #boot(address: string, directory = this.#newDisk()): Machine {
    const machine = new Machine(this, { address, directory })
    this.#machines.push(machine)
    return machine
  }

  async #dispose(): Promise<void> {
    this.partition()
    for (const machine of this.#machines) machine.rate = 1
    await this.settle(Promise.allSettled(this.#stops.map((stop) => stop())))
  }
}
