// Helpers for the TcpTransport tests: a node that only records what it receives, raw sockets, and hand-built frames, so
// that the format is checked against something that isn't the code under test.
import { connect, createServer, type Server, type Socket } from 'node:net'
import { crc32 } from 'node:zlib'
import { RaftError, type Message, type TransportLocal } from 'helios-raft'
import { TcpTransport, type TcpTransportOptions } from 'helios-raft/tcp'
// oxlint-disable-next-line helios/public-only -- no public option replaces the timers of a transport
import { platformOf, TCP_PLATFORM, type TcpPlatform } from '../../../src/transports/tcp/platform.js'
import { poll } from '../../support/poll.mjs'
import { append } from '../../support/solo-core.js'

export const KIND = { controlHello: 0, bulkHello: 1, message: 2, ping: 3, pong: 4, refused: 5 } as const

/**
 * Builds a frame from the specification: "HR", version 1, kind, length, and a CRC-32 of these fields and the payload.
 */
export function frame(kind: number, payload: Uint8Array = new Uint8Array(0)): Buffer {
  const header = Buffer.alloc(12)
  header.write('HR')
  header[2] = 1
  header[3] = kind
  header.writeUInt32BE(payload.byteLength, 4)
  header.writeUInt32BE(crc32(payload, crc32(header.subarray(0, 8))), 8)
  return Buffer.concat([header, payload])
}

/** The hello of these tests: opaque to a transport. */
export function hello(id: string, lane: 'control' | 'bulk' = 'control'): Buffer {
  return frame(lane === 'bulk' ? KIND.bulkHello : KIND.controlHello, Buffer.from(`hello ${id}`))
}

/** Builds a control lane hello from the specification, with the boot count of node `id`. */
export function helloWithBootCount(id: string, bootCount: number): Buffer {
  const versions = Buffer.from([1, 0, 1, 0, 1])
  const clusterId = 'c'
  const nonce = 'n'
  const storeId = 's'
  const bootstrapDigest = ''
  const texts = [clusterId, nonce, id, storeId, bootstrapDigest].map(
    (text) => `${String.fromCharCode(text.length)}${text}`,
  )
  const numbers = Buffer.alloc(18)
  numbers.writeBigUInt64BE(BigInt(bootCount), 0)
  numbers.writeBigUInt64BE(1n, 8)
  return frame(KIND.controlHello, Buffer.concat([Buffer.from('HELR'), versions, Buffer.from(texts.join('')), numbers]))
}

/** Polls until the condition holds; throws after ten seconds. */
export async function until(condition: () => boolean, what: string): Promise<void> {
  // These tests may fake `setTimeout`.
  const pause = () => new Promise((resolve) => setImmediate(resolve))
  await poll(condition, { description: what, timeoutMs: 10_000, pause, retryOnError: false })
}

/** Options of a transport whose timers fire only when the test advances its fake ones, and never because real time has passed. */
export function onFakeTimersOnly(): Partial<TcpTransportOptions> {
  const after: TcpPlatform['after'] = (ms, fire) => {
    const timer = setTimeout(fire, ms)
    return { cancel: () => clearTimeout(timer) }
  }
  return { [TCP_PLATFORM]: { ...platformOf({}), after, now: () => performance.now() } } as Partial<TcpTransportOptions>
}

export function control(number: number): Message {
  return { type: 'readIndexRequest', term: 1, boot: 1, number, byLease: false }
}

export function bulk(number: number, sizeBytes: number): Message {
  return {
    type: 'proposeRequest',
    term: 1,
    boot: 1,
    number,
    entryType: 'command',
    commands: [new Uint8Array(sizeBytes)],
  }
}

/**
 * Returns a large AppendEntries. Raft retransmits it, so a full queue drops it. A `bulk` message would get extra queue
 * space instead.
 */
export function entries(sizeBytes: number): Message {
  const entry = { index: 1, term: 1, type: 'command', timestamp: 0, data: new Uint8Array(sizeBytes) } as const
  return append({ term: 1, entries: [entry] })
}

export class Node implements TransportLocal {
  readonly clusterId = 'c'
  readonly storeId = 's'
  readonly id: string
  readonly transport: TcpTransport
  readonly received: string[] = []
  readonly statuses: string[] = []
  readonly warnings: string[] = []
  readonly refused = new Set<string>()

  constructor(id: string, options: Partial<TcpTransportOptions> = {}) {
    this.id = id
    const onWarning = (warning: string): void => void this.warnings.push(warning)
    this.transport = new TcpTransport({ listen: '127.0.0.1:0', onWarning, ...options })
  }

  get hello(): Uint8Array<ArrayBuffer> {
    return new TextEncoder().encode(`hello ${this.id}`)
  }

  accept(bytes: Uint8Array): string {
    const match = /^hello (\S+)$/.exec(new TextDecoder().decode(bytes))
    const id = match?.[1]
    if (id === undefined) throw new RaftError('RAFT_CORRUPTION', 'this is no hello')
    if (this.refused.has(id)) throw new RaftError('RAFT_IDENTITY', `'${id}' is not welcome`)
    return id
  }

