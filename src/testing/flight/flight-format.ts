// The format of a recording: frames with a length and a CRC. The first frame of
// each segment identifies the writer. Segments are self-contained and never refer to earlier ones, so old ones
// can be dropped.
import { crc32 } from '../../codec/crc32.js'
import type { CoreEvent, CoreOptions, CoreView, NodeId } from '../../core/index.js'
import type { CoreStart } from '../../node/runtime/internals.js'
import { LIBRARY_VERSION } from '../trace/library-version.js'
import { coreBuild } from './build.js'

export const FLIGHT_FORMAT = 'helios-raft-flight'
/** Incremented for every change that an older reader would misread. */
export const FLIGHT_VERSION = 1

/**
 * The first byte of a frame, which says whether it starts a segment or continues one. A text trace never starts with
 * either value, so the two formats can be told apart.
 */
export const FRAME: { readonly segment: 0x53; readonly records: 0x52 } = Object.freeze({ segment: 0x53, records: 0x52 })
/** Size of a frame header: the kind, then the big-endian length and CRC of the payload. */
export const FRAME_HEADER_BYTES = 9
/** Maximum frame size that a reader accepts, which exceeds the size of any message or state. */
export const MAX_FRAME_BYTES: number = 256 * 1024 * 1024

/** Content of the first line of a segment. It is JSON, so that any version can read it. */
export interface FlightHeader {
  readonly format: typeof FLIGHT_FORMAT
  readonly version: number
  readonly library: string
  readonly build: string
  readonly node: NodeId
  /** Wall time at which the segment started, in ISO 8601. */
  readonly at: string
}

/**
 * The starting point of a recording segment: the core's startup arguments, or a full copy of its state if the node was
 * already running.
 */
export interface FlightOrigin {
  readonly options: CoreOptions
  /** The core's startup arguments; null if the node was already running when the segment began. */
  readonly start: Omit<CoreStart, 'options'> | null
  /** The core's full state at the start of the segment; null if the segment begins at node startup. */
  readonly state: CoreView | null
  /** Number of events that the core processed between node startup and the start of this segment. */
  readonly steps: number
}

/**
 * Validates a decoded value as the starting point of a segment.
 * @throws TypeError for a value that a recorder can't have written
 */
export function originOf(value: unknown): FlightOrigin {
  const { options, start, state, steps } = (value ?? {}) as Partial<FlightOrigin>
  const isWhole = isFields(options) && typeof steps === 'number' && (isFields(start) ? state === null : start === null)
  if (!isWhole || (start === null && !isFields(state))) throw new TypeError('a segment begins without a state')
  return value as FlightOrigin
}

/**
 * Validates a decoded value as a core event.
 * @throws TypeError for a value that a recorder can't have written
 */
export function eventOf(value: unknown): CoreEvent {
  const { type, now } = (value ?? {}) as Partial<CoreEvent>
  if (typeof type !== 'string' || typeof now !== 'number') throw new TypeError('a step has no event')
  return value as CoreEvent
}

function isFields(value: unknown): boolean {
  return typeof value === 'object' && value !== null
}

/** First byte of a record. */
export const RECORD: {
  readonly step: 0
  /** An event processed in the same batch as the previous one, so that both share an Output. */
  readonly joiningStep: 1
  /** An event on which an assertion in the core failed. */
  readonly failed: 2
  readonly joiningFailed: 3
  /** A record that holds a hash of the core's whole state, for verifying the replay. */
  readonly check: 4
} = Object.freeze({ step: 0, joiningStep: 1, failed: 2, joiningFailed: 3, check: 4 })

/** Returns the core's options after an event. The options are the only part of a core that is not in its state. */
export function optionsAfter<Options extends CoreOptions | null>(options: Options, event: CoreEvent): Options {
  if (event.type !== 'reconfigure' || options === null) return options
  const { type: _type, now: _now, ...changed } = event
  return { ...options, ...changed }
}

/** Returns the header line for a segment written by this build. */
export function flightHeader(node: NodeId): FlightHeader {
  return {
    format: FLIGHT_FORMAT,
    version: FLIGHT_VERSION,
    library: LIBRARY_VERSION,
    build: coreBuild(),
    node,
    at: new Date().toISOString(),
  }
}

/** Concatenates the parts into one frame. */
export function frameOf(kind: number, ...parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  const frame = new Uint8Array(FRAME_HEADER_BYTES + length)
  let at = FRAME_HEADER_BYTES
  for (const part of parts) {
    frame.set(part, at)
    at += part.length
  }
  const view = new DataView(frame.buffer)
  view.setUint8(0, kind)
  view.setUint32(1, length)
  view.setUint32(5, crc32(frame.subarray(FRAME_HEADER_BYTES)))
  return frame
}
