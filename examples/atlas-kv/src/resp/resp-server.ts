// The RESP listener: it creates a connection for each client, within the limits, and closes them. It creates their shared state, and takes
// no part in any command.
import type { AddressInfo, Server, Socket } from 'node:net'
import { createServer } from 'node:net'
import type { RaftNode } from 'helios-raft'
import type { Access } from '../access/access.js'
import type { Administration } from '../admin/administration.js'
import { type Address, formatAddress } from '../config/values.js'
import type { ClientDescriptors } from '../doors/client-descriptors.js'
import type { ClientFaults } from '../doors/client-faults.js'
import type { Door } from '../doors/door.js'
import { Gatekeeper } from '../doors/gatekeeper.js'
import { BACKLOG } from '../node/backlog.js'
import { TurnBudget } from '../node/turn-budget.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import type { KvStateMachine } from '../state-machine/kv-state-machine.js'
import { Lateness } from './backlog.js'
import { ClientMemory } from './client-memory.js'
import { RespConnection, type Shared } from './connection.js'
import { RISE_MS, VersionOfMachine } from './data-version.js'
import { COMMAND_BYTES, FAREWELL_MS, LOGIN_MS, MAX_CONNECTIONS, SILENT_MS } from './limits.js'
import { Reader } from './reader.js'
import { newCounters, type RespHost, type RespSettings, type Session } from './session.js'
import { Transaction } from './transaction.js'

/** The calls of RaftNode that commands become. */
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
  /** TLS in front of it. */
  readonly door?: Door | null | undefined
  /** Shared with the other ports. @defaultValue no limit */
  readonly descriptors?: ClientDescriptors | undefined
  readonly version: string
  /** Log time now, ms. TTLs are counted from it. */
  readonly logTime: () => number
  /** Ms of a monotonic clock. */
  readonly now: () => number
  /** Largest command of the log. @defaultValue COMMAND_BYTES */
  readonly commandBytes?: number
  /** @defaultValue 10,000 */
  readonly maxConnections?: number
  /** How long the first command that needs a newer version of the data may wait for it, ms. @defaultValue RISE_MS */
  readonly riseMs?: number
  /** Receives client faults. @defaultValue not reported */
  readonly faults?: ClientFaults
  /** Takes unexpected errors. Never throws. */
  readonly report: (error: unknown) => void
}

/** As the server has it, which alone changes it. */
type OwnHost = RespHost & { settings: RespSettings; isLoading: boolean }

