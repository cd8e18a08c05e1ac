// The RESP listener. Accepts clients up to the connection limits, creates their connections and shared state, and
// closes them. It plays no part in executing commands.
import type { AddressInfo, Server, Socket } from 'node:net'
import { createServer } from 'node:net'
import type { RaftNode } from 'helios-raft'
import type { Access } from '../access/access.js'
import type { Administration } from '../admin/administration.js'
import { type Address, formatAddress } from '../config/values.js'
import type { ClientDescriptors } from '../net/client-descriptors.js'
import type { ClientFaults } from '../net/client-faults.js'
import { protectedModeRefusal } from '../net/protected-mode.js'
import type { TlsTerminator } from '../net/tls-terminator.js'
import { SignatureVerifier } from '../net/signature-verifier.js'
import { BACKLOG } from '../node/backlog.js'
import { TurnBudget } from '../node/turn-budget.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import type { KvStateMachine } from '../state-machine/kv-state-machine.js'
import { OverloadDetector } from './backlog.js'
import { ClientMemory } from './client-memory.js'
import { RespConnection, type Shared } from './connection.js'
import { UPGRADE_WAIT_MS, StateMachineVersion } from './data-version.js'
import { COMMAND_BYTES, REJECT_LINGER_MS, LOGIN_MS, MAX_CONNECTIONS, SILENT_MS } from './limits.js'
import { Reader } from './reader.js'
import { newCounters, type RespHost, type RespSettings, type Session } from './session.js'
import { Transaction } from './transaction.js'

/** The subset of RaftNode that commands use. */
type KvNode = Pick<RaftNode<KvCommand, KvResult>, 'read' | 'replicas' | 'status' | 'isLeader' | 'leader'>

export interface RespServerOptions {
  readonly node: KvNode
  readonly writer: Shared['writer']
  readonly machine: KvStateMachine
  readonly admin: Administration
  readonly access: Access
  readonly readConsistency: RespSettings['readConsistency']
  readonly followerWrites: RespSettings['followerWrites']
  /** @defaultValue true */
  readonly isRaftEnabled?: boolean
  /** TLS termination in front of this server. */
  readonly door?: TlsTerminator | null | undefined
  /** File descriptor budget, shared with the other ports. @defaultValue no limit */
  readonly descriptors?: ClientDescriptors | undefined
  readonly version: string
  /** Returns the current log time, in ms. TTLs are relative to it. */
  readonly logTime: () => number
  /** Returns monotonic time, in ms. */
  readonly now: () => number
  /** Maximum size of a command in the log. @defaultValue COMMAND_BYTES */
  readonly commandBytes?: number
  /** @defaultValue 10,000 */
  readonly maxConnections?: number
  /**
   * How long the first command that needs a newer data version may wait for the upgrade, in ms.
   * @defaultValue UPGRADE_WAIT_MS
   */
  readonly riseMs?: number
  /** Receives client faults. @defaultValue not reported */
  readonly faults?: ClientFaults
  /** Reports an unexpected error. Must not throw. */
  readonly report: (error: unknown) => void
}

/** The mutable view of RespHost. Only the server modifies it. */
type MutableHost = RespHost & { settings: RespSettings; isLoading: boolean }

export class RespServer {
  readonly #options: RespServerOptions
  readonly #host: MutableHost
  readonly #shared: Shared
  readonly #server: Server
  readonly #connections = new Set<RespConnection>()
  /**
   * Client connections that are accepted but not read from until `serve` is called; null unless `holdClients` was
   * called.
   */
  #held: Socket[] | null = null
  #nextId = 1

  constructor(options: RespServerOptions) {
    const { node, writer, machine, logTime, now, faults } = options
    const turns = new TurnBudget({ now })
    this.#options = options
    this.#host = hostOf(options, this.#connections)
    this.#shared = {
      node,
      writer,
      reader: new Reader({ node, machine, turns, logTime, now }),
      turns,
      memory: new ClientMemory(),
      atWork: new Set(),
      lateness: new OverloadDetector(),
      faults,
    }
    this.#server = createServer({ allowHalfOpen: true }, (socket) => this.#accept(socket))
    options.access.onChange(() => this.#disconnectRevoked())
    options.door?.guard(this.#server)
    options.descriptors?.guard(this.#server, () => {
      this.#host.counters.connectionsReceived += 1
      this.#host.counters.connectionsRejected += 1
    })
  }

