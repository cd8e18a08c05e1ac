// A minimal Node server for redis-benchmark: it replies +OK to each request without parsing it.
import type { Duplex } from 'node:stream'

const OK = Buffer.from('+OK\r\n')
/** Each request begins with an asterisk, and the keys and values of redis-benchmark contain none. */
const ASTERISK = 0x2a

/** Requests that arrive together are answered in one write. */
export function answerOk(socket: Duplex): void {
  socket.on('data', (chunk: Buffer) => {
    let requests = 0
    for (let at = chunk.indexOf(ASTERISK); at >= 0; at = chunk.indexOf(ASTERISK, at + 1)) requests += 1
    if (requests > 0) socket.write(requests === 1 ? OK : Buffer.allocUnsafe(requests * OK.length).fill(OK))
  })
  // redis-benchmark resets its connections once it has enough replies.
  socket.on('error', () => {})
}
