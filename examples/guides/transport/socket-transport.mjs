// A minimal Transport on TCP sockets. It has none of the optional methods, and no TLS or backoff.
import { connect, createServer } from 'node:net'
import { crc32 } from 'node:zlib'
import { decodeMessage, encodeMessage, isRaftError, messageLane, RaftError } from 'helios-raft'

const HEADER_BYTES = 8
const HELLO_FRAME_BYTES = 1 + 512
const HELLO_TIMEOUT_MS = 5_000
const PING = new Uint8Array(0)
const PING_INTERVAL_MS = 1_000
const MAX_SILENT_INTERVALS = 5
const MAX_QUEUED_BYTES = 16 * 1024 * 1024

export class SocketTransport {
  maxMessageBytes = 8 * 1024 * 1024
  #server = createServer((socket) => this.#run(new Link(socket, null, null)))
  #local = null
  #links = new Set()
  #up = new Set()
  #heardCount = 0

  /** Call before `start`. Resolves to the port. */
  listen(port) {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject).listen(port, '127.0.0.1', () => resolve(this.#server.address().port))
    })
  }

  async start(local) {
    this.#local = local
  }

  send({ id, address }, message) {
    if (this.#local === null) return
    const payload = encodeMessage(message)
    if (payload.byteLength > this.maxMessageBytes) return
    const lane = messageLane(message)
    const links = [...this.#links].filter((link) => link.id === id)
    if (address === undefined) links.sort((a, b) => b.heardAt - a.heardAt)
    const other = () => (address === undefined ? links[0] : this.#dial(id, lane, address))
    const link = links.find((each) => each.lane === lane) ?? other()
    link?.send(payload)
  }

  async stop() {
    this.#local = null
    for (const { socket } of this.#links) socket.destroy()
    if (this.#server.listening) await new Promise((resolve) => this.#server.close(resolve))
  }

  #dial(id, lane, address) {
    const [host, port] = address.split(':')
    if (!(Number(port) > 0 && Number(port) < 65_536)) return null
    const link = new Link(connect({ host, port: Number(port), noDelay: true }), id, lane)
    this.#greet(link)
    this.#run(link)
    return link
  }

  #greet(link) {
    link.write(Buffer.concat([Buffer.from([link.lane === 'bulk' ? 1 : 0]), this.#local.hello]))
  }

  /** Serves one connection; never rejects. */
  async #run(link) {
    if (this.#local === null) return link.end()
    this.#links.add(link)
    let status = 'reset'
    try {
      for await (const payload of frames(link.socket, () => (link.isOpen ? this.maxMessageBytes : HELLO_FRAME_BYTES))) {
        if (this.#local === null) break
        if (link.isOpen && payload.byteLength === 0) continue // a ping
        if (!link.isOpen) this.#open(link, payload)
        else this.#local.receive(link.id, decodeMessage(payload))
        link.heardAt = this.#heardCount += 1
      }
    } catch (error) {
      if (isRaftError(error)) status = 'closed' // refused, damaged or silent
    }
    link.end()
    this.#links.delete(link)
    if (link.isOpen && this.#up.delete(link.id)) this.#local?.peerStatus(link.id, status)
  }

  #open(link, payload) {
    const id = this.#local.accept(new Uint8Array(payload.subarray(1)))
    if (id !== (link.id ?? id)) throw new RaftError('RAFT_IDENTITY', `dialled '${link.id}' and found '${id}'`)
    if (link.id === null) {
      link.id = id
      link.lane = payload[0] === 1 ? 'bulk' : 'control'
      this.#greet(link)
    }
    link.open()
    if (this.#up.has(id)) return
    this.#up.add(id)
    this.#local.peerStatus(id, 'up')
  }
}

class Link {
  isOpen = false
  heardAt = 0
  #queue = []
  #queuedBytes = 0
  #pingTimer
  #bytesRead = 0
  #silentIntervals = 0

  constructor(socket, id, lane) {
    Object.assign(this, { socket, id, lane })
    socket.on('error', () => undefined) // reported by `frames`
    this.timer = setTimeout(() => socket.destroy(), HELLO_TIMEOUT_MS)
  }

  send(payload) {
    const queuedBytes = this.isOpen ? this.socket.writableLength : this.#queuedBytes
    if (queuedBytes + payload.byteLength > MAX_QUEUED_BYTES) return
    if (this.isOpen) return this.write(payload)
    this.#queue.push(payload)
    this.#queuedBytes += payload.byteLength
  }

  write(payload) {
    const header = Buffer.alloc(HEADER_BYTES)
    header.writeUInt32BE(payload.byteLength, 0)
    header.writeUInt32BE(crc32(payload), 4)
    this.socket.write(Buffer.concat([header, payload]))
  }

  open() {
    clearTimeout(this.timer)
    this.isOpen = true
    this.#pingTimer = setInterval(() => this.#ping(), PING_INTERVAL_MS)
    for (const payload of this.#queue.splice(0)) this.write(payload)
  }

  end() {
    clearTimeout(this.timer)
    clearInterval(this.#pingTimer)
    this.socket.destroy()
  }

  /** A connection can stop delivering without closing. Closing it makes the next `send` dial again. */
  #ping() {
    // Count bytes instead of frames, because a large frame may take long on a slow link.
    const { bytesRead } = this.socket
    this.#silentIntervals = bytesRead > this.#bytesRead ? 0 : this.#silentIntervals + 1
    this.#bytesRead = bytesRead
    if (this.#silentIntervals < MAX_SILENT_INTERVALS) this.send(PING)
    else this.socket.destroy(new RaftError('RAFT_TIMEOUT', `'${this.id}' has stopped sending`))
  }
}

async function* frames(socket, maxBytes) {
  let chunks = []
  let size = 0
  let needed = HEADER_BYTES
  for await (const chunk of socket) {
    chunks.push(chunk)
    size += chunk.byteLength
    if (size < needed) continue
    let input = Buffer.concat(chunks)
    for (needed = HEADER_BYTES; input.byteLength >= needed; needed = HEADER_BYTES) {
      const length = input.readUInt32BE(0)
      if (length > maxBytes()) throw new RaftError('RAFT_CORRUPTION', `a frame claims ${length} bytes`)
      needed += length
      if (input.byteLength < needed) break
      const payload = input.subarray(HEADER_BYTES, needed)
      if (crc32(payload) !== input.readUInt32BE(4)) throw new RaftError('RAFT_CORRUPTION', 'a frame fails its CRC')
      yield payload
      input = input.subarray(needed)
    }
    chunks = [input]
    size = input.byteLength
  }
}
