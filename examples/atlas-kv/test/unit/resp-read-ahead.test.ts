// A client that sends before it reads. The socket is a fake, so that no test depends on the size of kernel buffers.
import { Duplex } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Server } from 'node:net'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { ClientFaults } from '../../src/net/client-faults.js'
import { InputQueue } from '../../src/resp/input-queue.js'
import { CLIENTS_BYTES, INPUT_BYTES, READ_AHEAD_MS, STALLED_MS } from '../../src/resp/limits.js'
import { accessOf, OPEN } from './access.js'
import { respServerOf } from './resp-socket.js'
import { SingleNode } from './single-node.js'

const VALUE_BYTES = 1_000_000
const bulk = (letter: string): string => `$${VALUE_BYTES}\r\n${letter.repeat(VALUE_BYTES)}\r\n`
const echo = (letter: string): Buffer => Buffer.from(`*2\r\n$4\r\nECHO\r\n${bulk(letter)}`)
const LETTERS = [...'abcdefg']

class FakeSocket extends Duplex {
  replies = ''
  readonly remoteAddress = '127.0.0.1'
  #finishWrite: (() => void) | undefined

  setNoDelay(): void {}
  setKeepAlive(): void {}
  setTimeout(_ms: number, listener?: () => void): void {
    if (listener) this.once('timeout', listener)
  }
  destroySoon(): void {
    this.end(() => this.destroy())
  }
  override _read(): void {}
  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.replies += chunk.toString('latin1')
    this.#finishWrite = done
  }

  /** Lets the client read one write of the server. */
  async readOnce(): Promise<void> {
    const finish = this.#finishWrite
    this.#finishWrite = undefined
    finish?.()
    await nextTurn()
  }

  async send(chunks: readonly Buffer[]): Promise<void> {
    for (const chunk of chunks) {
      this.push(chunk)
      await nextTurn()
    }
  }
}

function connect(access = OPEN) {
  const socket = new FakeSocket()
  const warnings: string[] = []
  const faults = new ClientFaults({ logger: { warn: (_, text) => void warnings.push(text) }, now: () => 0 })
  const door = { guard: (listener: Server) => listener.emit('connection', socket) }
  const server = respServerOf(new SingleNode(), { access, faults, door: door as never })
  server.serve()
  return { socket, server, warnings }
}

async function advance(ms: number): Promise<void> {
  vi.advanceTimersByTime(ms)
  await nextTurn()
}

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }))
afterEach(() => void vi.useRealTimers())

it('a pipeline is read ahead, unparsed, once its replies are blocked for a second, and is answered in order', {
  tags: 'slow',
}, async () => {
  const { socket, server } = connect()
  await socket.send(LETTERS.map(echo))
  socket.push(null)
  await advance(READ_AHEAD_MS - 1)
  expect(socket.readableLength).toBeGreaterThan(0)
  await advance(1)
  expect(socket.readableLength).toBe(0)
  expect(server.host.counters.commandsProcessed).toBe(1)
  while (!socket.destroyed) await socket.readOnce()
  expect(socket.replies === LETTERS.map(bulk).join('')).toBe(true)
})

it('a client that takes more than a second over one large reply, but keeps reading, stays under backpressure', async () => {
  const { socket } = connect()
  await socket.send(LETTERS.map(echo))
  expect(socket.replies.length).toBeLessThan(VALUE_BYTES)
  await advance(READ_AHEAD_MS - 1)
  await socket.readOnce()
  await advance(READ_AHEAD_MS - 1)
  expect(socket.isPaused()).toBe(true)
})

it('backpressure returns when a client that was read ahead begins to read', async () => {
  const { socket } = connect()
  await socket.send(LETTERS.map(echo))
  await advance(READ_AHEAD_MS)
  expect(socket.isPaused()).toBe(false)
  await socket.readOnce()
  expect(socket.isPaused()).toBe(true)
})

it('a client that has not logged in is never read ahead', async () => {
  const { socket } = connect(await accessOf({ password: 'secret' }))
  await socket.send([Buffer.from('GET a\n'.repeat(3_000)), Buffer.alloc(INPUT_BYTES + 1, 'GET a\n')])
  expect(socket.writableNeedDrain).toBe(true)
  await advance(READ_AHEAD_MS)
  expect(socket.isPaused()).toBe(true)
})

it('a server that is closing reads no client ahead', async () => {
  const { socket, server } = connect()
  await socket.send([echo('a')])
  const closed = server.close()
  await advance(READ_AHEAD_MS)
  expect(socket.isPaused()).toBe(true)
  server.destroy()
  await closed
})

it('a client that reads nothing for a minute is disconnected with a logged reason', async () => {
  const { socket, warnings } = connect()
  await socket.send([echo('a')])
  await advance(STALLED_MS)
  expect(socket.destroyed).toBe(true)
  expect(warnings).toEqual([expect.stringContaining('unread for a minute')])
})

it.each([
  ['within a command', '*1\r\n$4\r\nPI', [expect.stringContaining('within a command')]],
  ['between commands', 'PING\r\n', []],
])('a client that times out %s is disconnected, and only an incomplete command is logged', async (_, input, logged) => {
  const { socket, warnings } = connect()
  await socket.send([Buffer.from(input)])
  socket.emit('timeout')
  expect(socket.destroyed).toBe(true)
  expect(warnings).toEqual(logged)
})

it('a pipeline beyond the memory of all clients ends its connection with a logged reason', {
  tags: 'slow',
}, async () => {
  const { socket, warnings } = connect()
  const command = echo('a')
  await socket.send([command])
  await advance(READ_AHEAD_MS)
  await socket.send(Array.from({ length: CLIENTS_BYTES / VALUE_BYTES - 3 }, () => command))
  expect(socket.destroyed).toBe(false)
  await socket.send([command, command, command, command])
  expect(socket.destroyed).toBe(true)
  expect(warnings).toEqual([expect.stringContaining('exceeded 512 MiB')])
})

it('InputQueue keeps many small chunks in one block', () => {
  const queue = new InputQueue()
  for (const letter of LETTERS) queue.push(Buffer.from(letter))
  expect(queue.shift()?.toString()).toBe(LETTERS.join(''))
  expect(queue.sizeBytes).toBe(0)
})
