// A RESP server backed by a single node, and a client on a real socket, for connection-level tests.
import type { Socket } from 'node:net'
import { RespServer, type RespServerOptions } from '../../src/resp/resp-server.js'
import { OPEN } from './access.js'
import type { SingleNode } from './single-node.js'

/** Creates a RESP server for the node. Reported errors are thrown unless `changes` overrides `report`. */
export function respServerOf(node: SingleNode, changes: Partial<RespServerOptions>): RespServer {
  return new RespServer({
    node: node as never,
    writer: node.writer,
    machine: node.machine,
    admin: node.admin,
    access: OPEN,
    readConsistency: 'linearizable',
    followerWrites: 'forward',
    version: '0.2.0',
    logTime: () => node.wallTime(),
    now: () => 0,
    report: (error) => {
      throw error
    },
    ...changes,
  })
}

export class Client {
  text = ''
  closed = false
  readonly socket: Socket
  readonly #waiting = new Set<() => void>()

  constructor(socket: Socket) {
    this.socket = socket
    const wake = (): void => {
      for (const resolve of this.#waiting) resolve()
    }
    socket.on('data', (chunk: Buffer) => {
      this.text += chunk.toString('latin1')
      wake()
    })
    socket.on('error', () => {})
    for (const event of ['end', 'close']) {
      socket.on(event, () => {
        this.closed = true
        wake()
      })
    }
  }

  /** Resolves with the text received so far, once `isDone` returns true or the connection closes. */
  async until(isDone: (text: string) => boolean): Promise<string> {
    while (!isDone(this.text) && !this.closed) {
      await new Promise<void>((resolve) => this.#waiting.add(resolve))
    }
    return this.text
  }

  async exchange(request: string, end: string): Promise<string> {
    this.text = ''
    this.socket.write(request, 'latin1')
    return this.until((text) => text.endsWith(end))
  }
}