export class RespServer {
  readonly #options: RespServerOptions
  readonly #host: OwnHost
  readonly #shared: Shared
  readonly #server: Server
  readonly #connections = new Set<RespConnection>()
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
      lateness: new Lateness(),
      faults,
    }
    this.#server = createServer({ allowHalfOpen: true }, (socket) => this.#accept(socket))
    options.access.onChange(() => this.#endWithdrawn())
    options.door?.guard(this.#server)
    options.descriptors?.guard(this.#server, () => {
      this.#host.counters.connectionsReceived += 1
      this.#host.counters.connectionsRejected += 1
    })
  }

  /** Answers LOADING until `serve`. Rejects with the system's error. */
  listen(address: Address): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject)
      const { host, port } = address
      this.#server.listen({ port, backlog: BACKLOG, exclusive: true, ...(host === '' ? {} : { host }) }, () => {
        this.#server.off('error', reject)
        this.#host.settings = { ...this.#host.settings, port: (this.#server.address() as AddressInfo).port }
        // From here on an error means that a connection could not be accepted (too many open files), and concerns only
        // that one.
        this.#server.on('error', (error) => this.#options.report(error))
        resolve()
      })
    })
  }

  /** From now on commands are run. */
  serve(): void {
    this.#host.isLoading = false
  }

  /** Stops listening, answers the commands that have arrived, and closes. Idempotent. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()))
    await Promise.all([...this.#connections].map((connection) => connection.drain()))
    await closed
  }

  /** Ends what `close` still waits for. */
  destroy(): void {
    for (const connection of this.#connections) connection.destroy()
  }

  /** The port that it listens on. */
  get port(): number {
    return this.#host.settings.port
  }

  /** What commands and metrics see of it. */
  get host(): RespHost {
    return this.#host
  }

  /** Clients whose password is revoked have to reconnect with their current one. */
  #endWithdrawn(): void {
    for (const connection of this.#connections) {
      const { identity } = connection.session
      if (identity !== null && !this.#host.access.accepts(identity)) void connection.drain()
    }
  }

  /** Closes the oldest connection that has only occupied a slot, or is unauthenticated; false if there is none. */
  #makePlace(): boolean {
    for (const connection of this.#connections) {
      const { lastCommand, connectedAt, identity } = connection.session
      if (this.#host.now() - connectedAt < SILENT_MS) return false
      if (lastCommand !== '' && identity !== null) continue
      this.#connections.delete(connection)
      connection.evict()
      return true
    }
    return false
  }

  #accept(socket: Socket): void {
    this.#host.counters.connectionsReceived += 1
    const { maxConnections = MAX_CONNECTIONS, descriptors } = this.#options
    const { size } = this.#connections
    if ((size >= maxConnections || descriptors?.isShort(size) === true) && !this.#makePlace()) {
      this.#host.counters.connectionsRejected += 1
      descriptors?.countRefusal()
      turnAway(socket)
      return
    }
    const session: Session = {
      id: this.#nextId++,
      address: endOf(socket.remoteAddress, socket.remotePort),
      localAddress: endOf(socket.localAddress, socket.localPort),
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
    if (session.identity === null) endStranger(connection, socket)
  }
}

function hostOf(options: RespServerOptions, connections: ReadonlySet<RespConnection>): OwnHost {
  const { node, writer, machine, admin, access, version, now, report } = options
  const { readConsistency, followerWrites, commandBytes = COMMAND_BYTES, isRaftEnabled = true } = options
  const { maxConnections = MAX_CONNECTIONS, descriptors } = options
  const maxClients = Math.min(maxConnections, descriptors?.mostServed ?? maxConnections)
  const status: RespHost['status'] = () => node.status()
  return {
    version,
    settings: { port: 0, readConsistency, followerWrites, commandBytes, isRaftEnabled, maxClients },
    isLoading: true,
    machine,
    dataVersion: new VersionOfMachine(machine, { status, riseMs: options.riseMs ?? RISE_MS }),
    room: writer.room,
    admin,
    access,
    gatekeeper: new Gatekeeper(access, () => status().id),
    counters: newCounters(),
    now,
    status,
    report,
    catchUp: async () => void (await node.read(() => null, { consistency: 'linearizable' })),
    replicas: (index, count, call) => node.replicas(index, count, call),
    sessions: () => Array.from(connections, ({ session }) => session),
  }
}

/** The server is full: tells the client why, and releases the socket whether or not the client does. */
function turnAway(socket: Socket): void {
  socket.on('error', () => socket.destroy())
  socket.setTimeout(FAREWELL_MS, () => socket.destroy())
  // What was sent has to be read, or its end is never seen.
  socket.resume()
  socket.end('-ERR max number of clients reached\r\n')
}

/** Unauthenticated clients must not take all slots. */
function endStranger(connection: RespConnection, socket: Socket): void {
  const timer = setTimeout(() => {
    if (connection.session.identity === null) void connection.drain()
  }, LOGIN_MS)
  socket.on('close', () => clearTimeout(timer))
}

/** An end of a connection as Redis shows it. A server on all interfaces sees 10.0.0.1 as ::ffff:10.0.0.1. */
function endOf(host = '?', port = 0): string {
  return formatAddress({ host: host.replace(/^::ffff:(?=[\d.]+$)/, ''), port })
}
