// TLS termination in front of the servers: which connections are accepted, what refused clients are told, and how long
// a pending connection may hold a slot.
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { createHash, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { request } from 'node:https'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { afterEach, beforeAll, describe, expect, it } from 'vitest'
import { fillDirectory } from '../../../../test/support/certificates.js'
import { Certificates } from '../../src/net/certificates.js'
import { certificateExpiry } from '../../src/net/certificate-expiry.js'
import { ClientFaults } from '../../src/net/client-faults.js'
import { TlsTerminator } from '../../src/net/tls-terminator.js'
import { HOW_TO_SAVE, OTHER_ENCODINGS } from '../../../../test/support/encodings.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

let directory = ''
let files = { cert: '', key: '', ca: '' }
let other = { cert: '', key: '' }
const ends: (() => unknown)[] = []

beforeAll(async () => {
  directory = tempDirectory('atlas-door-')
  await fillDirectory({ directory, nodes: ['node-1', 'node-2'], days: 1, newKeys: false })
  const pair = (node: string) => ({ cert: join(directory, `${node}.crt`), key: join(directory, `${node}.key`) })
  files = { ...pair('node-1'), ca: join(directory, 'ca.crt') }
  other = pair('node-2')
})

afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end()
})

interface Line {
  readonly message: string
  readonly fields: object
}

/** Starts an echo server behind a `TlsTerminator`. */
async function open(options: {
  takesPlain?: boolean
  handshakeMs?: number
  maxWaiting?: number
  lookMs?: number
  files?: typeof files
}) {
  const lines: Line[] = []
  const log = (fields: object, message: string): void => void lines.push({ message, fields })
  const logger = { debug: log, info: log, warn: log, error: log }
  const certificates = new Certificates({ files: options.files ?? files, logger, lookMs: options.lookMs })
  const { takesPlain = false, handshakeMs, maxWaiting } = options
  const door = new TlsTerminator({
    certificates,
    takesPlain,
    refusal: 'speak TLS\n',
    faults: new ClientFaults({ logger, now: () => 0 }),
    handshakeMs,
    maxWaiting,
  })
  // `accepted` resolves when the terminator passes a connection to the server, not when the client connects.
  let accept: (value?: unknown) => void = () => {}
  const accepted = new Promise((resolve) => {
    accept = resolve
  })
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    accept()
    socket.on('error', () => socket.destroy())
    socket.on('data', (data) => socket.write(data))
    socket.on('end', () => socket.end())
  })
  door.guard(server)
  ends.push(async () => {
    certificates.stop()
    door.close()
    await new Promise((resolve) => server.close(resolve))
  })
  return { lines, certificates, accepted, port: await listening(server) }
}

async function listening(server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return (server.address() as AddressInfo).port
}

async function secure(port: number, options = {}): Promise<TLSSocket> {
  const socket = connectTls({ port, host: '127.0.0.1', ca: readFileSync(files.ca), ...options })
  ends.push(() => socket.destroy())
  await new Promise((resolve, reject) => socket.once('secureConnect', resolve).once('error', reject))
  return socket
}

/**
 * Sends a text, and resolves with a response of the same length, or with whatever arrived before the connection closed.
 */
async function echo(socket: Socket, text: string): Promise<string> {
  let seen = ''
  socket.on('error', () => {})
  socket.write(text)
  return new Promise((resolve) => {
    const finish = (): void => resolve(seen)
    socket.once('close', finish)
    socket.on('data', (data) => {
      seen += String(data)
      if (seen.length >= text.length) finish()
    })
  })
}

function plain(port: number): Socket {
  const socket = connect(port, '127.0.0.1')
  ends.push(() => socket.destroy())
  return socket
}

/** Returns a text in which no part repeats, so that reordered or duplicated chunks change it. */
function numberedText(length: number): string {
  return Array.from({ length: length / 10 }, (_, at) => `${at}\n`.padStart(10)).join('')
}

/** Stands in for a long text in comparisons, whose failure would otherwise print all of it. */
function digestOf(text: string) {
  return { length: text.length, sha256: createHash('sha256').update(text).digest('hex') }
}

