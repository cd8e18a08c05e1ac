// Frames on a byte stream: [magic 2, version 1, kind 1, length 4, CRC-32 4] and the payload. The length is checked
// before anything is allocated for it (H91), memory grows only as bytes arrive, and a frame may be split at any byte
// (H92). The CRC covers the header too. Knows nothing of sockets or messages.
import { crc32 } from '../../codec/crc32.js'
import { putUint32, uint32At } from '../../codec/integers.js'
import { RaftError } from '../../errors.js'

/** `refused` carries the code of the error for which a hello was refused. */
export type FrameKind = 'controlHello' | 'bulkHello' | 'message' | 'ping' | 'pong' | 'refused'

export const FRAME_HEADER_BYTES = 12
/** "HR" in ASCII. */
const MAGIC = 0x4852
/** The first bytes of a TLS handshake. */
const TLS_MAGIC = 0x1603
const VERSION = 1
/** Magic and version. */
const FIRST_BYTES = (MAGIC << 8) | VERSION
const CRC_OFFSET = 8
/** A number on the wire never changes its meaning. */
const KINDS: readonly FrameKind[] = ['controlHello', 'bulkHello', 'message', 'ping', 'pong', 'refused']
/** First memory for a frame that did not come in one piece. */
const FIRST_BODY_BYTES = 128 * 1024

const NOTHING = new Uint8Array(0)

/** CRC of the four bytes with which each kind begins. */
const FIRST_CRCS = KINDS.map((_, number) => crc32(Uint8Array.of(MAGIC >>> 8, MAGIC & 0xff, VERSION, number)))
/** What half a byte does to a CRC-32. */
const HALF_BYTES = Uint32Array.from({ length: 16 }, (_, half) => {
  let value = half
  for (let bit = 0; bit < 4; bit += 1) value = value & 1 ? (value >>> 1) ^ 0xedb8_8320 : value >>> 1
  return value
})

/** Writes the header into the first FRAME_HEADER_BYTES of `frame`, whose rest is the payload already. */
export function sealFrame(kind: FrameKind, frame: Uint8Array<ArrayBuffer>): void {
  const number = KINDS.indexOf(kind)
  const length = frame.length - FRAME_HEADER_BYTES
  const payload = new Uint8Array(frame.buffer, frame.byteOffset + FRAME_HEADER_BYTES, length)
  putUint32(frame, 0, (MAGIC << 16) | (VERSION << 8) | number)
  putUint32(frame, 4, length)
  putUint32(frame, CRC_OFFSET, crc32(payload, headerCrc(number, length)))
}

/** A frame around a copy of `payload`. */
export function makeFrame(kind: FrameKind, payload: Uint8Array = new Uint8Array(0)): Uint8Array<ArrayBuffer> {
  const frame = new Uint8Array(FRAME_HEADER_BYTES + payload.byteLength)
  frame.set(payload, FRAME_HEADER_BYTES)
  sealFrame(kind, frame)
  return frame
}

interface FrameHandler {
  /** Largest payload that may come now, bytes; asked again for each frame. */
  maxPayloadBytes(): number
  /** `payload` is part of a chunk, or memory that the parser doesn't touch again. Returns false when nothing more is wanted. */
  onFrame(kind: FrameKind, payload: Uint8Array): boolean
}

/** Cuts a stream into frames. After an error or a `false` it takes nothing more. */
export class FrameParser {
  readonly #handler: FrameHandler
  readonly #header = new Uint8Array(FRAME_HEADER_BYTES)
  readonly #view = new DataView(this.#header.buffer)
  readonly #checkedHeader = this.#header.subarray(0, CRC_OFFSET)
  #headerBytes = 0
  /** What was received of a payload that came in pieces; at most twice as large as what has arrived. */
  #body = NOTHING
  #bodyBytes = 0
  #isDone = false

  constructor(handler: FrameHandler) {
    this.#handler = handler
  }

