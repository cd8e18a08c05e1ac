// One machine of a `World`: a clock that a test can slow down or stop, a real append-only log in a directory, and a transport of
// the kind that a user might write. Nothing happens on it except in `step`, so a run doesn't depend on the speed of the real machine.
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
import { DirectoryFiles } from '../../src/stores/wal/directory-files.js'

const EPOCH_MS = 1_700_000_000_000
const SEGMENT_BYTES = 65_536
/** As in `DirectoryFiles`. */
const NOTE_EVERY_MS = 1_000

interface Network {
  readonly nowMs: number
  /** The running machine at an address, if `from` reaches it. */
  find(from: Machine, address: string): Machine | undefined
}

export class Machine implements Clock {
  readonly address: string
  readonly directory: string
  /** Warnings and errors of its node. */
  readonly warnings: string[] = []
  /** Milliseconds that both of its clocks count in one of the world. At 0 it is paused, and what is sent to it is lost. */
  rate = 1
  /** Added to its wall clock. */
  wallOffsetMs = 0
  /** What it sends in place of a message; null for nothing. */
  says: (message: Message, to: string) => Message | null = (message) => message
  /** What arrives of the bytes of a message. */
  hears: (bytes: Uint8Array) => Uint8Array = (bytes) => bytes
  /** Codes of the errors with which `decodeMessage` refused what arrived. */
  readonly refused: unknown[] = []
  readonly #network: Network
  readonly #timers = new Set<{ readonly atMs: number; readonly fire: () => void }>()
  readonly #work: (() => unknown)[] = []
  /** Open connections, by the id of the peer. */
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

  /** One millisecond of the world. Messages and disk calls run one at a time, in the order in which they came. */
  async step(): Promise<void> {
    if (this.rate === 0) return
    this.#nowMs += this.rate
    this.#dropLostLinks()
    for (const work of this.#work.splice(0)) {
      await work()
      await nextTurn()
    }
    // A set also visits what is added meanwhile.
    for (const timer of this.#timers) {
      if (timer.atMs > this.#nowMs) continue
      this.#timers.delete(timer)
      timer.fire()
      await nextTurn()
    }
  }

  /** What a node needs of this machine. */
  parts(): {
    clock: Clock
    logger: Logger
    transport: Transport
    logStore: LogStore
    snapshotStore: MemorySnapshotStore
  } {
    const warn = (_: object, text = ''): void => void this.warnings.push(text)
    const logger = { debug() {}, info() {}, warn, error: warn }
    const stores = { logStore: this.#logStore(), snapshotStore: new MemorySnapshotStore() }
    return { clock: this, logger, transport: this.#transport(), ...stores }
  }

  /** Copies the log as a power cut at this moment would leave it on a sound disk. */
  async copyDiskTo(directory: string): Promise<void> {
    await cp(this.directory, directory, { recursive: true, filter: (path) => !/^(owner|lock)-/.test(basename(path)) })
  }

  /** Closes the connections to the machines that it no longer reaches. */
  #dropLostLinks(): void {
    for (const [id, peer] of this.#links) {
      if (this.#network.find(this, peer.address) === peer) continue
      this.#links.delete(id)
      this.#local?.peerStatus(id, 'closed')
    }
  }

  #later<T>(work: () => Promise<T> | T): Promise<T> {
    return new Promise((resolve, reject) => this.#work.push(() => (async () => work())().then(resolve, reject)))
  }

  #logStore(): LogStore {
    const { directory } = this
    const files = new DirectoryFiles(directory)
    const store = new WalLogStore({ directory, files, segmentBytes: SEGMENT_BYTES })
    files.inAWhile = (note) => {
      // The note gives no promise. A compaction of nothing waits for it, or is refused by a store that has closed.
      const noteAndWait = (): Promise<void> => Promise.resolve(note()).then(() => store.compact(0).catch(() => {}))
      this.schedule(this.#nowMs + NOTE_EVERY_MS, () => void this.#later(noteAndWait))
    }
    return {
      open: () => this.#later(() => store.open()),
      write: (batch) => this.#later(() => store.write(batch)),
      read: (first, last, maxBytes) => this.#later(() => store.read(first, last, maxBytes)),
      compact: (index) => this.#later(() => store.compact(index)),
      noteCommitted: (position) => this.#later(() => store.noteCommitted(position)),
      close: () => this.#later(() => store.close()),
    }
  }

  #transport(): Transport {
    const whoIsAt = (address: string): Promise<string> => this.#later(() => this.#greet(address).id)
    return {
      maxMessageBytes: 8 * 1024 * 1024,
      address: this.address,
      start: async (local) => void (this.#local = local),
      stop: async () => void (this.#local = null),
      send: (to, message) => {
        const said = this.says(message, to.id)
        if (said !== null) void this.#later(() => this.#deliver(to, encodeMessage(said)))
      },
      whoIsAt,
      answersAt: async (id, address) => (await whoIsAt(address).catch(() => null)) === id,
    }
  }

  /** Exchanges hellos. Throws if nobody is there, or if one end refuses the other. */
  #greet(address: string): { readonly peer: Machine; readonly id: string } {
    const peer = this.#network.find(this, address)
    const [own, theirs] = [this.#local, peer && peer.#local]
    if (!peer || !own || !theirs) throw new Error(`nobody answers at ${address}`)
    theirs.accept(own.hello)
    return { peer, id: own.accept(theirs.hello) }
  }

  #connect(to: Parameters<Transport['send']>[0], ownId: string): Machine | null {
    const known = this.#links.get(to.id)
    if (known?.isListening) return known
    try {
      const { peer, id } = this.#greet(to.address ?? '')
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
      peer.#local?.receive(id, decodeMessage(peer.hears(bytes)))
    } catch (error) {
      peer.refused.push((error as { code?: unknown }).code)
    }
  }
}
