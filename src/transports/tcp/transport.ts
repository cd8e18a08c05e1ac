// The TCP transport: CRC-checked frames, two connections per pair of nodes so that bulk never delays control (H94),
// bounded queues, and reconnects. This file manages its lifecycle: listen, start and stop, each at most once.
import { isIP } from 'node:net'
import { markNonRetaining } from '../../base/buffers.js'
import { MAX_HELLO_BYTES } from '../../codec/hello.js'
import type { Message } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import { checkKeys } from '../../base/option-checks.js'
import {
  ON_WARNING,
  type WarningListener,
  type WarningRank,
  type WarningTarget,
} from '../../base/transport-warnings.js'
import type { Destination, Transport, TransportLocal } from '../../interfaces/transport.js'
import { CounterSet, type TcpCounters } from './counters.js'
import { FRAME_HEADER_BYTES } from './frame.js'
import { ConnectionManager } from './connection-manager.js'
import { MAX_ADDRESSES_OF_NAME } from './limits.js'
import { Listener } from './listener.js'
import {
  acceptsPlain,
  formatHostPort,
  parseHostPort,
  resolveCredentials,
  type ResolvedTcpOptions,
  resolveOptions,
  type TcpTransportOptions,
} from './options.js'
import { platformOf, type TcpPlatform, type TcpSocket } from './platform.js'
import { listenAlsoOf } from './second-listener.js'
import { CREDENTIAL_KEYS, type TcpCredentials } from './security/credential-options.js'
import type { Credentials } from './security/credentials.js'
import { expiryOf } from './security/expiry.js'
import { Gate } from './security/gate.js'
import { Keyring } from './security/keyring.js'
import { withFiles } from './security/text-sources.js'

/** Carries a node's messages over TCP. A transport serves one run of one node; a restart needs a new one. */
export class TcpTransport implements Transport {
  static {
    // A snapshot chunk is copied into its frame before `send` returns.
    markNonRetaining(TcpTransport.prototype, 'send')
    // A received chunk goes only to the node that was passed to `start`.
    markNonRetaining(TcpTransport.prototype, 'start')
  }

  /** Maximum message size in bytes: `maxFrameBytes` minus the frame header. */
  readonly maxMessageBytes: number
  /** Whether the `listen` option has port 0, which lets the system choose a free port. */
  readonly hasEphemeralPort: boolean
  #options: ResolvedTcpOptions
  readonly #platform: TcpPlatform
  readonly #counters: CounterSet
  readonly #keyring: Keyring
  #credentials: TcpCredentials
  #gate: Gate | null = null
  #local: TransportLocal | null = null
  #warnNode: WarningListener | undefined
  #opening: Promise<Listener> | null = null
  #listener: Listener | null = null
  /** The latest attempt to listen on a second address. */
  #openingSecond: Promise<Listener> | null = null
  #isStarted = false
  #connections: ConnectionManager | null = null
  #stopping: Promise<void> | null = null

