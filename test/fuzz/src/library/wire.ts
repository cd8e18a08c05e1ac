// Fuzz targets for data received from peers: frames, hellos and messages.
import { crc32 } from '../../../../dist/codec/crc32.js'
import { decodeHello, encodeHello } from '../../../../dist/codec/hello.js'
import { decodeMessage, encodeMessage } from '../../../../dist/codec/message-codec.js'
import { FRAME_HEADER_BYTES, type FrameKind, FrameParser, makeFrame } from '../../../../dist/transports/tcp/frame.js'
import { isErrorWithCode } from '../harness/refusals.js'
import { bytewise } from '../harness/streams.js'
import { expectRoundTrip, expect, type FuzzTarget } from '../harness/target.js'
import { commandsOnly, samples } from './message-samples.js'

const HELLO = {
  minVersion: 1,
  maxVersion: 2,
  clusterId: 'orders',
  nonce: '0a1b2c3d',
  nodeId: 'node-1',
  storeId: '018f00aa',
  bootCount: 3,
  bootstrapDigest: 'cbf29ce484222325',
  maxMessageBytes: 8 * 1024 * 1024,
}

const hello: FuzzTarget = {
  name: 'hello',
  samples: () => [encodeHello(HELLO), encodeHello({ ...HELLO, nonce: '', auth: new Uint8Array(96).fill(7) })],
  feed: (input) => expectRoundTrip(decodeHello(input), encodeHello, decodeHello),
  isRefusal: isErrorWithCode('RAFT_CORRUPTION', 'RAFT_VERSION'),
}

const withHashes = { ...samples.digestResponse, hashes: [[0, 7] as const, [3, 9] as const] }

const messages: FuzzTarget = {
  name: 'messages',
  samples: () => [...Object.values(samples), commandsOnly, withHashes].map((message) => encodeMessage(message)),
  feed: (input) => expectRoundTrip(decodeMessage(input), encodeMessage, decodeMessage),
  isRefusal: isErrorWithCode('RAFT_CORRUPTION'),
}

/** Maximum payload size that the test connection accepts. */
const MAX_PAYLOAD_BYTES = 4096

const frames: FuzzTarget = {
  name: 'tcp-frames',
  samples: () => [
    Buffer.concat([makeFrame('controlHello', encodeHello(HELLO)), makeFrame('ping'), makeFrame('pong')]),
    Buffer.concat([makeFrame('message', encodeMessage(samples.appendEntries)), makeFrame('refused', Buffer.from('x'))]),
  ],
  seal: sealFrames,
  feed(input) {
    const whole = framesIn([input])
    expect(framesIn(bytewise(input)).join() === whole.join(), 'bytes that come one by one make other frames')
    if (whole.at(-1) instanceof Error) throw whole.at(-1)
  },
  isRefusal: isErrorWithCode('RAFT_CORRUPTION'),
}

/**
 * Returns the parsed frames as text, followed by the error that ended parsing, if any. Asserts that no frame follows an
 * error.
 */
function framesIn(chunks: readonly Uint8Array[]): readonly (string | Error)[] {
  const found: (string | Error)[] = []
  const onFrame = (kind: FrameKind, payload: Uint8Array): boolean => {
    expect(!(found.at(-1) instanceof Error), 'a frame came after an error')
    found.push(`${kind} ${Buffer.from(payload).toString('hex')}`)
    return true
  }
  const parser = new FrameParser({ maxPayloadBytes: () => MAX_PAYLOAD_BYTES, onFrame })
  for (const chunk of chunks) {
    try {
      parser.push(chunk)
    } catch (error) {
      found.push(error as Error)
    }
  }
  return found
}

/** Recomputes each frame's CRC, for as long as the length fields are valid. */
function sealFrames(input: Uint8Array): void {
  const view = new DataView(input.buffer, input.byteOffset, input.byteLength)
  for (let at = 0; at + FRAME_HEADER_BYTES <= input.length;) {
    const end = at + FRAME_HEADER_BYTES + view.getUint32(at + 4)
    if (end > input.length) return
    view.setUint32(at + 8, crc32(input.subarray(at + FRAME_HEADER_BYTES, end), crc32(input.subarray(at, at + 8))))
    at = end
  }
}

export const WIRE_TARGETS: readonly FuzzTarget[] = [frames, hello, messages]