  /** @throws RaftError RAFT_CORRUPTION that says what is wrong with the frame */
  push(chunk: Uint8Array): void {
    let offset = this.#headerBytes === 0 ? this.#pushWhole(chunk) : 0
    while (!this.#isDone && offset < chunk.length) {
      if (this.#headerBytes < FRAME_HEADER_BYTES) {
        const taken = Math.min(FRAME_HEADER_BYTES - this.#headerBytes, chunk.byteLength - offset)
        this.#header.set(chunk.subarray(offset, offset + taken), this.#headerBytes)
        this.#headerBytes += taken
        offset += taken
        if (this.#headerBytes < FRAME_HEADER_BYTES) return
        this.#checkHeader()
      }
      const length = this.#view.getUint32(4)
      const available = chunk.byteLength - offset
      if (this.#bodyBytes === 0 && available >= length) {
        this.#finish(chunk.subarray(offset, offset + length))
        offset += length
        continue
      }
      const taken = Math.min(length - this.#bodyBytes, available)
      this.#collect(chunk.subarray(offset, offset + taken), length)
      offset += taken
      if (this.#bodyBytes < length) return
      this.#finish(this.#body.subarray(0, length))
    }
  }

  /**
   * Nearly all frames arrive whole: they are read in place, up to the first one that is incomplete or has anything
   * wrong with it. Returns where that one begins.
   */
  #pushWhole(chunk: Uint8Array): number {
    const size = chunk.length
    let offset = 0
    while (!this.#isDone && size - offset >= FRAME_HEADER_BYTES) {
      const first = uint32At(chunk, offset)
      const number = first & 0xff
      const kind = KINDS[number]
      const length = uint32At(chunk, offset + 4)
      const start = offset + FRAME_HEADER_BYTES
      if (first >>> 8 !== FIRST_BYTES || kind === undefined || length > size - start) break
      if (length > this.#handler.maxPayloadBytes()) break
      const payload = new Uint8Array(chunk.buffer, chunk.byteOffset + start, length)
      if (crc32(payload, headerCrc(number, length)) !== uint32At(chunk, offset + CRC_OFFSET)) break
      offset = start + length
      if (!this.#handler.onFrame(kind, payload)) this.#isDone = true
    }
    return offset
  }

  #checkHeader(): void {
    const magic = this.#view.getUint16(0)
    if (magic === TLS_MAGIC) this.#fail('it begins TLS, and this node has neither tls nor a secret')
    if (magic !== MAGIC) this.#fail(`it begins with 0x${magic.toString(16).padStart(4, '0')}, which is not ours`)
    const version = this.#view.getUint8(2)
    if (version !== VERSION) this.#fail(`its version is ${version}, not ${VERSION}`)
    if (this.#kind === undefined) this.#fail(`its kind ${this.#view.getUint8(3)} is unknown`)
    const length = this.#view.getUint32(4)
    const limit = this.#handler.maxPayloadBytes()
    if (length > limit) this.#fail(`it claims ${length} bytes, ${limit} are allowed here`)
  }

  #collect(piece: Uint8Array, length: number): void {
    const needed = this.#bodyBytes + piece.byteLength
    if (needed > this.#body.byteLength) {
      const size = Math.min(length, Math.max(FIRST_BODY_BYTES, needed * 2))
      const larger = new Uint8Array(size)
      larger.set(this.#body.subarray(0, this.#bodyBytes))
      this.#body = larger
    }
    this.#body.set(piece, this.#bodyBytes)
    this.#bodyBytes = needed
  }

  #finish(payload: Uint8Array): void {
    const kind = this.#kind
    const crc = frameCrc(this.#checkedHeader, payload)
    const claimed = this.#view.getUint32(CRC_OFFSET)
    if (kind === undefined || crc !== claimed) this.#fail(`its CRC is ${claimed}, its content gives ${crc}`)
    this.#headerBytes = 0
    this.#bodyBytes = 0
    this.#body = NOTHING
    if (!this.#handler.onFrame(kind, payload)) this.#isDone = true
  }

  get #kind(): FrameKind | undefined {
    return KINDS[this.#view.getUint8(3)]
  }

  #fail(reason: string): never {
    this.#isDone = true
    throw new RaftError('RAFT_CORRUPTION', `A frame is damaged or from another program: ${reason}`)
  }
}

/** CRC of the first eight bytes, for which zlib isn't worth a call. */
function headerCrc(number: number, length: number): number {
  const swapped = (length >>> 24) | ((length >>> 8) & 0xff00) | ((length << 8) & 0xff_0000) | (length << 24)
  let crc = ~(FIRST_CRCS[number] as number) ^ swapped
  for (let half = 0; half < 8; half += 1) crc = (crc >>> 4) ^ (HALF_BYTES[crc & 0xf] as number)
  return ~crc >>> 0
}

function frameCrc(header: Uint8Array, payload: Uint8Array): number {
  return crc32(payload, crc32(header))
}
