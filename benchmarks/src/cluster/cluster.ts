// A cluster under test: manages its processes, tracks the leader and injects faults.
import { mkdirSync, rmSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import type { CallName, Calls, LoadRequest, NodeView, Setup, StateShape, Started, Usage } from './calls.js'
import { THIS_CHECKOUT } from './checkouts.js'
import { Child } from './child.js'
import { type CodecName, MEASURED_CODEC } from './codecs.js'
import { Links } from './links.js'
import type { Load } from '../measure/load.js'
import { busyText, readUsage, usagePerOperation } from '../measure/processes.js'
import { profileSummary, readProfile, type Thread } from '../measure/profile.js'
import { type Credentials, credentialsOf, type Protection } from './protection.js'
import { running } from './running.js'
import type { Store } from './stores.js'

let lastNumber = 0

const POLL_MS = 10
/** Warm-up load, enough for the JIT to optimize the code. On a busy machine it is repeated, up to `mostTimes` runs. */
export const WARM = { callers: 64, operations: 50_000, mostTimes: 4 }

/** `processes`: each node in a process of its own, over TCP. `memory`: all in one process, over a MemoryNetwork. */
export type Placement = 'processes' | 'memory'

export interface ClusterOptions {
  readonly nodes: number
  readonly store: Store
  readonly directory: string
  /** Folder of the built checkout whose library is measured. @defaultValue this one */
  readonly checkout?: string
  /** @defaultValue 'bytesCodec' */
  readonly codec?: CodecName
  /** @defaultValue 'processes' */
  readonly placement?: Placement
  /** @defaultValue a counter */
  readonly state?: StateShape
  /** @defaultValue true */
  readonly takesSnapshots?: boolean
  /** Raises the limits to admit such a command, at most 15 MiB. @defaultValue the library's limits */
  readonly largestCommandBytes?: number
  /** Whether traffic goes through links that can be cut. @defaultValue false */
  readonly hasLinks?: boolean
  /** @defaultValue 'plain' */
  readonly protection?: Protection
  /** Additional environment variables of the nodes' processes. */
  readonly env?: NodeJS.ProcessEnv
  /** Additional Node.js flags of the nodes' processes. */
  readonly nodeFlags?: readonly string[]
  /** Live objects that each process holds besides its nodes, in MiB. @defaultValue 0 */
  readonly liveMebibytes?: number
}

interface NodeHandle {
  readonly id: string
  child: Child
  /** Where the node listens; peers may dial another address. */
  bound: string
  address: string
}

/** The result of a load, and the resources that it used in each node's process. */
interface LoadUsage<L = Load> {
  readonly load: L
  readonly spent: ReadonlyMap<string, Usage>
}

export class Cluster implements AsyncDisposable {
  readonly #options: ClusterOptions
  readonly #directory: string
  readonly #credentials: (id: string) => Credentials
  readonly #handles: readonly NodeHandle[]
  readonly #links: Links | null
  #leader = ''

  private constructor(options: ClusterOptions) {
    lastNumber += 1
    this.#options = options
    this.#directory = resolve(options.directory, `cluster-${process.pid}-${lastNumber}`)
    mkdirSync(this.#directory, { recursive: true })
    const ids = Array.from({ length: options.nodes }, (_, position) => `node-${position + 1}`)
    this.#credentials = credentialsOf(options.protection ?? 'plain', ids, this.#directory)
    const shared = options.placement === 'memory' ? this.#fork(ids) : null
    this.#handles = ids.map((id) => ({ id, child: shared ?? this.#fork([id]), bound: '', address: id }))
    this.#links = options.hasLinks === true ? new Links(ids) : null
  }

  /** Resolves when all nodes know the leader. Creates a directory for the cluster, which is removed on disposal. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = new Cluster(options)
    running.add(cluster)
    try {
      const { liveMebibytes = 0 } = options
      // Before the nodes start, because a long collection could cause an election.
      await Promise.all(cluster.#children.map((child) => child.request('age', { liveMebibytes })))
      await cluster.#listen()
      const started = await Promise.all(cluster.#children.map((child) => cluster.#startNodes(child, true)))
      cluster.#leader = started[0]?.leader ?? ''
      return cluster
    } catch (error) {
      cluster.end()
      throw error
    }
  }

  get leader(): string {
    return this.#leader
  }

  /** Pids of the current processes. */
  get pids(): readonly number[] {
    return this.#children.flatMap(({ pid }) => pid ?? [])
  }

  /** Ids of all nodes except the leader. */
  get followers(): readonly string[] {
    return this.#handles.map(({ id }) => id).filter((id) => id !== this.#leader)
  }

  /** All processes, leader first. */
  get processes(): readonly Child[] {
    return [this.#leader, ...this.followers].map((id) => this.#handleOf(id).child)
  }

  request<C extends CallName>(id: string, call: C, request: Omit<Calls[C][0], 'on'>): Promise<Calls[C][1]> {
    return this.#handleOf(id).child.request(call, { ...request, on: id } as Calls[C][0])
  }

  /** Runs the load in the leader's process, or in that of node `on`. */
  load(request: Omit<LoadRequest, 'on'>, on: string = this.#leader): Promise<Load> {
    return this.request(on, 'load', request)
  }

  /** Runs an unmeasured load to warm up the JIT. */
  async warmUp(seconds: number, request: Partial<Omit<LoadRequest, 'on'>> = {}): Promise<void> {
    let operations = 0
    for (let times = 0; times < WARM.mostTimes && operations < WARM.operations && seconds > 0; times += 1) {
      operations += (await this.load({ callers: WARM.callers, seconds, ...request })).operations
    }
  }

  loadWithUsage(request: Omit<LoadRequest, 'on'>): Promise<LoadUsage> {
    return this.withUsage(() => this.load(request))
  }

  async withUsage<L>(run: () => Promise<L>): Promise<LoadUsage<L>> {
    const before = await this.#usages()
    const load = await run()
    const after = await this.#usages()
    const spent = new Map<string, Usage>()
    for (const [id, usage] of after) spent.set(id, difference(usage, before.get(id) ?? usage))
    return { load, spent }
  }

  /**
   * Takes a CPU profile of the leader during `run`. Resolves with a summary, and writes the full
   * profile to `file`.
   */
  async profile(file: string, run: () => Promise<unknown>, thread: Partial<Thread> = {}): Promise<string> {
    const on = this.#leader
    mkdirSync(dirname(file), { recursive: true })
    await this.request(on, 'profile', { file: null })
    const began = performance.now()
    const before = readUsage(this.pids)
    await run()
    const { cpuUs } = usagePerOperation((performance.now() - began) * 1_000, before, readUsage(this.pids))
    await this.request(on, 'profile', { file: resolve(file) })
    const summary = profileSummary(readProfile(file), thread)
    return cpuUs === null ? summary : `${busyText(this.#handles.length, cpuUs)}; ${summary}`
  }

  status(id: string): Promise<NodeView> {
    return this.request(id, 'status', {})
  }

  /** Kills the node's process immediately, as in a power failure. */
  kill(id: string): Promise<void> {
    return this.#handleOf(id).child.kill()
  }

  pause(id: string): void {
    this.#handleOf(id).child.pause()
  }

  resume(id: string): void {
    this.#handleOf(id).child.resume()
  }

  /** Isolates the node from all peers until `heal` is called. */
  cut(id: string): void {
    this.#links?.cut(id)
  }

  heal(): void {
    this.#links?.heal()
  }

  /**
   * Restarts a killed node at its old address. Resolves when it is ready or, without `untilReady`, when it has started.
   */
  async restart(id: string, { untilReady }: { readonly untilReady: boolean }): Promise<Started> {
    await this.#respawn(id)
    return await this.#startNodes(this.#handleOf(id).child, untilReady)
  }

  /** Restarts the killed leader. Resolves with a summary of a CPU profile of the node's startup. */
  async profileRestart(file: string): Promise<string> {
    await this.#respawn(this.#leader)
    const start = () => this.#startNodes(this.#handleOf(this.#leader).child, false)
    return await this.profile(file, start, { name: "the node's thread", waitsFor: 'its files' })
  }

  /**
   * Resolves when all nodes are ready, have no pending proposals and agree on the leader. Later loads go to that
   * leader.
   */
  async waitUntilHealthy(): Promise<void> {
    for (;;) {
      const views = await Promise.all(this.#handles.map(({ id }) => this.status(id)))
      const [first] = views
      const agrees = (view: NodeView) => view.isReady && view.pendingProposals === 0 && view.leader === first?.leader
      if (first !== undefined && views.every(agrees) && views.some(({ role }) => role === 'leader')) {
        this.#leader = first.leader ?? ''
        return
      }
      await wait(POLL_MS)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const living = this.#children.filter((child) => child.isAlive)
    await Promise.all(living.map((child) => child.request('stop', {}))).finally(() => this.end())
  }

  /** Kills all processes immediately and removes the directory. */
  end(): void {
    running.delete(this)
    for (const child of this.#children) void child.kill()
    this.#links?.close()
    // Retry, because a killed process may still be writing its last file.
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })
  }

  get #children(): readonly Child[] {
    return [...new Set(this.#handles.map(({ child }) => child))]
  }

  /** Forks a new process for a killed node, without starting the node. */
  async #respawn(id: string): Promise<void> {
    const handle = this.#handleOf(id)
    handle.child = this.#fork([id], handle.bound)
    await handle.child.request('listen', {})
  }

  #fork(ids: readonly string[], listen?: string): Child {
    const { store, state = { keys: null, valueBytes: 0 }, takesSnapshots = true } = this.#options
    const credentials = this.#credentials(ids[0] ?? '')
    const { checkout = THIS_CHECKOUT, codec = MEASURED_CODEC, largestCommandBytes } = this.#options
    const directory = this.#directory
    const setup: Setup = {
      ids,
      checkout,
      codec,
      store,
      directory,
      listen,
      credentials,
      state,
      takesSnapshots,
      largestCommandBytes,
    }
    return new Child(setup, undefined, this.#options.nodeFlags, this.#options.env)
  }

  async #listen(): Promise<void> {
    if (this.#options.placement === 'memory') return
    await Promise.all(
      this.#handles.map(async (handle) => {
        handle.bound = await handle.child.request('listen', {})
        handle.address = (await this.#links?.add(handle.id, handle.bound)) ?? handle.bound
      }),
    )
  }

  #startNodes(child: Child, untilReady: boolean): Promise<Started> {
    const bootstrap = this.#handles.map(({ id, address }) => ({ id, address }))
    return child.request('start', { bootstrap, untilReady })
  }

  async #usages(): Promise<ReadonlyMap<string, Usage>> {
    const ask = async ({ id }: NodeHandle) => [id, await this.request(id, 'usage', { afterGc: false })] as const
    return new Map(await Promise.all(this.#handles.map(ask)))
  }

  #handleOf(id: string): NodeHandle {
    const handle = this.#handles.find((each) => each.id === id)
    if (handle === undefined) throw new Error(`there is no node ${id}`)
    return handle
  }
}

function difference(after: Usage, before: Usage): Usage {
  return {
    ...after,
    cpuUs: after.cpuUs - before.cpuUs,
    logWrites: after.logWrites - before.logWrites,
    messages: after.messages - before.messages,
    fullCollections: after.fullCollections - before.fullCollections,
  }
}
