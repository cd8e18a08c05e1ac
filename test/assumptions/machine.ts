// One machine of the test cluster: a clock that a test can slow down or stop, a real write-ahead log in a directory,
// and a transport like one that a user might write. All work happens in `step`, so a run doesn't depend on the speed of
// the host.
import { cp } from 'node:fs/promises'
import { basename } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import {
  type Clock,
  decodeMessage,
  encodeMessage,
  type Logger,
  type LogStore,
  MemorySnapshotStore,
  type Message,
  type Transport,
  type TransportLocal,
} from 'helios-raft'
import { WalLogStore } from 'helios-raft/wal'
import { newMemoryStores } from '../../src/base/store-traits.js'
import { DirectoryFiles } from '../../src/stores/wal/directory-files.js'
import { isNewClusterWarning } from '../support/new-cluster-warning.js'

const EPOCH_MS = 1_700_000_000_000
const SEGMENT_BYTES = 65_536
/** The interval at which `DirectoryFiles` persists the high-water mark. */
const HIGH_WATER_MARK_INTERVAL_MS = 1_000

interface Network {
  readonly nowMs: number
  /** Returns the running machine at an address, if `from` can reach it. */
  find(from: Machine, address: string): Machine | undefined
}

export class Machine implements Clock {
  readonly address: string
  readonly directory: string
  /** Warnings and errors logged by this machine's node. */
  readonly warnings: string[] = []
  /** Speed of both clocks relative to virtual time. At 0 the machine is paused, and messages sent to it are lost. */
  rate = 1
  /** Offset added to the wall clock. */
  wallOffsetMs = 0
  /** Rewrites an outgoing message, or returns null to drop it. */
  rewriteOutgoing: (message: Message, to: string) => Message | null = (message) => message
  /** Rewrites the bytes of an incoming message. */
  rewriteIncoming: (bytes: Uint8Array) => Uint8Array = (bytes) => bytes
  /** Error codes with which `decodeMessage` rejected incoming messages. */
  readonly refused: unknown[] = []
  readonly #network: Network
  readonly #timers = new Set<{ readonly atMs: number; readonly fire: () => void }>()
  readonly #work: (() => unknown)[] = []
  /** Open connections, by peer id. */
  readonly #links = new Map<string, Machine>()
  #local: TransportLocal | null = null
  #nowMs: number

  constructor(network: Network, place: { readonly address: string; readonly directory: string }) {
    this.#network = network
    this.#nowMs = network.nowMs
    this.address = place.address
    this.directory = place.directory
  }

  get isListening(): boolean {
    return this.#local !== null && this.rate > 0
  }

  now(): number {
    return this.#nowMs
  }