describe('Door', () => {
  // Atlas KV promise: plain client on a TLS port
  it('the TLS listener accepts TLS connections, answers plaintext clients with an error message, and rejects TLS 1.1', {
    tags: 'slow',
  }, async () => {
    const { port } = await open({})
    const long = numberedText(300_000)
    expect(digestOf(await echo(await secure(port), long))).toEqual(digestOf(long))
    expect(await echo(plain(port), 'PING but longer\r\n')).toBe('speak TLS\n')
    await expect(
      secure(port, { maxVersion: 'TLSv1.1', minVersion: 'TLSv1', ciphers: 'ALL:@SECLEVEL=0' }),
    ).rejects.toThrow()
  })

  it('when plaintext is allowed (takesPlain), the TLS listener also accepts plaintext clients', async () => {
    const { port } = await open({ takesPlain: true })
    expect(await echo(plain(port), 'PING')).toBe('PING')
    expect(await echo(await secure(port), 'PING')).toBe('PING')
  })

  it('when plaintext is allowed (takesPlain), a client that stays silent past the handshake timeout is served as plaintext', async () => {
    const { port, accepted } = await open({ takesPlain: true, handshakeMs: 20 })
    const silent = plain(port)
    const closed = once(silent, 'close').then(() => 'closed')
    expect(await Promise.race([accepted.then(() => 'accepted'), closed])).toBe('accepted')
    // The protocol is settled by now, so even the first byte of a TLS handshake is data.
    expect(await echo(silent, '\x16PING')).toBe('\x16PING')
  })

  // Atlas KV promise: stalled handshake
  it('the TLS listener closes a connection that stays silent or stalls mid-handshake once the handshake timeout (handshakeMs) expires', async () => {
    const { port } = await open({ handshakeMs: 20 })
    for (const sent of ['', '\x16\x03\x01']) {
      const socket = plain(port)
      socket.on('error', () => {}).resume()
      if (sent !== '') socket.write(sent, 'latin1')
      await new Promise((resolve) => socket.once('close', resolve))
    }
  })

  it('the TLS listener immediately closes a rejected plaintext connection, and one whose client hangs up mid-handshake', async () => {
    const { port } = await open({ handshakeMs: 1_000_000 })
    for (const sent of ['PING\r\n', '\x16\x03\x01']) {
      const socket = plain(port)
      socket.on('error', () => {}).resume()
      socket.end(sent, 'latin1')
      await new Promise((resolve) => socket.once('close', resolve))
    }
  })

  it('a TLS client that half-closes still gets its response, as redis-cli in a pipe requires', async () => {
    const { port } = await open({})
    const socket = await secure(port, { allowHalfOpen: true })
    socket.end('PING')
    expect(await new Promise((resolve) => socket.once('data', (data) => resolve(String(data))))).toBe('PING')
  })

  // Atlas KV promise: stalled handshake
  it('the TLS listener closes the oldest connection awaiting a handshake when more than maxWaiting such connections are open', async () => {
    const { port } = await open({ maxWaiting: 2 })
    const oldest = [plain(port), plain(port), plain(port)][0]
    oldest?.on('error', () => {}).resume()
    await new Promise((resolve) => oldest?.once('close', resolve))
    expect(await echo(await secure(port), 'PING')).toBe('PING')
  })

  it('repeated TLS handshake failures are logged once, and the server keeps working', async () => {
    const { port, lines } = await open({})
    for (let i = 0; i < 5; i++) await echo(plain(port), '\x16\x03\x01\x00\x05hello, this is no TLS at all')
    expect(await echo(await secure(port), 'PING')).toBe('PING')
    const fields = { address: '127.0.0.1', reason: expect.stringMatching(/^[a-z ]+$/) }
    expect(lines).toEqual([{ message: 'A client failed the TLS handshake', fields }])
  })

  it('large HTTP bodies pass through the TLS listener intact, over TLS and plaintext', { tags: 'slow' }, async () => {
    const certificates = new Certificates({ files, logger: { debug() {}, info() {}, warn() {}, error() {} } })
    const door = new TlsTerminator({
      certificates,
      takesPlain: true,
      refusal: '',
      faults: new ClientFaults({ logger: { warn() {} }, now: () => 0 }),
    })
    const server = createHttpServer((incoming, response) => void incoming.pipe(response))
    door.guard(server)
    const port = await listening(server)
    ends.push(() => new Promise((resolve) => server.close(resolve)))
    const body = numberedText(500_000)
    const answer = await new Promise<string>((resolve, reject) => {
      const call = request(
        { port, host: '127.0.0.1', method: 'POST', ca: readFileSync(files.ca), agent: false },
        (response) => {
          let text = ''
          response.on('data', (data) => (text += String(data))).on('end', () => resolve(text))
        },
      )
      call.on('error', reject)
      call.end(body)
    })
    expect(digestOf(answer)).toEqual(digestOf(body))
    const plainAnswer = await fetch(`http://127.0.0.1:${port}`, {
      method: 'POST',
      body,
      headers: { Connection: 'close' },
    })
    expect(digestOf(await plainAnswer.text())).toEqual(digestOf(body))
  })
})

