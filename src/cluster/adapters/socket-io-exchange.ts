// One channel listener shared by all namespaces of a Socket.IO server, because clients can create any number of dynamic
// namespaces. A message is `[uid, namespace as JSON, packet]`. A message with a null namespace is a control message
// between servers.
import { isRaftError, textOf } from '../../base/errors.js'
import { layerAccess } from '../../node/layer-access.js'
import { monotonicNow } from '../../base/timers.js'
import { oneLine } from '../../base/values.js'
import type { Channel } from '../channels/types.js'
import type { Cluster } from '../types.js'
import { CrashDetector } from './socket-io-crashes.js'
import { ServerDiscovery } from './socket-io-discovery.js'
import { type Packed, pack, unpack } from './socket-io-packets.js'
import { bytesOfPacket, PacketJoiner, type Part } from './socket-io-parts.js'

/** The part of a namespace's Socket.IO adapter that the shared channel listener uses. */
export interface ExchangeAdapter {
  readonly uid: string
  readonly nsp: { readonly name: string }
  /** The uids of the other servers' adapters for this namespace. */
  readonly nodesMap: ReadonlyMap<string, unknown>
  init(): void
  close(): void
  onMessage(message: unknown, offset: string): void
  emit(event: string, ...values: unknown[]): boolean
}

export interface CrashListener {
  /** Stops waiting for the responses of a server whose process has exited. */
  onCrash(uid: string): void
}

type Notice = readonly ['ping' | 'pong', number] | readonly ['closed'] | readonly ['part', Part]
type Envelope = readonly [uid: string, namespace: string, body: Packed | Notice]

const NO_NAMESPACE = 'null'
const PART_BYTES: number = 256 * 1024
const MIN_PART_BYTES = 512

export class Exchange {
  readonly #node: Cluster['node']
  readonly #channel: Channel<unknown>
  readonly #adapters = new Map<
    string,
    { readonly adapter: ExchangeAdapter & CrashListener; readonly createdAt: number }
  >()
  readonly #discovery: ServerDiscovery
  readonly #joiner = new PacketJoiner()
  #listening: AbortController | null = null
  #crashes: CrashDetector | undefined
  /**
   * Announces the adapters again after a configuration change: a process that has just started knew no peers at its
   * first announcement.
   */
  readonly #greet = (): void => {
    this.#joiner.drop((from) => !this.#discovery.isPresent(from))
    for (const { adapter } of this.#adapters.values()) adapter.init()
  }

