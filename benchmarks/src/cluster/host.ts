// Hosts the nodes of one process and implements the IPC calls on them. Except with a plain state, commands are raw bytes,
// and the state machine only counts them or keeps the last one per key, so that the benchmark measures only the library.
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import type { Codec, RaftNode, StateMachine } from 'helios-raft'
import type { TcpTransport } from 'helios-raft/tcp'
import type { Calls, HoldRequest, LoadRequest, NodeView, Setup, Started, StartRequest, Usage } from './calls.js'
import { createAccounts, randomDeposit, writerOn } from './accounts.js'
import { Counter } from './counter.js'
import { Hashes } from './hashes.js'
import { KeyedState } from './keyed-state.js'
import { collectGarbage, countFullCollections } from '../measure/garbage.js'
import { IoRecorder } from '../measure/hops.js'
import { closedLoop, type Load } from '../measure/load.js'
import { randomPayloads } from '../measure/payloads.js'
import { Profiler } from '../measure/profiler.js'
import { watchStalls } from '../measure/stalls.js'
import type { Library } from './library.js'
import { createLiveHeap } from './users.js'

type Node = RaftNode<unknown, unknown>
type Handlers = { readonly [C in keyof Calls]: (request: Calls[C][0]) => Promise<Calls[C][1]> }

const DEFAULT_BYTES = 256
/** The most that `TcpTransport` allows. */
const LARGEST_FRAME_BYTES = 16 * 1024 * 1024
const READY_MS = 300_000
/** Batch size and number of concurrent calls used to fill a log quickly. */
const FILL = { entries: 500, calls: 16 }
/** Interval between write attempts while there is no leader, in ms. */
const RETRY_MS = 5
/**
 * Election timeout, in ms, long enough that the leader doesn't step down while its followers are paused and its memory
 * is measured.
 */
const LONG_ELECTION_TIMEOUT_MS = 10_000
/** Time allowed for the proposals to be written and sent, in ms. */
const SETTLE_MS = 500

export class Host {
  readonly #setup: Setup
  readonly #library: Library
  readonly #nodes = new Map<string, Node>()
  readonly #tcp: TcpTransport | null
  readonly #counted = { logWrites: 0, messages: 0, receivingMs: 0 }
  #nextKey = 0
  #loadEnd: AbortController | null = null
  readonly #profiler = new Profiler()
  readonly #moments = new IoRecorder()
  readonly #hashes = new Hashes()
  readonly #fullCollections = countFullCollections()
  readonly #liveHeap: object[] = []
  #longestStallMs = (): number => Number.NaN

  constructor(setup: Setup, library: Library) {
    this.#setup = setup
    this.#library = library
    const { ids, listen = '127.0.0.1:0', credentials, largestCommandBytes } = setup
    const frames = largestCommandBytes === undefined ? {} : { maxFrameBytes: LARGEST_FRAME_BYTES }
    this.#tcp = ids.length === 1 ? new library.TcpTransport({ listen, ...credentials, ...frames }) : null
  }

