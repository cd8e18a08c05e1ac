// The network between the members: one TCP proxy for each direction of dialing, which can be slowed down.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { Transform } from 'node:stream'

export const HOST = '127.0.0.1'
/** Below the ephemeral range, so that no outgoing connection takes the port of a member that is down. */
const [MIN_PORT, MAX_PORT] = [10_240, 32_000] as const
/** 2 Mbit/s for each connection. That is less than the steady load, so the member falls behind. */
const SLOW = { bytesPerMs: 250, delayMs: 40 }

export class Links {
  /** The id of the member whose links are slow; null for none. */
  slowMember: string | null = null

  /** Opens a proxy for connections from `from` to `to`, and returns its port. It runs until the process exits. */
  async open(from: string, to: { readonly id: string; readonly port: number }): Promise<number> {
    const isSlow = (): boolean => this.slowMember === from || this.slowMember === to.id
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ host: HOST, port: to.port, noDelay: true })
      forward({ source: near, sink: far }, isSlow)
      forward({ source: far, sink: near }, isSlow)
    })
    await listen(server, 0)
    return (server.address() as AddressInfo).port
  }
}

/** Returns a free port that isn't among `taken`. */
export async function freePort(taken: readonly number[]): Promise<number> {
  for (;;) {
    const port = MIN_PORT + Math.floor(Math.random() * (MAX_PORT - MIN_PORT))
    if (taken.includes(port)) continue
    const server = createServer()
    try {
      await listen(server, port)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') continue
      throw error
    }
    await once(server.close(), 'close')
    return port
  }
}

async function listen(server: Server, port: number): Promise<void> {
  await once(server.listen(port, HOST), 'listening')
}

function forward({ source, sink }: { readonly source: Socket; readonly sink: Socket }, isSlow: () => boolean): void {
  const throttle = new Transform({
    transform(piece: Buffer, _encoding, done) {
      if (isSlow()) setTimeout(done, Math.max(SLOW.delayMs, piece.length / SLOW.bytesPerMs), null, piece)
      else done(null, piece)
    },
  })
  source.pipe(throttle).pipe(sink)
  source.on('error', () => sink.destroy())
  // Discard what can no longer be delivered. A paused source would never see its own end.
  sink.on('close', () => source.unpipe(throttle).resume())
}
