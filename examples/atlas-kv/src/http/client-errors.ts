// Handles clients that send something other than HTTP to the HTTP port: they get Node's default response, and the fault is reported. RESP
// clients are answered in RESP, so that redis-cli shows what is wrong.
import { type Server, STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { ClientFaults } from '../net/client-faults.js'

const RESP_REFUSAL = '-ERR this port speaks HTTP, not RESP: Redis clients have a port of their own\r\n'
/** First byte of a TLS connection. */
const HANDSHAKE_RECORD = 0x16
/** `*`, the first byte of a RESP command. */
const STAR = 0x2a

/** Response status by parser error code. Other errors get 400. */
const STATUSES: ReadonlyMap<string | undefined, number> = new Map([
  ['ERR_HTTP_REQUEST_TIMEOUT', 408],
  ['HPE_CHUNK_EXTENSIONS_OVERFLOW', 413],
  ['HPE_HEADER_OVERFLOW', 431],
])

interface ClientError extends Error {
  readonly code?: string
  /** The parser's input, and how many bytes of it were parsed successfully. */
  readonly rawPacket?: Uint8Array
  readonly bytesParsed?: number
}

export function watchClientErrors(server: Server, faults: ClientFaults): void {
  server.on('clientError', (error: ClientError, socket: Socket) => {
    const { code, rawPacket, bytesParsed } = error
    // A disconnect or a timeout is not a protocol violation.
    const isFault = code?.startsWith('HPE_') === true && code !== 'HPE_INVALID_EOF_STATE'
    const first = isFault && bytesParsed === 0 ? rawPacket?.[0] : undefined
    if (first === STAR) faults.add('respToHttp', socket.remoteAddress)
    else if (first === HANDSHAKE_RECORD) faults.add('tlsToHttp', socket.remoteAddress)
    else if (isFault) faults.add('badHttp', socket.remoteAddress, error.message)
    // Don't write into the middle of a response.
    const { _httpMessage: answer } = socket as { readonly _httpMessage?: { readonly headersSent: boolean } | null }
    if (!socket.writable || answer?.headersSent === true) return void socket.destroy()
    const status = STATUSES.get(code) ?? 400
    const text = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`
    socket.end(first === STAR ? RESP_REFUSAL : text, () => socket.destroy())
  })
}
