// A minimal RESP2 client for the demo: one connection, with replies in call order. In production, use ioredis or
// node-redis, which reconnect.
import type { Socket } from 'node:net'
import { dial } from '../net/outbound.js'
import { type Reply, ReplyParser } from './reply-parser.js'

export type { Reply }

/** Maximum number of calls awaiting a reply. */
const MAX_CALLS = 1024

interface Call {
  readonly resolve: (reply: Reply) => void
  readonly reject: (error: Error) => void
}

export class RespClient {
  readonly #socket: Socket
  readonly #calls: Call[] = []
  readonly #parser = new ReplyParser()
  #error: Error | null = null

  private constructor(socket: Socket) {
    this.#socket = socket
    socket.setNoDelay(true)
    socket.on('data', (chunk: Buffer) => this.#receive(chunk))
    socket.on('error', (error) => this.#fail(error))
    socket.on('close', () => this.#fail(new Error('the connection was closed')))
  }

  static connect(port: number, host = '127.0.0.1'): Promise<RespClient> {
    return RespClient.over(dial(null, { address: { host, port }, id: null }))
  }

  /** Creates a client on an existing connection, which may use TLS. */
  static async over(socket: Promise<Socket>): Promise<RespClient> {
    return new RespClient(await socket)
  }

  /** Sends a command and resolves with its reply. Rejects if the connection is lost before the reply arrives. */
  call(...args: readonly string[]): Promise<Reply> {
    if (this.#error !== null) return Promise.reject(this.#error)
    if (this.#calls.length >= MAX_CALLS) return Promise.reject(new Error(`more than ${MAX_CALLS} calls are open`))
    const parts = args.map((arg) => `$${Buffer.byteLength(arg)}\r\n${arg}\r\n`)
    return new Promise((resolve, reject) => {
      this.#calls.push({ resolve, reject })
      this.#socket.write(`*${args.length}\r\n${parts.join('')}`)
    })
  }

  close(): void {
    this.#socket.destroy()
  }

  #receive(chunk: Buffer): void {
    if (this.#error !== null) return
    try {
      for (const reply of this.#parser.push(chunk)) {
        const call = this.#calls.shift()
        if (call === undefined) throw new Error('the server sent an unsolicited reply')
        call.resolve(reply)
      }
    } catch (error) {
      // Replies can no longer be matched to calls.
      this.#fail(error instanceof Error ? error : new Error(String(error)))
      this.#socket.destroy()
    }
  }

  #fail(error: Error): void {
    this.#error ??= error
    for (const call of this.#calls.splice(0)) call.reject(error)
  }
}
