// The network between the members: one TCP proxy for each direction of dialing, which can be slowed down.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { Transform } from 'node:stream'

export const HOST = '127.0.0.1'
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
    await once(server.listen(0, HOST), 'listening')
    return (server.address() as AddressInfo).port
  }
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