describe('Certificates', () => {
  // Atlas KV promise: new certificate
  it('changed TLS certificate files are reloaded only once they form a valid certificate and key pair, and open connections stay up', {
    tags: 'slow',
  }, async () => {
    const mine = { ...files, cert: join(directory, 'mine.pem'), key: join(directory, 'mine.key') }
    copyFileSync(files.cert, mine.cert)
    copyFileSync(files.key, mine.key)
    const { port, lines, certificates } = await open({ files: mine, lookMs: 5 })
    const changed = new Promise((resolve) => certificates.onChange(resolve))
    certificates.watch()
    const before = await secure(port)
    const told = (message: string) =>
      new Promise<void>((resolve) => {
        const look = setInterval(() => {
          if (!lines.some((line) => line.message.includes(message))) return
          clearInterval(look)
          resolve()
        }, 5)
      })
    writeFileSync(mine.cert, 'half a certif')
    await told('keeping the old one')
    expect((await secure(port)).getPeerCertificate().subject.CN).toBe('node-1')
    copyFileSync(other.cert, mine.cert)
    copyFileSync(other.key, mine.key)
    await changed
    expect((await secure(port)).getPeerCertificate().subject.CN).toBe('node-2')
    expect(await echo(before, 'PING')).toBe('PING')
  })

  it('a certificate that is saved as UTF-16 while the node runs is not loaded, and the log says how to save it', async () => {
    const cert = join(directory, 'resaved.pem')
    copyFileSync(files.cert, cert)
    const { port, lines, certificates } = await open({ files: { ...files, cert }, lookMs: 5 })
    writeFileSync(cert, Buffer.from(readFileSync(cert, 'utf8'), 'utf16le'))
    certificates.watch()
    const fields = expect.objectContaining({ reason: expect.stringMatching(HOW_TO_SAVE) })
    await expect.poll(() => lines).toEqual([{ message: expect.stringContaining('keeping the old one'), fields }])
    expect((await secure(port)).getPeerCertificate().subject.CN).toBe('node-1')
  })

  it.each(OTHER_ENCODINGS)('a TLS file in %s is refused at startup with how to save it', (_, save) => {
    const logger = { debug() {}, info() {}, warn() {}, error() {} }
    const file = join(directory, 'encoded.pem')
    for (const name of ['cert', 'key', 'ca'] as const) {
      writeFileSync(file, save(readFileSync(files[name], 'utf8')))
      const load = () => new Certificates({ files: { ...files, [name]: file }, logger })
      expect(load).toThrow(`${JSON.stringify(file)} (--tls-${name}) is not PEM in UTF-8`)
      expect(load).toThrow(HOW_TO_SAVE)
    }
  })

  it("certificateExpiry returns the earliest expiry date in the node's certificate chain, and the latest among the CA certificates", async () => {
    const soon = tempDirectory('atlas-door-soon-')
    await fillDirectory({ directory: soon, nodes: ['node-1'], days: 30, newKeys: false })
    const read = (file: string) => readFileSync(file, 'utf8')
    const endOf = (pem: string) => Date.parse(new X509Certificate(pem).validTo)
    const own = read(files.cert)
    const later = read(join(soon, 'node-1.crt'))
    const broken = '-----BEGIN CERTIFICATE-----\nMA==\n-----END CERTIFICATE-----\n'
    const pems = { cert: later + own, key: '', ca: own + later + broken }
    expect(certificateExpiry(pems)).toEqual({ cert: endOf(own), ca: endOf(later) })
    expect(certificateExpiry({ cert: own, key: '' })).toEqual({ cert: endOf(own), ca: null })
  })

  it('loading TLS certificates at startup fails on a missing file, a key that does not match the certificate, or an encrypted key', () => {
    const logger = { debug() {}, info() {}, warn() {}, error() {} }
    const make = (changed: object) => () => new Certificates({ files: { ...files, ...changed }, logger })
    expect(make({ key: other.key })).toThrow(/do not belong together/)
    const locked = join(directory, 'locked.key')
    writeFileSync(locked, '-----BEGIN ENCRYPTED PRIVATE KEY-----\nMA==\n-----END ENCRYPTED PRIVATE KEY-----\n')
    expect(make({ key: locked })).toThrow(/encrypted with a passphrase: decrypt it with/)
    expect(make({ cert: files.key })).toThrow(/one of them is not PEM|no certificate/)
    expect(make({ ca: join(directory, 'none') })).toThrow(/cannot read --tls-ca .*none"/)
  })
})
