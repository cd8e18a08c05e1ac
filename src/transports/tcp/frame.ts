// Framing for a byte stream: magic (2 bytes), version (1), kind (1), length (4) and CRC-32 (4), then the payload. The
// length is checked before any allocation (H91), memory grows only as bytes arrive, and a frame may be split at any
// byte (H92). The CRC also covers the header. Independent of sockets and messages.
import { reusableBuffer } from '../../base/buffers.js'
import { CRC_TABLE, crc32 } from '../../codec/crc32.js'
import { putUint32, uint32At } from '../../codec/integers.js'
import { RaftError } from '../../base/errors.js'

/** The type of a frame. `refused` carries the error code for a refused hello. */
export type FrameKind = 'controlHello' | 'bulkHello' | 'message' | 'ping' | 'pong' | 'refused'

export const FRAME_HEADER_BYTES = 12
/** Magic number at the start of every frame: "HR" in ASCII. */
const MAGIC = 0x4852
/** The first bytes of a TLS handshake. */
const TLS_MAGIC = 0x1603
const VERSION = 1
/** The first three bytes of every frame: magic and version. */
const FIRST_BYTES = (MAGIC << 8) | VERSION
const CRC_OFFSET = 8
/** The array position is the kind's number on the wire, so never reorder this list. */
const KINDS: readonly FrameKind[] = ['controlHello', 'bulkHello', 'message', 'ping', 'pong', 'refused']
/** Initial buffer size for a frame that arrives in several chunks. */
const FIRST_BODY_BYTES = 128 * 1024
/**
 * Maximum ratio of that buffer to the bytes received. One socket read of 64 KiB allocates the whole buffer for a
 * snapshot chunk of the default size, so that its bytes are copied only once.
 */
const BODY_GROWTH = 20

const NOTHING = new Uint8Array(0)
const NO_PIECES: readonly Uint8Array[] = []

/** Precomputed CRC of the first four header bytes, for each frame kind. */
const FIRST_CRCS = KINDS.map((_, number) => crc32(Uint8Array.of(MAGIC >>> 8, MAGIC & 0xff, VERSION, number)))

/**
 * Writes the header into the first FRAME_HEADER_BYTES of `frame`, which must already contain the payload after them.
 * @param rest - further pieces of the payload, none of them empty
 */
export function sealFrame(kind: FrameKind, frame: Uint8Array, rest: readonly Uint8Array[] = NO_PIECES): void {
  const number = KINDS.indexOf(kind)
  const first = new Uint8Array(frame.buffer, frame.byteOffset + FRAME_HEADER_BYTES, frame.length - FRAME_HEADER_BYTES)
  let { length } = first
  for (const piece of rest) length += piece.length
  let crc = crc32(first, headerCrc(number, length))
  for (const piece of rest) crc = crc32(piece, crc)
  putUint32(frame, 0, (MAGIC << 16) | (VERSION << 8) | number)
  putUint32(frame, 4, length)
  putUint32(frame, CRC_OFFSET, crc)
}

/** Builds a frame with a copy of `payload`. */
export function makeFrame(kind: FrameKind, payload: Uint8Array = new Uint8Array(0)): Uint8Array<ArrayBuffer> {
  const frame = new Uint8Array(FRAME_HEADER_BYTES + payload.byteLength)
  frame.set(payload, FRAME_HEADER_BYTES)
  sealFrame(kind, frame)
  return frame
}

interface FrameHandler {
  /** Returns the current payload size limit, in bytes. Called for each frame. */
  maxPayloadBytes(): number
  /**
   * Handles a frame. `payload` is a view of a received chunk, or a buffer that the parser won't reuse. Returns false to
   * stop parsing.
   */
  onFrame(kind: FrameKind, payload: Uint8Array): boolean
  /** Called with a chunk that was copied whole, so that neither the parser nor any payload refers to it. */
  onCopied?(chunk: Uint8Array): void
}

/** Splits a byte stream into frames. Ignores all input after an error or after `onFrame` returns false. */
export class FrameParser {
  readonly #handler: FrameHandler
  readonly #header = new Uint8Array(FRAME_HEADER_BYTES)
  readonly #view = new DataView(this.#header.buffer)
  #headerBytes = 0
  /** Buffer for a payload that arrives in several chunks; it grows with the data received. */
  #body = NOTHING
  #bodyBytes = 0
  /** CRC of the frame so far. It is updated with each chunk, so that a large frame doesn't block the event loop. */
  #crc = 0
  #isDone = false

  constructor(handler: FrameHandler) {
    this.#handler = handler
  }

  /** Parses the next chunk of the stream. @throws RaftError RAFT_CORRUPTION describing the invalid frame */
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
      const piece = chunk.subarray(offset, offset + Math.min(length - this.#bodyBytes, available))
      offset += piece.length
      this.#crc = crc32(piece, this.#crc)
      if (piece.length === length) {
        this.#finish(piece)
        continue
      }
      this.#collect(piece, length)
      if (piece.length === chunk.byteLength) this.#handler.onCopied?.(chunk)
      if (this.#bodyBytes < length) return
      this.#finish(this.#body.subarray(0, length))
    }
  }

  /**
   * Fast path for frames that arrive whole, as nearly all do. Parses them in place, and returns the offset of the first
   * incomplete or invalid frame.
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
    if (magic === TLS_MAGIC) this.#fail('it starts a TLS handshake, but this node has neither tls nor a secret')
    if (magic !== MAGIC) this.#fail(`it begins with 0x${magic.toString(16).padStart(4, '0')}, which is not ours`)
    const version = this.#view.getUint8(2)
    if (version !== VERSION) this.#fail(`its version is ${version}, not ${VERSION}`)
    if (this.#kind === undefined) this.#fail(`its kind ${this.#view.getUint8(3)} is unknown`)
    const length = this.#view.getUint32(4)
    const limit = this.#handler.maxPayloadBytes()
    if (length > limit) this.#fail(`it claims ${length} bytes, ${limit} are allowed here`)
    this.#crc = headerCrc(this.#view.getUint8(3), length)
  }

  #collect(piece: Uint8Array, length: number): void {
    const needed = this.#bodyBytes + piece.byteLength
    if (needed > this.#body.byteLength) {
      const size = Math.min(length, Math.max(FIRST_BODY_BYTES, needed * BODY_GROWTH))
      const larger = reusableBuffer(size)
      larger.set(this.#body.subarray(0, this.#bodyBytes))
      this.#body = larger
    }
    this.#body.set(piece, this.#bodyBytes)
    this.#bodyBytes = needed
  }

  #finish(payload: Uint8Array): void {
    const kind = this.#kind
    const crc = this.#crc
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

/** Computes the CRC of the first eight header bytes inline, which is cheaper than a call into zlib. */
function headerCrc(number: number, length: number): number {
  const swapped = (length >>> 24) | ((length >>> 8) & 0xff00) | ((length << 8) & 0xff_0000) | (length << 24)
  let crc = ~(FIRST_CRCS[number] as number) ^ swapped
  for (let byte = 0; byte < 4; byte += 1) crc = (crc >>> 8) ^ (CRC_TABLE[crc & 0xff] as number)
  return ~crc >>> 0
}