  /** Validates the options, without any I/O. @throws RaftError RAFT_INVALID_OPTION */
  constructor(options: TcpTransportOptions) {
    this.#options = resolveOptions(options)
    this.maxMessageBytes = this.#options.maxFrameBytes - FRAME_HEADER_BYTES
    this.hasEphemeralPort = this.#options.listen.port === 0
    this.#platform = platformOf(options)
    this.#counters = new CounterSet(
      (warning, rank) => this.#warn(warning, rank),
      () => this.#platform.now(),
    )
    this.#credentials = this.#options.credentials
    this.#keyring = new Keyring(this.#credentials, {
      platform: this.#platform,
      counters: this.#counters,
      onWarning: (warning) => this.#warn(warning),
      onChange: (credentials) => {
        if (this.#local !== null) checkOwn(credentials, this.#local)
        this.#gate?.replace(credentials)
        this.#connections?.onNewCredentials()
      },
    })
    listenAlsoOf.set(this, (host) => this.#listenAlso(host))
  }

  /**
   * Whether the transport is reachable from other machines and accepts plain connections, which are neither encrypted
   * nor authenticated.
   */
  get isInsecure(): boolean {
    return !this.#options.isLoopback && acceptsPlain(this.#credentials)
  }

  /** The bound `host:port`. @throws RaftError RAFT_INVALID_OPTION before `listen` has resolved */
  get address(): string {
    if (this.#listener !== null) return this.#listener.address
    throw new RaftError('RAFT_INVALID_OPTION', 'A TcpTransport has no address yet: await listen() or start() first.')
  }

  /** Counts of the connections and messages rejected or dropped so far. */
  get counters(): TcpCounters {
    return this.#counters.counters
  }

  /**
   * Binds the port before the node starts, so that the port chosen for port 0 can be used in `bootstrap`. Connections
   * that arrive before `start` are closed. Resolves to `address`.
   * @throws RaftError RAFT_INVALID_OPTION when the port can't be bound, RAFT_STOPPED after `stop`
   */
  async listen(): Promise<string> {
    if (this.#stopping !== null) throw stopped()
    this.#opening ??= this.#open()
    const { address } = await this.#opening
    return address
  }

  /** Starts sending and receiving messages, and binds the port unless `listen` already has. Can be called only once. */
  async start(local: TransportLocal): Promise<void> {
    if (this.#stopping !== null) throw stopped()
    if (this.#isStarted) {
      throw new RaftError('RAFT_INVALID_OPTION', 'A TcpTransport was started twice: each run needs a new one.')
    }
    if (local.hello.byteLength > MAX_HELLO_BYTES) {
      const sizes = `${local.hello.byteLength} bytes, more than ${MAX_HELLO_BYTES}`
      throw new RaftError('RAFT_INVALID_OPTION', `The hello of '${local.id}' has ${sizes}.`)
    }
    this.#isStarted = true
    this.#warnNode = (local as WarningTarget)[ON_WARNING]
    try {
      await this.listen()
    } catch (error) {
      this.#isStarted = false
      throw error
    }
    const gate = this.#gate
    if (this.#isStopping() || gate === null) throw stopped()
    checkOwn(gate.credentials, local)
    this.#local = local
    this.#connections = new ConnectionManager({
      platform: this.#platform,
      local,
      maxPayloadBytes: this.maxMessageBytes,
      maxQueuedBytes: this.#options.maxQueuedBytes,
      counters: this.#counters,
      gate,
    })
  }

  /**
   * Sends a message, dialling if there is no connection. Never throws or blocks. A message that can't be sent is
   * counted and dropped.
   */
  send(to: Destination, message: Message): void {
    this.#connections?.send(to, message)
  }

  /** Dials once, unless there is a connection. A peer that is down is counted in `failedDials`, without a warning. */
  announceTo(to: Destination): void {
    this.#connections?.connect(to)
  }

  /**
   * Resolves to whether the peer `id` currently responds at `address`, using a separate connection that carries no
   * messages. Never rejects.
   */
  async answersAt(id: NodeId, address: string): Promise<boolean> {
    return (await this.#connections?.answersAt(id, address)) ?? false
  }

  /**
   * Resolves to the id of the node at `address`, which may be this node itself. Uses a separate connection that carries
   * no messages. Rejects with the reason if no node responds.
   */
  async whoIsAt(address: string): Promise<NodeId> {
    if (this.#connections === null) throw stopped()
    return this.#connections.whoIsAt(address)
  }

  /**
   * Resolves the host name in `address` to at most 32 addresses, in random order. The result is just `address` if it
   * has no host name, or the lookup takes longer than half a second. Never rejects.
   */
  async addressesOf(address: string): Promise<readonly string[]> {
    const place = parseHostPort(address)
    if (place === null || isIP(place.host) !== 0) return [address]
    const hosts = new Set(await this.#platform.lookUp?.(place.host))
    if (hosts.size === 0) return [address]
    const drawn = [...hosts].map((host) => ({ host, lot: this.#platform.random() }))
    drawn.sort((one, other) => one.lot - other.lot)
    return drawn.slice(0, MAX_ADDRESSES_OF_NAME).map(({ host }) => formatHostPort({ host, port: place.port }))
  }

  /**
   * Validates an address. Returns a description of the problem, or null. Names aren't resolved, because a lookup that
   * fails now may work later.
   */
  addressProblem(address: string): string | null {
    const place = parseHostPort(address)
    if (place === null) return "is not host:port: write it as 'host:7000' or '[::1]:7000'"
    return place.port === 0 ? "has port 0, which can't be dialled: give the port that it listens on" : null
  }

  /**
   * Returns when this node's certificate expires, and the peers whose handshakes have failed for their credentials
   * for at least a second. A refusal is listed until that peer connects, or for 30 s after the last dial.
   */
  credentialStatus(): ReturnType<NonNullable<Transport['credentialStatus']>> {
    const certificate = this.#gate?.credentials.certificate ?? null
    const refusals = this.#connections?.refusals.current ?? []
    return certificate === null ? { refusals } : { certificate: expiryOf(certificate), refusals }
  }

  /**
   * Replaces all credentials: anything left out is no longer accepted. Connections that could not be opened under the
   * new ones are closed, such as those using a revoked certificate or a dropped secret; all others stay open. Changed
   * files are picked up without this call.
   * @throws RaftError RAFT_INVALID_OPTION if they are invalid; the previous ones stay in use
   */
  async updateCredentials(credentials: TcpCredentials): Promise<void> {
    if (this.#stopping !== null) throw stopped()
    checkKeys(credentials, CREDENTIAL_KEYS, 'credential')
    const { isLoopback, listenText } = this.#options
    const resolved = resolveCredentials(credentials, isLoopback, listenText)
    await this.#keyring.replace(resolved)
    const wasInsecure = this.isInsecure
    this.#credentials = resolved
    if (this.isInsecure && !wasInsecure && this.#listener !== null) this.#warnOfInsecurity(this.#listener.address)
  }

  /**
   * Notifies the connected peers that this node is stopping gracefully. Resolves once each has confirmed or
   * disconnected. For the next minute, they count their failed dials to this node without a warning.
   */
  async announceStop(): Promise<void> {
    await this.#connections?.announceStop()
  }

  /**
   * Closes all connections, cancels all timers and frees the port. Messages already queued get half a second to be
   * flushed.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#end()
    return this.#stopping
  }

  async #open(): Promise<Listener> {
    try {
      const gate = new Gate(await this.#keyring.open(), this.#counters)
      this.#gate = gate
      const listener = await Listener.open(this.#options, this.#platform, (socket) => this.#admit(socket))
      this.#listener = listener
      if (this.isInsecure) this.#warnOfInsecurity(listener.address)
      return listener
    } catch (error) {
      this.#keyring.close()
      this.#opening = null
      throw error
    }
  }

  async #listenAlso(host: string): Promise<string> {
    if (this.#stopping !== null) throw stopped()
    const listen = { host, port: 0 }
    const listenText = formatHostPort(listen)
    resolveCredentials(this.#credentials, false, listenText)
    // Mark the transport as non-loopback before the port opens, so that `updateCredentials` can't remove the
    // credentials meanwhile.
    this.#options = { ...this.#options, listen, listenText, isLoopback: false }
    this.#openingSecond = Listener.open(this.#options, this.#platform, (socket) => this.#admit(socket))
    this.#listener = await this.#openingSecond
    if (this.isInsecure) this.#warnOfInsecurity(this.#listener.address)
    return this.#listener.address
  }

  #admit(socket: TcpSocket): void {
    if (this.#connections === null) socket.destroy()
    else this.#connections.admit(socket)
  }

  #warnOfInsecurity(address: string): void {
    const warning = `${address} accepts messages from any machine that can reach it: nothing encrypts or authenticates them`
    this.#warn(warning)
  }

  /** There is no node before `start`, or behind a wrapper that builds its own `TransportLocal`. */
  #warn(warning: string, rank: WarningRank = 'new'): void {
    if (this.#options.onWarning !== null) this.#options.onWarning(warning)
    else if (this.#warnNode !== undefined) this.#warnNode(warning, rank)
    else if (rank === 'new') process.emitWarning(warning, 'HeliosRaftWarning')
  }

  async #end(): Promise<void> {
    const openings = [this.#opening, this.#openingSecond]
    const closing = this.#connections?.stop()
    // A failed bind leaves nothing to close, and its caller already got the error.
    const listeners = await Promise.all(openings.map(async (opening) => opening?.catch(() => null)))
    this.#keyring.close()
    await Promise.all([closing, ...listeners.map(async (listener) => listener?.close())])
  }

  /** A method rather than a getter, because TypeScript would keep a getter's narrowed type across an await. */
  #isStopping(): boolean {
    return this.#stopping !== null
  }
}

/** @throws RaftError RAFT_INVALID_OPTION when every peer would refuse this node */
function checkOwn(credentials: Credentials, { id, clusterId }: TransportLocal): void {
  const problem = credentials.problemOfOwn({ nodeId: id, clusterId })
  if (problem === null) return
  const other = credentials.clusterId === '' ? '' : ', or give it the clusterId that the certificate names'
  const advice = `issue a certificate for this node${other}`
  throw new RaftError(
    'RAFT_INVALID_OPTION',
    withFiles(`The TcpTransport option tls.cert is not for '${id}': ${problem}; ${advice}.`, credentials.options),
  )
}

function stopped(): RaftError {
  return new RaftError('RAFT_STOPPED', 'This TcpTransport was stopped: each run needs a new one.')
}
