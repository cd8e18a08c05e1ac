// Connection behaviour that real sockets can't reproduce on demand: here the kernel never accepts a byte.
import { Duplex } from 'node:stream'
import { describe, expect, it } from 'vitest'
import { Connection, type ConnectionOwner, type CloseReason } from '../../../src/transports/tcp/connection.js'
import { makeFrame } from '../../../src/transports/tcp/frame.js'
import { MAX_QUEUED_BEFORE_PONG_BYTES, MUTE_SWEEPS, SILENT_SWEEPS } from '../../../src/transports/tcp/limits.js'
import { platformOf } from '../../../src/transports/tcp/platform.js'

/** A socket whose writes don't complete until `release` is called. */
class StuckSocket extends Duplex {
  readonly remoteAddress = '10.0.0.1'
  readonly remotePort = 7
  readonly written: Buffer[] = []
  #onTaken: (() => void) | null = null
  override _read(): void {}
  override _write(chunk: Buffer, _: string, onTaken: () => void): void {
    this.written.push(chunk)
    this.#onTaken = onTaken
  }

  release(): void {
    this._write = (chunk: Buffer, _: string, onTaken: () => void) => {
      this.written.push(chunk)
      onTaken()
    }
    this.#onTaken?.()
  }
}

function connection(): { socket: StuckSocket; connection: Connection; endings: CloseReason[] } {
  const socket = new StuckSocket()
  const endings: CloseReason[] = []
  const owner: ConnectionOwner = {
    platform: platformOf({}),
    maxPayloadBytes: 1000,
    ownHello: () => new Uint8Array(10),
    accept: () => 'b',
    onHint: () => undefined,
    onStopNotice: () => undefined,
    onEstablished: () => undefined,
    onMessage: () => undefined,
    onEnded: (_, ending) => void endings.push(ending),
  }
  return {
    socket,
    connection: new Connection(Object.assign(socket, { destroySoon: () => void socket.destroy() }), null, owner),
    endings,
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

describe('Connection', () => {
  it('Connection frees a disposable frame only once the socket has taken it, and never a shared frame', async () => {
    const { socket, connection: each } = connection()
    const disposable = new Uint8Array(65_536)
    const shared = new Uint8Array(65_536)
    each.send(disposable, true)
    each.send(shared)
    await turn()
    expect(disposable.length).toBe(65_536)

    socket.release()
    await turn()
    expect([disposable.length, shared.length, each.queuedBytes]).toEqual([0, 65_536, 0])
  })

  it('Connection bounds its queued pongs for a peer that pings and never reads (H93)', { tags: 'slow' }, async () => {
    const { socket, connection: each } = connection()
    socket.push(makeFrame('controlHello', new Uint8Array(5)))
    const pings = Buffer.concat(Array.from({ length: 1000 }, () => makeFrame('ping')))
    for (let round = 0; round < 20; round += 1) {
      socket.push(pings)
      await turn()
    }
    expect(each.isEstablished).toBe(true)
    expect(each.queuedBytes).toBeGreaterThan(MAX_QUEUED_BEFORE_PONG_BYTES / 2)
    expect(each.queuedBytes).toBeLessThanOrEqual(MAX_QUEUED_BEFORE_PONG_BYTES + 12)
  })

  it('a TCP connection defers pong replies while its send queue is full, and sends them once the queue has drained', async () => {
    const { socket, connection: each } = connection()
    socket.push(makeFrame('controlHello', new Uint8Array(5)))
    socket.push(makeFrame('pong'))
    await turn()
    each.send(new Uint8Array(MAX_QUEUED_BEFORE_PONG_BYTES))
    for (let ping = 0; ping < 3; ping += 1) socket.push(makeFrame('ping'))
    await turn()
    socket.release()
    await turn()
    each.sweep()
    await turn()
    const pongs = socket.written.filter((chunk) => makeFrame('pong').every((byte, at) => byte === chunk[at]))
    expect(pongs).toHaveLength(3)
  })

  it('a TCP connection keeps sending pings while a large frame arrives slowly, and still times out if the frame stops arriving (H95)', async () => {
    const { socket, connection: each, endings } = connection()
    socket.release()
    socket.push(makeFrame('controlHello', new Uint8Array(5)))
    socket.push(makeFrame('pong'))
    const pingCount = () => socket.written.filter((chunk) => chunk.equals(makeFrame('ping'))).length
    for (const byte of makeFrame('message', new Uint8Array(100)).subarray(0, 10 * MUTE_SWEEPS)) {
      socket.push(Uint8Array.of(byte))
      await turn()
      each.sweep()
    }
    await turn()
    expect(pingCount()).toBe(10)
    for (let sweeps = 1; sweeps < SILENT_SWEEPS; sweeps += 1) each.sweep()
    expect(endings).toEqual([])
    each.sweep()
    expect(endings).toMatchObject([{ counter: 'silentPeers' }])
  })

  it("a TCP connection's queuedBytes counts both its own buffer and bytes written to the socket that the kernel has not yet accepted", async () => {
    const { connection: each } = connection()
    each.send(new Uint8Array(100))
    expect(each.queuedBytes).toBe(100)
    await turn()
    each.send(new Uint8Array(30))
    expect(each.queuedBytes).toBe(130)
  })

  it.each([
    ['ECONNRESET', 'reset'],
    ['EPIPE', 'reset'],
    ['ETIMEDOUT', 'closed'],
    ['EHOSTUNREACH', 'closed'],
  ] as const)(
    "Connection distinguishes a peer's reset from a network failure: %s is reported as '%s'",
    async (code, status) => {
      const { socket, endings } = connection()
      socket.destroy(Object.assign(new Error(code), { code }))
      await turn()
      expect(endings).toEqual([{ status, counter: null, reason: code }])
    },
  )
})
