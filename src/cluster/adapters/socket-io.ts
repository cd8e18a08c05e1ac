// A Socket.IO adapter on top of a channel. Socket.IO is not a dependency: the caller passes in its base class, which
// handles rooms, acknowledgements and `fetchSockets`. The subclass here only transports the messages between servers.
import { isRaftError, textOf } from '../../errors.js'
import { checkGivenKeys, checkMs, refuse, show } from '../../option-checks.js'
import { checkCluster } from '../engine/check-cluster.js'
import type { Cluster } from '../types.js'
import { type Packed, pack, unpack } from './socket-io-packets.js'
import type { Channel, SocketIoAdapterOptions } from '../channels/types.js'

/** The subset of `ClusterAdapterWithHeartbeat` that this adapter uses. */
interface BaseAdapter {
  readonly uid: string
  readonly nsp: { readonly name: string }
  init(): void
  close(): void
  onMessage(message: unknown, offset: string): void
  emit(event: string, ...values: unknown[]): boolean
}

type BaseClass = new (namespace: object, options: object) => BaseAdapter

/**
 * Creates an adapter that makes the Socket.IO servers of all processes act as one: broadcasts, rooms, acknowledgements, `fetchSockets` and
 * `serverSideEmit`. Messages lost between two processes aren't resent; each namespace's adapter then emits `missed`.
 * @param Base - `ClusterAdapterWithHeartbeat` of `socket.io-adapter` 2.5
 * @throws RaftError RAFT_INVALID_OPTION
 * @example
 * import { createServer } from 'node:http'
 * import { MemoryNetwork, memoryStorage } from 'helios-raft'
 * import { openCluster, socketIoAdapter } from 'helios-raft/cluster'
 * import { Server } from 'socket.io'
 * import { ClusterAdapterWithHeartbeat } from 'socket.io-adapter'
 *
 * const cluster = await openCluster({ storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
 * const io = new Server(createServer(), { adapter: socketIoAdapter(cluster, ClusterAdapterWithHeartbeat) })
 * console.log(await io.fetchSockets()) // []
 * await io.close()
 */
export function socketIoAdapter<Adapter>(
  cluster: Cluster,
  Base: { readonly prototype: Adapter },
  options: SocketIoAdapterOptions = {},
): (namespace: { readonly server: object }) => Adapter {
  checkCluster('socketIoAdapter', cluster, ['channel'])
  if (typeof Base !== 'function' || !('scheduleHeartbeat' in Object((Base as BaseClass).prototype))) {
    refuse(`the second argument is ${show(Base)}: give ClusterAdapterWithHeartbeat of socket.io-adapter`)
  }
  checkGivenKeys(options, ['channel', 'heartbeatInterval', 'heartbeatTimeout'], 'option of socketIoAdapter')
  const { heartbeatInterval = 5_000, heartbeatTimeout = 10_000 } = options
  if (checkMs('heartbeatTimeout', heartbeatTimeout) <= checkMs('heartbeatInterval', heartbeatInterval)) {
    refuse(`heartbeatTimeout is ${heartbeatTimeout}: use more than heartbeatInterval, which is ${heartbeatInterval}`)
  }
  const channel = cluster.channel(options.channel ?? 'socket.io')
  const exchanges = new WeakMap<object, Exchange>()

  class ChannelAdapter extends (Base as BaseClass) {
    /** Includes the process id, so that a response can be routed back to the requester. */
    override readonly uid: string = `${cluster.node.id}/${globalThis.crypto.randomUUID()}`
    readonly #exchange: Exchange

    constructor(namespace: { readonly server: object }) {
      super(namespace, { heartbeatInterval, heartbeatTimeout })
      if (!exchanges.has(namespace.server)) warnOfRecovery(namespace.server)
      this.#exchange = exchanges.get(namespace.server) ?? new Exchange(cluster, channel)
      exchanges.set(namespace.server, this.#exchange)
      this.#exchange.add(this)
    }

    override close(): void {
      super.close()
      this.#exchange.remove(this)
    }

    /**
     * Socket.IO expects an offset from which a client could recover missed packets. No packets are kept, so the offset
     * is empty.
     */
    async doPublish(message: object): Promise<string> {
      this.#exchange.send(this, message)
      return ''
    }

    async doPublishResponse(requester: string, response: object): Promise<void> {
      this.#exchange.send(this, response, requester.split('/')[0])
    }
  }

  // Socket.IO calls this with `new`, so it can't be an arrow function.
  return function adapterOf(namespace) {
    return new ChannelAdapter(namespace) as Adapter
  }
}

function warnOfRecovery({ _opts }: { readonly _opts?: { readonly connectionStateRecovery?: unknown } }): void {
  if (!_opts?.connectionStateRecovery) return
  const text =
    'socketIoAdapter does not support connectionStateRecovery: leave it out, and let a client that reconnects ask for what it missed'
  process.emitWarning(text, 'HeliosRaftWarning')
}

/**
 * One channel listener shared by all namespaces of a server, because clients can create any number of dynamic
 * namespaces.
 */
class Exchange {
  readonly #node: Cluster['node']
  readonly #channel: Channel<unknown>
  readonly #adapters = new Map<string, BaseAdapter>()
  #listening: AbortController | null = null
  /**
   * Announces the adapters again after a configuration change: a process that has just started knew no peers at its
   * first announcement.
   */
  readonly #greet = (): void => this.#adapters.forEach((adapter) => adapter.init())

  constructor({ node }: Cluster, channel: Channel<unknown>) {
    this.#node = node
    this.#channel = channel
  }

  add(adapter: BaseAdapter): void {
    // A second call of `io.adapter` replaces adapters without closing them.
    this.#adapters.get(adapter.nsp.name)?.close()
    this.#adapters.set(adapter.nsp.name, adapter)
    if (this.#listening !== null) return
    this.#listening = new AbortController()
    this.#node.on('configuration', this.#greet)
    // This rejects only when the node has stopped or failed, which the cluster already reports.
    this.#listen(this.#listening.signal).catch(() => {})
  }

  remove(adapter: BaseAdapter): void {
    if (this.#adapters.get(adapter.nsp.name) === adapter) this.#adapters.delete(adapter.nsp.name)
    if (this.#adapters.size > 0) return
    this.#listening?.abort()
    this.#listening = null
    this.#node.off('configuration', this.#greet)
  }

  send({ uid, nsp }: BaseAdapter, message: object, to?: string): void {
    // JSON-encode the name too, because a dynamic namespace's name comes from a client.
    guarded('was not sent', () => this.#channel.send([uid, JSON.stringify(nsp.name), pack(message)], { to }))
  }

  async #listen(signal: AbortSignal): Promise<void> {
    for await (const { from, message, missed } of this.#channel.listen({ signal })) {
      if (missed > 0) this.#adapters.forEach((each) => guarded('was lost', () => each.emit('missed', { from, missed })))
      if (message !== undefined) guarded('was not handled', () => this.#handle(message as [string, string, Packed]))
    }
  }

  #handle([uid, name, packed]: readonly [string, string, Packed]): void {
    const adapter = this.#adapters.get(JSON.parse(name) as string)
    if (adapter !== undefined && adapter.uid !== uid) adapter.onMessage(unpack(packed), '')
  }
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
    process.emitWarning(`A packet between Socket.IO servers ${what}: ${textOf(error)}`, 'HeliosRaftWarning')
  }
}