  receive(from: string, message: Message): void {
    this.received.push(`${from} ${message.type} ${'number' in message ? message.number : ''}`)
  }

  peerStatus(id: string, status: string): void {
    this.statuses.push(`${id} ${status}`)
  }

  get address(): string {
    return this.transport.address
  }

  send(to: Node, message: Message): void {
    this.transport.send({ id: to.id, address: to.address }, message)
  }
}

/** A test node that sends a real node's hello, which includes its cluster id. */
export class Member extends Node {
  /** Ids of the peers whose hellos were passed to `accept`. */
  readonly helloSenders: string[] = []

  override get hello(): Uint8Array<ArrayBuffer> {
    return new Uint8Array(helloWithBootCount(this.id, 1).subarray(12))
  }

  /** The id follows the magic number, the versions, the cluster id 'c' and the nonce 'n'. */
  override accept(bytes: Uint8Array): string {
    const id = Buffer.from(bytes).toString('latin1', 14, 14 + bytes[13]!)
    this.helloSenders.push(id)
    return super.accept(new TextEncoder().encode(`hello ${id}`))
  }

  /** Starts a member, and adds a function that stops it to `cleanups`. */
  static async start(id: string, options: Partial<TcpTransportOptions>, cleanups: (() => unknown)[]): Promise<Member> {
    const member = new Member(id, options)
    cleanups.push(() => member.transport.stop())
    await member.transport.start(member)
    return member
  }
}

/** A raw socket that the test controls. */
export class RawSocket {
  readonly socket: Socket
  received: Buffer = Buffer.alloc(0)
  chunks = 0
  isClosed = false

  constructor(socket: Socket) {
    this.socket = socket
    socket.on('data', (chunk: Buffer) => {
      this.received = Buffer.concat([this.received, chunk])
      this.chunks += 1
    })
    socket.on('error', () => undefined)
    socket.once('close', () => {
      this.isClosed = true
    })
  }

  static async to(address: string, localAddress = '127.0.0.1'): Promise<RawSocket> {
    const port = Number(address.split(':').at(-1))
    const socket = connect({ host: '127.0.0.1', port, localAddress, noDelay: true })
    const stranger = new RawSocket(socket)
    await until(() => !socket.connecting, 'the stranger is connected')
    return stranger
  }

  /**
   * Connects and completes the handshake as a peer: sends a hello, receives the node's, and confirms it with a pong.
   */
  static async accepted(node: Node, id: string, lane: 'control' | 'bulk' = 'control'): Promise<RawSocket> {
    const stranger = await RawSocket.to(node.address)
    stranger.socket.write(hello(id, lane))
    await until(() => stranger.received.equals(hello(node.id, lane)), 'the node has said hello')
    stranger.socket.write(frame(KIND.pong))
    stranger.received = Buffer.alloc(0)
    return stranger
  }

  /** Responds to every ping from now on, once each. */
  answerPings(): void {
    let answered = 0
    this.socket.on('data', () => {
      const pings = this.kinds.filter((kind) => kind === KIND.ping).length
      for (; answered < pings; answered += 1) this.socket.write(frame(KIND.pong))
    })
  }

  get kinds(): number[] {
    const kinds: number[] = []
    for (let offset = 0; offset + 12 <= this.received.length;) {
      kinds.push(this.received[offset + 3] ?? -1)
      offset += 12 + this.received.readUInt32BE(offset + 4)
    }
    return kinds
  }
}

/** A raw server whose connections the test controls. */
export class RawServer {
  readonly accepted: RawSocket[] = []
  readonly #server: Server

  private constructor(onAccept: (stranger: RawSocket) => void) {
    this.#server = createServer({ noDelay: true }, (socket) => {
      const stranger = new RawSocket(socket)
      this.accepted.push(stranger)
      onAccept(stranger)
    })
  }

  static async listen(onAccept: (stranger: RawSocket) => void = () => undefined): Promise<RawServer> {
    const server = new RawServer(onAccept)
    await new Promise<void>((resolve) => {
      server.#server.listen(0, '127.0.0.1', resolve)
    })
    return server
  }

  /** Starts a server that responds to each hello as node `id`, and to each ping. */
  static answering(id: string): Promise<RawServer> {
    return RawServer.listen((stranger) => {
      stranger.socket.once('data', (chunk: Buffer) => {
        stranger.socket.write(hello(id, chunk[3] === KIND.bulkHello ? 'bulk' : 'control'))
        stranger.answerPings()
      })
    })
  }

  get address(): string {
    const bound = this.#server.address()
    return `127.0.0.1:${typeof bound === 'object' && bound !== null ? bound.port : 0}`
  }

  close(): Promise<void> {
    for (const { socket } of this.accepted) socket.destroy()
    return new Promise((resolve) => {
      this.#server.close(() => resolve())
    })
  }
}
