// Stores a recording in two files, FILE and the older FILE.1, each limited to half of `maxBytes`. When FILE is full, it
// is rotated to FILE.1. Writes happen in the background, one at a time, and are never fsynced, so written data survives
// a process crash but not a machine crash. A disk error is reported once and ends the recording.
import {
  closeSync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  write,
  writeSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { coreBuild } from './build.js'
import { FRAME, FRAME_HEADER_BYTES, type FlightHeader, MAX_FRAME_BYTES } from './flight-format.js'
import { hasDamagedLength } from './flight-reader.js'
import { type FlightSink, HEAD_SHARE } from './flight-sink.js'

/** Fill ratio at which a file is rotated at the next opportunity. */
const FULL_SHARE = 0.75
/** Maximum length of a segment's header line. */
const MAX_HEADER_LENGTH = 4_096

type Write = { readonly bytes: Uint8Array; readonly position: number } | 'rotate'

export class FlightFile implements FlightSink {
  readonly #file: string
  readonly #capacityBytes: number
  readonly #onError: (error: unknown) => void
  #descriptor: number | null = null
  /** Size of FILE, including pending writes. */
  #bytes = 0
  /** Number of bytes written to the current recording file, excluding pending writes. */
  #writtenBytes = 0
  #queue: Write[] = []
  #queuedBytes = 0
  /** File descriptor of the in-flight write. */
  #writing: number | null = null
  constructor({ file, maxBytes }: { file: string; maxBytes: number }, onError: (error: unknown) => void) {
    this.#file = file
    this.#capacityBytes = Math.floor(maxBytes / 2)
    this.#onError = onError
  }

  get isFull(): boolean {
    return this.#bytes >= this.#capacityBytes * FULL_SHARE
  }

  get isReady(): boolean {
    return this.#queuedBytes <= this.#capacityBytes / 2
  }

  begin(head: Uint8Array<ArrayBuffer>): boolean {
    if (head.length > this.#capacityBytes * HEAD_SHARE) return false
    if (this.#descriptor === null) this.#open()
    if (this.#bytes > 0 && this.#bytes + head.length > this.#capacityBytes * FULL_SHARE) this.#rotateLater()
    return this.append(head)
  }

  append(bytes: Uint8Array<ArrayBuffer>): boolean {
    if (this.#bytes + bytes.length > this.#capacityBytes || this.#queuedBytes + bytes.length > this.#capacityBytes) {
      return false
    }
    this.#queue.push({ bytes, position: this.#bytes })
    this.#bytes += bytes.length
    this.#queuedBytes += bytes.length
    this.#pump()
    return true
  }

  /**
   * Flushes all pending data synchronously, so that `process.exit` may follow. An in-flight write is repeated at the
   * same offset.
   */
  close(): void {
    if (this.#descriptor === null) return
    try {
      for (const item of this.#queue.splice(0)) this.#writeNow(item)
      this.#queuedBytes = 0
    } catch (error) {
      this.#fail(error)
    }
    this.#release()
  }

  read(): readonly Uint8Array[] {
    const isRotating = this.#queue.includes('rotate')
    const newest = readIfExists(this.#file)
    const held = this.#descriptor === null ? newest : newest.subarray(0, this.#writtenBytes)
    const waiting = this.#queue.flatMap((item) => (item === 'rotate' ? [] : [item.bytes]))
    return [...(isRotating ? [] : [readIfExists(this.#older)]), held, ...waiting]
  }

  get #older(): string {
    return `${this.#file}.1`
  }

  /** Opens the file and appends to an earlier run's recording, dropping a truncated last frame. */
  #open(): void {
    mkdirSync(dirname(this.#file), { recursive: true, mode: 0o700 })
    this.#descriptor = openSync(this.#file, 'a+', 0o600)
    closeSync(this.#descriptor)
    this.#descriptor = openSync(this.#file, 'r+')
    const { wholeBytes, sizeBytes, isReadable } = walk(this.#descriptor)
    this.#bytes = isReadable ? wholeBytes : sizeBytes
    this.#writtenBytes = this.#bytes
    if (wholeBytes < sizeBytes && isReadable) ftruncateSync(this.#descriptor, wholeBytes)
    if (!isReadable) this.#rotateLater()
  }

  #rotateLater(): void {
    this.#queue.push('rotate')
    this.#bytes = 0
    this.#pump()
  }

  #pump(): void {
    while (this.#writing === null && this.#descriptor !== null) {
      const [item] = this.#queue
      if (item === undefined) return
      if (item === 'rotate') {
        this.#queue.shift()
        this.#rotateNow()
      } else this.#write(this.#descriptor, item)
    }
  }

  #write(descriptor: number, item: Exclude<Write, 'rotate'>): void {
    const { bytes, position } = item
    this.#writing = descriptor
    write(descriptor, bytes, 0, bytes.length, position, (error, count) => {
      this.#writing = null
      // The file was closed during this write. `close` has already rewritten the data synchronously, and left the
      // descriptor for this callback to close.
      if (this.#descriptor !== descriptor) {
        closeSync(descriptor)
        return this.#pump()
      }
      if (error !== null) return this.#fail(error)
      this.#written(item, count)
      this.#pump()
    })
  }

  #written({ bytes, position }: Exclude<Write, 'rotate'>, count: number): void {
    this.#writtenBytes = position + count
    this.#queuedBytes -= count
    if (count === bytes.length) this.#queue.shift()
    else this.#queue[0] = { bytes: bytes.subarray(count), position: position + count }
  }

  #writeNow(item: Write): void {
    if (item === 'rotate') return this.#rotateNow()
    const { bytes, position } = item
    for (let at = 0; at < bytes.length;) {
      at += writeSync(this.#descriptor as number, bytes, at, bytes.length - at, position + at)
    }
  }

  /** Rotates synchronously. Rotation is rare and moves no data, so it isn't worth using the thread pool. */
  #rotateNow(): void {
    try {
      this.#release()
      renameSync(this.#file, this.#older)
      this.#descriptor = openSync(this.#file, 'wx', 0o600)
      this.#writtenBytes = 0
    } catch (error) {
      this.#fail(error)
    }
  }

  #fail(error: unknown): void {
    this.#queue = []
    this.#queuedBytes = 0
    this.#release()
    this.#onError(error)
  }

  /** Closes the descriptor, or leaves that to the in-flight write that still uses it. */
  #release(): void {
    const descriptor = this.#descriptor
    this.#descriptor = null
    if (descriptor !== null && this.#writing !== descriptor) closeSync(descriptor)
  }
}

interface Walked {
  readonly sizeBytes: number
  /** End offset of the last complete frame. */
  readonly wholeBytes: number
  /** Whether the file can be appended to: all frames are from this build, and at most the last one is truncated. */
  readonly isReadable: boolean
}

/** Scans the frames of a file by following their lengths. */
function walk(descriptor: number): Walked {
  const sizeBytes = fstatSync(descriptor).size
  const header = Buffer.alloc(FRAME_HEADER_BYTES)
  let isReadable = true
  let at = 0
  while (isReadable && at + FRAME_HEADER_BYTES <= sizeBytes) {
    readSync(descriptor, header, 0, FRAME_HEADER_BYTES, at)
    const kind = header[0]
    const length = header.readUInt32BE(1)
    isReadable = (kind === FRAME.segment || (kind === FRAME.records && at > 0)) && length <= MAX_FRAME_BYTES
    if (kind === FRAME.segment) isReadable &&= isOfThisBuild(descriptor, at)
    if (!isReadable || at + FRAME_HEADER_BYTES + length > sizeBytes) break
    at += FRAME_HEADER_BYTES + length
  }
  if (isReadable) {
    const tail = Buffer.alloc(sizeBytes - at)
    readSync(descriptor, tail, { position: at })
    isReadable = !hasDamagedLength(tail)
  }
  return { sizeBytes, wholeBytes: at, isReadable }
}

/**
 * Returns whether this build wrote the segment at `at`. A recording that mixes two builds could not be replayed by
 * either.
 */
function isOfThisBuild(descriptor: number, at: number): boolean {
  const text = Buffer.alloc(MAX_HEADER_LENGTH)
  const count = readSync(descriptor, text, 0, text.length, at + FRAME_HEADER_BYTES)
  const line = text.toString('utf8', 0, count).split('\n', 1)[0] ?? ''
  try {
    return (JSON.parse(line) as Partial<FlightHeader>).build === coreBuild()
  } catch {
    return false
  }
}

function readIfExists(file: string): Uint8Array {
  try {
    return readFileSync(file)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return new Uint8Array(0)
    throw error
  }
}