  constructor({ node }: Cluster, channel: Channel<unknown>, heartbeatTimeout: number) {
    this.#node = node
    this.#channel = channel
    const members = (): readonly string[] => node.status().configuration.members.map(({ id }) => id)
    const ping = (number: number): void => guarded('was not sent', () => this.#notify(['ping', number]))
    this.#discovery = new ServerDiscovery({ ownId: node.id, members, timeoutMs: heartbeatTimeout, ping })
  }

  add(adapter: ExchangeAdapter & CrashListener): void {
    // A second call of `io.adapter` replaces adapters without closing them.
    this.#adapters.get(adapter.nsp.name)?.adapter.close()
    this.#adapters.set(adapter.nsp.name, { adapter, createdAt: monotonicNow() })
    if (this.#listening !== null) return
    this.#listening = new AbortController()
    this.#node.on('configuration', this.#greet)
    // `#listen` rejects only when the node has stopped or failed, which the cluster already reports.
    this.#listen(this.#listening.signal).catch(() => {})
  }

  remove(adapter: ExchangeAdapter): void {
    if (this.#adapters.get(adapter.nsp.name)?.adapter === adapter) this.#adapters.delete(adapter.nsp.name)
    if (this.#adapters.size > 0 || this.#listening === null) return
    guarded('was not sent', () => this.#notify(['closed']))
    this.#listening.abort()
    this.#listening = null
    this.#crashes?.stop()
    this.#node.off('configuration', this.#greet)
  }

  /** Resolves once the adapter knows the other Socket.IO servers. Returns null if it already knows them. */
  whenKnown(adapter: ExchangeAdapter): Promise<void> | null {
    const own = this.#adapters.get(adapter.nsp.name)
    if (own?.adapter !== adapter) return null
    const knows = (process: string): boolean => [...adapter.nodesMap.keys()].some((uid) => processOf(uid) === process)
    return this.#discovery.whenKnown({ createdAt: own.createdAt, knows })
  }

  send({ uid, nsp }: ExchangeAdapter, message: object, to?: string): void {
    guarded('was not sent', () => {
      // JSON-encode the namespace's name too, because a client chooses a dynamic namespace's name and it may be
      // malformed Unicode.
      const envelope: Envelope = [uid, JSON.stringify(nsp.name), pack(message)]
      try {
        this.#channel.send(envelope, { to })
      } catch (error) {
        if (!isRaftError(error, 'RAFT_TOO_LARGE')) throw error
        this.#sendInParts(bytesOfPacket(envelope), to)
      }
    })
  }

  #detectCrashes(): CrashDetector | undefined {
    const channels = layerAccess.get(this.#node)?.channels()
    if (channels === undefined) return undefined
    return new CrashDetector(channels, {
      isPresent: (process) => this.#discovery.isPresent(process),
      onCrash: (process) => this.#onCrash(process),
    })
  }

  #onCrash(process: string): void {
    this.#joiner.drop((sender) => sender === process)
    for (const { adapter } of this.#adapters.values()) {
      for (const uid of adapter.nodesMap.keys()) {
        if (processOf(uid) === process) guarded('was not handled', () => adapter.onCrash(uid))
      }
    }
    this.#discovery.left(process)
  }

  #sendInParts(bytes: Uint8Array, to: string | undefined): void {
    for (let at = 0, size = PART_BYTES; at < bytes.length;) {
      try {
        this.#notify(['part', [at, bytes.length, bytes.subarray(at, at + size)]], to)
        at += size
      } catch (error) {
        // Retry with smaller parts, because the node's message size limit may be below the current part size.
        if (!isRaftError(error, 'RAFT_TOO_LARGE') || size <= MIN_PART_BYTES) throw error
        size /= 2
      }
    }
  }

  #notify(notice: Notice, to?: string): void {
    this.#channel.send(['', NO_NAMESPACE, notice], { to })
  }

  async #listen(signal: AbortSignal): Promise<void> {
    this.#crashes = this.#detectCrashes()
    for await (const { from, message, missed } of this.#channel.listen({ signal })) {
      if (missed > 0) this.#onMissed(from, missed)
      if (message !== undefined) guarded('was not handled', () => this.#handle(from, message as Envelope))
    }
  }

  #onMissed(from: string, missed: number): void {
    this.#joiner.drop((sender) => sender === from)
    for (const { adapter } of this.#adapters.values()) {
      guarded('was lost', () => adapter.emit('missed', { from, missed }))
    }
  }

  #handle(from: string, [uid, name, body]: Envelope): void {
    if (from !== this.#node.id) this.#crashes?.heard(from)
    this.#discovery.heard(from)
    if (name === NO_NAMESPACE) return this.#onNotice(from, body as Notice)
    const adapter = this.#adapters.get(JSON.parse(name) as string)?.adapter
    if (adapter !== undefined && adapter.uid !== uid) adapter.onMessage(unpack(body as Packed), '')
  }

  #onNotice(from: string, notice: Notice): void {
    if (notice[0] === 'closed') this.#discovery.left(from)
    else if (notice[0] === 'ping' && from !== this.#node.id) this.#notify(['pong', notice[1]], from)
    else if (notice[0] === 'pong') this.#discovery.answered(from, notice[1])
    else if (notice[0] === 'part') {
      const whole = this.#joiner.add(from, notice[1])
      if (whole !== undefined) this.#handle(from, whole as Envelope)
    }
  }
}

/** Returns the id of the process in an adapter's uid. */
export function processOf(uid: string): string {
  return uid.slice(0, Math.max(0, uid.lastIndexOf('/')))
}

/**
 * Runs `act` and turns errors into warnings. Otherwise Socket.IO would swallow a send failure, and a throwing
 * application listener would end the receive loop (H100).
 */
function guarded(what: string, act: () => void): void {
  try {
    act()
  } catch (error) {
    if (isRaftError(error, 'RAFT_STOPPED')) return
    process.emitWarning(`A packet between Socket.IO servers ${what}: ${oneLine(textOf(error))}`, 'HeliosRaftWarning')
  }
}