  readonly calls: Handlers = {
    listen: async () => (this.#tcp === null ? '' : await this.#tcp.listen()),
    start: (request) => this.#start(request),
    status: async ({ on }) => viewOf(this.#node(on)),
    usage: ({ afterGc }) => this.#usage(afterGc),
    age: ({ liveMebibytes }) => this.#age(liveMebibytes),
    load: (request) => this.#load(request),
    endLoad: async () => {
      this.#loadEnd?.abort()
      return null
    },
    hash: ({ count }) => this.#hashes.keepRunning(count),
    watchStalls: async () => {
      this.#longestStallMs = watchStalls()
      return null
    },
    longestStallMs: async () => this.#longestStallMs(),
    fill: ({ on, entries, commandBytes = DEFAULT_BYTES }) =>
      fill(this.#node(on), entries, this.#isPlain ? randomDeposit : randomPayloads(commandBytes)),
    firstCommit: ({ on }) => firstCommit(this.#node(on), this.#isPlain ? randomDeposit : randomBytes),
    snapshot: ({ on }) => this.#snapshot(this.#node(on)),
    hold: ({ on, ...request }) => hold(this.#node(on), request),
    profile: ({ file }) => this.#profiler.take(file),
    beginMoments: async () => this.#moments.begin(),
    endMoments: async () => this.#moments.end(),
    stop: async () => {
      await Promise.all([...this.#nodes.values()].map((node) => node.stop({ transferMs: 0 })))
      return null
    },
  }

  async #start({ bootstrap, untilReady }: StartRequest): Promise<Started> {
    const { MemoryNetwork, RaftNode, storages } = this.#library
    const codec = this.#library[this.#setup.codec] as Codec<unknown>
    const network = new MemoryNetwork()
    const { ids, store, directory, takesSnapshots, largestCommandBytes } = this.#setup
    const limits = largestCommandBytes === undefined ? {} : { commandBytes: largestCommandBytes }
    const never = Number.POSITIVE_INFINITY
    for (const id of ids) {
      const storage = storages[store](join(directory, id))
      const transport = this.#tcp ?? network.transport(id)
      count(storage.logStore, 'write', () => (this.#counted.logWrites += 1))
      count(transport, 'send', () => (this.#counted.messages += 1))
      const stateMachine = this.#createStateMachine()
      let createdAt: number | null = null
      count(storage.snapshotStore, 'create', () => (createdAt = performance.now()))
      count(stateMachine, 'restore', () => {
        if (createdAt !== null) this.#counted.receivingMs = performance.now() - createdAt
      })
      const snapshot = takesSnapshots ? {} : { everyEntries: never, everyBytes: never }
      const node = new RaftNode({
        id,
        stateMachine,
        codec,
        transport,
        bootstrap,
        snapshot,
        limits,
        ...storage,
      })
      this.#nodes.set(id, node)
    }
    const nodes = [...this.#nodes.values()]
    const began = performance.now()
    await Promise.all(nodes.map((node) => node.start()))
    const startMs = performance.now() - began
    if (untilReady) await Promise.all(nodes.map((node) => node.ready({ timeoutMs: READY_MS })))
    const readyMs = untilReady ? performance.now() - began : Number.NaN
    return { leader: nodes[0]?.leader?.id ?? null, startMs, readyMs }
  }

  get #isPlain(): boolean {
    return this.#setup.state.isPlain === true
  }

  #createStateMachine(): StateMachine<unknown, unknown> {
    const { keys, valueBytes } = this.#setup.state
    if (this.#isPlain) return createAccounts(this.#library) as StateMachine<unknown, unknown>
    return (keys === null ? new Counter() : new KeyedState(keys, valueBytes)) as StateMachine<unknown, unknown>
  }

  async #callOf({ on, commandBytes = DEFAULT_BYTES, keys, read, path }: LoadRequest): Promise<() => Promise<unknown>> {
    const node = this.#node(on)
    if (read !== undefined) return () => node.read(() => 1, { consistency: read })
    if (path !== undefined) return await writerOn(node, path)
    const payload = randomPayloads(commandBytes)
    const command = keys === undefined ? payload : () => KeyedState.command(this.#nextKey++ % keys, payload())
    return () => node.propose(command())
  }

  async #load(request: LoadRequest): Promise<Load> {
    const { callers, seconds, watchesStalls } = request
    this.#loadEnd = new AbortController()
    const { signal } = this.#loadEnd
    const call = this.#moments.timed(await this.#callOf(request))
    return await closedLoop({ callers, seconds, call, watchesStalls, signal })
  }

  async #age(liveMebibytes: number): Promise<null> {
    if (liveMebibytes > 0) this.#liveHeap.push(await createLiveHeap(liveMebibytes))
    await collectGarbage()
    return null
  }

  async #usage(afterGc: boolean): Promise<Usage> {
    if (afterGc) await collectGarbage()
    const { user, system } = process.cpuUsage()
    const { heapUsed, external, rss } = process.memoryUsage()
    const memory = { heapBytes: heapUsed + external, residentBytes: rss, fullCollections: this.#fullCollections() }
    return { ...this.#counted, cpuUs: user + system, ...memory }
  }

  async #snapshot(node: Node): Promise<{ sizeBytes: number; seconds: number }> {
    const before = node.status().snapshotIndex
    const began = performance.now()
    const { lastIncludedIndex } = await node.takeSnapshot()
    const seconds = (performance.now() - began) / 1_000
    // With no new entries, `takeSnapshot` returns immediately and the timings would be meaningless.
    if (lastIncludedIndex === before) throw new Error('nothing was written since the last snapshot')
    const { keys, valueBytes } = this.#setup.state
    return { sizeBytes: (keys ?? 0) * valueBytes, seconds }
  }

  #node(id: string): Node {
    const node = this.#nodes.get(id)
    if (node === undefined) throw new Error(`node ${id} is not started here`)
    return node
  }
}

/** Wraps a method so that the callback runs before each call. */
function count<K extends string>(
  target: { [M in K]: (...args: never[]) => unknown },
  method: K,
  onCall: () => void,
): void {
  const original = target[method].bind(target)
  target[method] = (...args) => {
    onCall()
    return original(...args)
  }
}

function viewOf(node: Node): NodeView {
  const { role, leader, commitIndex, lastApplied, snapshotIndex, currentTerm, ...rest } = node.status()
  const { ready: isReady, pendingProposals } = rest
  const position = { commitIndex, lastApplied, snapshotIndex, currentTerm }
  return { role, leader: leader?.id ?? null, ...position, isReady, pendingProposals }
}

async function fill(node: Node, entries: number, command: () => unknown): Promise<null> {
  let missing = entries
  async function filler(): Promise<void> {
    while (missing > 0) {
      const taken = Math.min(missing, FILL.entries)
      missing -= taken
      await node.proposeMany(Array.from({ length: taken }, command))
    }
  }
  await Promise.all(Array.from({ length: FILL.calls }, filler))
  return null
}

function randomBytes(): Uint8Array {
  return crypto.getRandomValues(new Uint8Array(DEFAULT_BYTES))
}

/** Proposes at a fixed interval, like a retrying client, and resolves as soon as any attempt commits. */
async function firstCommit(node: Node, command: () => unknown): Promise<null> {
  await new Promise<void>((resolve) => {
    const attempt = () => {
      node.propose(command(), { timeoutMs: READY_MS }).then(
        () => {
          clearInterval(timer)
          resolve()
        },
        // The proposal was rejected, or lost with the old leader. Keep retrying.
        () => {},
      )
    }
    const timer = setInterval(attempt, RETRY_MS)
    attempt()
  })
  return null
}

async function hold(node: Node, { proposals, commandBytes, profile }: Omit<HoldRequest, 'on'>): Promise<number> {
  node.reconfigure({ electionTimeoutMs: LONG_ELECTION_TIMEOUT_MS })
  const calls: Promise<unknown>[] = new Array(proposals)
  const command = randomPayloads(commandBytes)
  await collectGarbage()
  const sampler = profile === undefined ? null : new Profiler('heap')
  await sampler?.take(null)
  const before = heldBytes()
  for (let at = 0; at < proposals; at += 1) {
    // A copy, so that the figure includes the caller's buffer if the node holds on to it.
    calls[at] = node.propose(command().slice(), { timeoutMs: READY_MS })
  }
  await wait(SETTLE_MS)
  await collectGarbage()
  const held = heldBytes() - before
  // Keeps the payloads alive until now. Collecting them would lower the figure.
  command()
  await sampler?.take(profile ?? null)
  // Attach handlers only after measuring, so that their memory isn't counted.
  void Promise.allSettled(calls)
  return held / proposals
}

function heldBytes(): number {
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}
