// Reads a recording frame by frame, from byte chunks of any size. A truncated last frame is accepted, because the
// process may have exited mid-write. Corruption is rejected with its offset, unless it hits both a frame's length and
// its payload or checksum: that can look like a truncation. Records are interpreted by the replay.
import { crc32 } from '../../codec/crc32.js'
import { RaftError } from '../../base/errors.js'
import { LIBRARY_VERSION } from '../trace/library-version.js'
import { coreBuild } from './build.js'
import {
  FLIGHT_FORMAT,
  FLIGHT_VERSION,
  FRAME,
  FRAME_HEADER_BYTES,
  type FlightHeader,
  MAX_FRAME_BYTES,
} from './flight-format.js'
import { viewOf } from '../../base/values.js'

export interface FlightFrame {
  readonly kind: number
  /** Byte offset of the frame in the recording. */
  readonly offset: number
  readonly payload: Uint8Array
}

/** Returns whether the bytes start a flight recording rather than a trace. */
export function beginsFlight(bytes: Uint8Array): boolean {
  return bytes[0] === FRAME.segment
}

/** Yields the frames of a recording. @throws RaftError RAFT_CORRUPTION during iteration, with the byte offset */
export async function* framesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<FlightFrame> {
  const held: Uint8Array[] = []
  let heldBytes = 0
  let neededBytes = FRAME_HEADER_BYTES
  let offset = 0
  for await (const chunk of chunks) {
    held.push(chunk)
    heldBytes += chunk.length
    if (heldBytes < neededBytes) continue
    let bytes: Uint8Array = held.length === 1 ? chunk : Buffer.concat(held)
    for (;;) {
      neededBytes = frameBytes(bytes, offset)
      if (bytes.length < neededBytes) break
      yield frameAt(bytes, { offset, length: neededBytes })
      bytes = bytes.subarray(neededBytes)
      offset += neededBytes
    }
    held.splice(0, held.length, bytes)
    heldBytes = bytes.length
  }
  if (hasDamagedLength(Buffer.concat(held))) throw damagedAt(offset, 'the length of a frame is wrong')
  if (offset === 0) throw damagedAt(0, 'it ends before its first complete frame')
}

/**
 * Returns whether a frame that seems truncated is complete, because a prefix of its payload matches its checksum. The
 * checksum doesn't cover the length, so a length that points past the end would otherwise hide all later frames.
 * @param tail - the bytes from the start of that frame to the end of the recording
 */
export function hasDamagedLength(tail: Uint8Array): boolean {
  let checksum = 0
  let start = FRAME_HEADER_BYTES
  for (let end = start + 1; end <= tail.length; end++) {
    // Compare only where a frame can end. That is faster, and makes a match by chance much rarer.
    if (end < tail.length && tail[end] !== FRAME.segment && tail[end] !== FRAME.records) continue
    checksum = crc32(tail.subarray(start, end), checksum)
    start = end
    if (checksum === viewOf(tail).getUint32(5)) return true
  }
  return false
}

/** Returns the error for corruption at `offset`. */
export function damagedAt(offset: number, problem: string, cause?: unknown): RaftError {
  return new RaftError('RAFT_CORRUPTION', `the recording is damaged at byte ${offset}: ${problem}`, { cause })
}

/** Splits a segment frame into its header line and the rest. @throws RaftError RAFT_VERSION for another build */
export function splitSegment({ payload, offset }: FlightFrame): { header: FlightHeader; rest: Uint8Array } {
  const feed = payload.indexOf(0x0a)
  let header: Partial<FlightHeader>
  try {
    header = JSON.parse(new TextDecoder().decode(payload.subarray(0, Math.max(feed, 0)))) as Partial<FlightHeader>
  } catch (error) {
    throw damagedAt(offset, 'a segment does not begin with a line of JSON', error)
  }
  if (header.format !== FLIGHT_FORMAT) throw damagedAt(offset, `its format is ${String(header.format)}`)
  const { version, library, build } = header
  const whose = `by version ${String(library)} of the library, build ${String(build)}`
  if (version !== FLIGHT_VERSION) {
    throw new RaftError(
      'RAFT_VERSION',
      `the recording has format version ${String(version)}, this library reads ${FLIGHT_VERSION}: replay it with the library that made it, ${String(library)}`,
    )
  }
  if (library !== LIBRARY_VERSION || build !== coreBuild()) {
    throw new RaftError(
      'RAFT_VERSION',
      `the recording was made ${whose}, and this is version ${LIBRARY_VERSION}, build ${coreBuild()}, whose core may behave differently: replay it with the build that made it`,
    )
  }
  return { header: header as FlightHeader, rest: payload.subarray(feed + 1) }
}

/** Returns the length of the frame that starts here, or the header size if the header is still incomplete. */
function frameBytes(bytes: Uint8Array, offset: number): number {
  const [kind] = bytes
  if (kind === undefined) return FRAME_HEADER_BYTES
  if (kind !== FRAME.segment && kind !== FRAME.records) throw damagedAt(offset, `unknown frame kind ${kind}`)
  if (bytes.length < FRAME_HEADER_BYTES) return FRAME_HEADER_BYTES
  const length = viewOf(bytes).getUint32(1)
  if (length > MAX_FRAME_BYTES) {
    throw damagedAt(offset, `a frame of ${length} bytes exceeds the maximum of ${MAX_FRAME_BYTES}`)
  }
  return FRAME_HEADER_BYTES + length
}

function frameAt(bytes: Uint8Array, { offset, length }: { offset: number; length: number }): FlightFrame {
  const payload = bytes.subarray(FRAME_HEADER_BYTES, length)
  if (crc32(payload) !== viewOf(bytes).getUint32(5)) throw damagedAt(offset, 'frame checksum mismatch')
  return { kind: bytes[0] as number, offset, payload }
}