  /** Starts listening. Clients get LOADING until `serve` is called. Rejects with the system error. */
  listen(address: Address): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject)
      const { host, port } = address
      this.#server.listen({ port, backlog: BACKLOG, exclusive: true, ...(host === '' ? {} : { host }) }, () => {
        this.#server.off('error', reject)
        this.#host.settings = { ...this.#host.settings, port: (this.#server.address() as AddressInfo).port }
        // From now on, an error means that a connection could not be accepted (too many open files), and affects only
        // that connection.
        this.#server.on('error', (error) => this.#options.report(error))
        resolve()
      })
    })
  }

  /** Makes new clients wait until `serve` is called, instead of getting a LOADING error. */
  holdClients(): void {
    this.#held = []
  }

  /** Leaves the loading state and starts executing commands. */
  serve(): void {
    this.#host.isLoading = false
    this.#releaseClients()
  }

  /** Stops listening, replies to the commands already received, and closes all connections. Idempotent. */
  async close(): Promise<void> {
    this.#releaseClients()
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()))
    await Promise.all([...this.#connections].map((connection) => connection.drain()))
    await closed
  }

  /** Force-closes the connections that `close` is still waiting for. */
  destroy(): void {
    for (const connection of this.#connections) connection.destroy()
  }

  /** The port that the server listens on. */
  get port(): number {
    return this.#host.settings.port
  }

  /** The view of this server that commands and metrics use. */
  get host(): RespHost {
    return this.#host
  }

  /** Disconnects clients whose password was revoked, so that they must reconnect with a current one. */
  #disconnectRevoked(): void {
    for (const connection of this.#connections) {
      const { identity } = connection.session
      if (identity !== null && !this.#host.access.accepts(identity)) void connection.drain()
    }
  }

  /**
   * Frees a slot by closing the oldest connection that has sent no command or is unauthenticated. Returns false if
   * there is none.
   */
  #freeSlot(): boolean {
    for (const connection of this.#connections) {
      const { lastCommand, connectedAt, identity } = connection.session
      if (this.#host.now() - connectedAt < SILENT_MS) return false
      if (lastCommand !== '' && identity !== null) continue
      this.#connections.delete(connection)
      this.#host.counters.clientsEvicted += 1
      connection.destroy()
      return true
    }
    return false
  }

  #releaseClients(): void {
    const held = this.#held ?? []
    this.#held = null
    for (const socket of held) if (!socket.destroyed) this.#accept(socket)
  }

  #accept(socket: Socket): void {
    const { maxConnections = MAX_CONNECTIONS, descriptors, access, faults } = this.#options
    const refusal = access.isLoopbackOnly ? protectedModeRefusal(socket, faults) : null
    if (refusal !== null) return rejectConnection(socket, `DENIED ${refusal}`)
    if (this.#held !== null && this.#held.length < maxConnections) {
      this.#held.push(socket.on('error', () => socket.destroy()))
      return
    }
    this.#host.counters.connectionsReceived += 1
    const { size } = this.#connections
    const isFull = size >= maxConnections || (descriptors?.isExhausted(size) === true && !descriptors.reclaim())
    if (isFull && !this.#freeSlot()) {
      this.#host.counters.connectionsRejected += 1
      descriptors?.countRefusal()
      rejectConnection(socket, 'ERR max number of clients reached')
      return
    }
    const session: Session = {
      id: this.#nextId++,
      address: formatSocketAddress(socket.remoteAddress, socket.remotePort),
      localAddress: formatSocketAddress(socket.localAddress, socket.localPort),
      isEncrypted: 'encrypted' in socket,
      connectedAt: this.#options.now(),
      name: '',
      libraryName: '',
      libraryVersion: '',
      lastCommand: '',
      protocol: 2,
      isClosing: false,
      readConsistency: null,
      lastWriteIndex: 0,
      identity: this.#host.access.guest,
      heldBytes: 0,
      database: 0,
      transaction: new Transaction(this.#options.commandBytes),
      host: this.#host,
    }
    const connection = new RespConnection(socket, session, this.#shared)
    this.#connections.add(connection)
    socket.on('close', () => this.#connections.delete(connection))
    if (session.identity === null) startAuthTimeout(connection, socket)
  }
}

function hostOf(options: RespServerOptions, connections: ReadonlySet<RespConnection>): MutableHost {
  const { node, writer, machine, admin, access, version, now, report } = options
  const { readConsistency, followerWrites, commandBytes = COMMAND_BYTES, isRaftEnabled = true } = options
  const { maxConnections = MAX_CONNECTIONS, descriptors } = options
  const maxClients = Math.min(maxConnections, descriptors?.maxClients ?? maxConnections)
  const status: RespHost['status'] = () => node.status()
  return {
    version,
    settings: { port: 0, readConsistency, followerWrites, commandBytes, isRaftEnabled, maxClients },
    isLoading: true,
    machine,
    dataVersion: new StateMachineVersion(machine, { status, riseMs: options.riseMs ?? UPGRADE_WAIT_MS }),
    room: writer.room,
    admin,
    access,
    gatekeeper: new SignatureVerifier(access, () => status().id),
    counters: newCounters(),
    now,
    status,
    report,
    catchUp: async () => void (await node.read(() => null, { consistency: 'linearizable' })),
    replicas: (index, count, call) => node.replicas(index, count, call),
    sessions: () => Array.from(connections, ({ session }) => session),
  }
}

/** Sends the error without reading a command, and releases the socket even if the client doesn't close it. */
function rejectConnection(socket: Socket, error: string): void {
  socket.on('error', () => socket.destroy())
  socket.setTimeout(REJECT_LINGER_MS, () => socket.destroy())
  // Discard incoming data, or the socket never emits `end`.
  socket.resume()
  socket.end(`-${error}\r\n`)
}

/** Closes the connection unless it authenticates in time, so that unauthenticated clients can't occupy all slots. */
function startAuthTimeout(connection: RespConnection, socket: Socket): void {
  const timer = setTimeout(() => {
    if (connection.session.identity === null) void connection.drain()
  }, LOGIN_MS)
  socket.on('close', () => clearTimeout(timer))
}

/**
 * Formats a socket address as Redis shows it. A server that listens on all interfaces sees 10.0.0.1 as ::ffff:10.0.0.1,
 * so that prefix is stripped.
 */
function formatSocketAddress(host = '?', port = 0): string {
  return formatAddress({ host: host.replace(/^::ffff:(?=[\d.]+$)/, ''), port })
}