  wallTime(): number {
    return EPOCH_MS + Math.floor(this.#nowMs) + this.wallOffsetMs
  }

  schedule(atMs: number, fire: () => void): { cancel(): void } {
    const timer = { atMs, fire }
    this.#timers.add(timer)
    return { cancel: () => void this.#timers.delete(timer) }
  }

  /** Advances virtual time by one millisecond. Messages and disk calls run one at a time, in arrival order. */
  async step(): Promise<void> {
    if (this.rate === 0) return
    this.#nowMs += this.rate
    this.#dropLostLinks()
    for (const work of this.#work.splice(0)) {
      await work()
      await nextTurn()
    }
    // Iterating over a Set also visits timers that are added during the loop.
    for (const timer of this.#timers) {
      if (timer.atMs > this.#nowMs) continue
      this.#timers.delete(timer)
      timer.fire()
      await nextTurn()
    }
  }

  /** Returns the clock, logger, transport and stores for a node on this machine. */
  parts(): {
    clock: Clock
    logger: Logger
    transport: Transport
    logStore: LogStore
    snapshotStore: MemorySnapshotStore
  } {
    const warn = (_: object, text = ''): void => {
      if (!isNewClusterWarning(text)) this.warnings.push(text)
    }
    const logger = { debug() {}, info() {}, warn, error: warn }
    const stores = { logStore: this.#logStore(), snapshotStore: new MemorySnapshotStore() }
    // It stands for a durable store, so the node must not refuse it as snapshots in memory.
    newMemoryStores.delete(stores.snapshotStore)
    return { clock: this, logger, transport: this.#transport(), ...stores }
  }

  /** Copies the log as a power cut at this moment would leave it on a healthy disk. */
  async copyDiskTo(directory: string): Promise<void> {
    await cp(this.directory, directory, { recursive: true, filter: (path) => !/^(owner|lock)-/.test(basename(path)) })
  }

  /** Closes the connections to machines that are no longer reachable. */
  #dropLostLinks(): void {
    for (const [id, peer] of this.#links) {
      if (this.#network.find(this, peer.address) === peer) continue
      this.#links.delete(id)
      this.#local?.peerStatus(id, 'closed')
    }
  }

  #enqueue<T>(work: () => Promise<T> | T): Promise<T> {
    return new Promise((resolve, reject) => this.#work.push(() => (async () => work())().then(resolve, reject)))
  }

  #logStore(): LogStore {
    const { directory } = this
    const files = new DirectoryFiles(directory)
    const store = new WalLogStore({ directory, files, segmentBytes: SEGMENT_BYTES })
    files.defer = (note) => {
      // `note` returns no promise, so wait for it with a no-op compaction, which a closed store rejects.
      const noteAndWait = (): Promise<void> => Promise.resolve(note()).then(() => store.compact(0).catch(() => {}))
      this.schedule(this.#nowMs + HIGH_WATER_MARK_INTERVAL_MS, () => void this.#enqueue(noteAndWait))
    }
    return {
      open: () => this.#enqueue(() => store.open()),
      write: (batch) => this.#enqueue(() => store.write(batch)),
      read: (first, last, maxBytes) => this.#enqueue(() => store.read(first, last, maxBytes)),
      compact: (index) => this.#enqueue(() => store.compact(index)),
      noteCommitted: (position) => this.#enqueue(() => store.noteCommitted(position)),
      close: () => this.#enqueue(() => store.close()),
      markers: {
        read: (name) => this.#enqueue(() => files.markers.read(name)),
        write: (name, text) => this.#enqueue(() => files.markers.write(name, text)),
        describe: (name) => files.markers.describe(name),
      },
    }
  }

  #transport(): Transport {
    const whoIsAt = (address: string): Promise<string> => this.#enqueue(() => this.#handshake(address).id)
    return {
      maxMessageBytes: 8 * 1024 * 1024,
      address: this.address,
      start: async (local) => void (this.#local = local),
      stop: async () => void (this.#local = null),
      send: (to, message) => {
        const said = this.rewriteOutgoing(message, to.id)
        if (said !== null) void this.#enqueue(() => this.#deliver(to, encodeMessage(said)))
      },
      whoIsAt,
      answersAt: async (id, address) => (await whoIsAt(address).catch(() => null)) === id,
    }
  }

  /** Performs the hello handshake. Throws if no machine is listening, or if either end rejects the other. */
  #handshake(address: string): { readonly peer: Machine; readonly id: string } {
    const peer = this.#network.find(this, address)
    const own = this.#local
    const theirs = peer && peer.#local
    if (!peer || !own || !theirs) throw new Error(`nobody answers at ${address}`)
    theirs.accept(own.hello)
    return { peer, id: own.accept(theirs.hello) }
  }

  #connect(to: Parameters<Transport['send']>[0], ownId: string): Machine | null {
    const known = this.#links.get(to.id)
    if (known?.isListening) return known
    try {
      const { peer, id } = this.#handshake(to.address ?? '')
      if (id !== to.id) return null
      this.#links.set(id, peer)
      peer.#links.set(ownId, this)
      this.#local?.peerStatus(id, 'up')
      peer.#local?.peerStatus(ownId, 'up')
      return peer
    } catch {
      return null
    }
  }

  #deliver(to: Parameters<Transport['send']>[0], bytes: Uint8Array): void {
    const id = this.#local?.id
    const peer = id === undefined ? null : this.#connect(to, id)
    if (id === undefined || peer === null) return
    try {
      peer.#local?.receive(id, decodeMessage(peer.rewriteIncoming(bytes)))
    } catch (error) {
      peer.refused.push((error as { code?: unknown }).code)
    }
  }
}
