// Recordings with a flipped bit, or with intact frames whose content no recorder would write.
import { expect, test } from 'vitest'
import {
  FRAME,
  FRAME_HEADER_BYTES,
  flightHeader,
  frameOf,
  RECORD,
} from '../../../../src/testing/flight/flight-format.js'
import { PlainReader } from '../../../../src/testing/flight/plain-reader.js'
import { TAG } from '../../../../src/testing/flight/plain-tags.js'
import { PlainWriter } from '../../../../src/testing/flight/plain-writer.js'
import { flightRecorder, replay } from '../../../../src/testing/index.js'
import { recordSolo, soloStart } from './recordings.js'

const { options, ...start } = soloStart()
const ORIGIN = { options, start, state: null, steps: 0 }

/** Builds a recording of one segment that starts at `origin` and has one step with `event`. */
function flightOf(origin: unknown, event: unknown): Uint8Array {
  const writer = new PlainWriter(false)
  writer.value(origin)
  const line = new TextEncoder().encode(`${JSON.stringify(flightHeader('a'))}\n`)
  const head = frameOf(FRAME.segment, line, writer.take())
  writer.byte(RECORD.step)
  writer.value(event)
  writer.uint32(0)
  return Buffer.concat([head, frameOf(FRAME.records, writer.take())])
}

test.each([
  ['a null origin', null, { type: 'tick', now: 2_000 }],
  ['no state and no start', { ...ORIGIN, start: null }, { type: 'tick', now: 2_000 }],
  ['an undefined event', ORIGIN, undefined],
  ['an event without a time', ORIGIN, { type: 'tick' }],
])('replay rejects a recording with %s as corrupt, and names the byte offset', async (_what, origin, event) => {
  const damage = { name: 'RaftError', code: 'RAFT_CORRUPTION', message: /damaged at byte \d+/ }
  await expect(replay(flightOf(origin, event))).rejects.toMatchObject({
    ...damage,
    message: expect.stringMatching(damage.message),
  })
})

/** Records two incarnations of a node, so that frames of both kinds follow other frames. */
function smallRecording(): Uint8Array {
  const recordings = [1, 2].map(() => {
    const recorder = flightRecorder()
    recordSolo(recorder, 0).detach()
    return recorder.dump()
  })
  return Buffer.concat(recordings)
}

test('replay rejects a recording as corrupt whichever one of its bits is flipped', { tags: 'slow' }, async () => {
  const recording = smallRecording()
  const undetected: string[] = []
  for (const [at, byte] of recording.entries()) {
    for (let bit = 0; bit < 8; bit++) {
      const damaged = Uint8Array.from(recording)
      damaged[at] = byte ^ (1 << bit)
      const code = await replay(damaged).catch((error: { code?: string }) => error.code)
      if (code !== 'RAFT_CORRUPTION') undetected.push(`byte ${at}, bit ${bit}`)
    }
  }
  expect(undetected).toEqual([])
})

test('replay accepts a recording that is truncated at any byte after its first frame', { tags: 'slow' }, async () => {
  const recording = Buffer.from(smallRecording())
  for (let length = FRAME_HEADER_BYTES + recording.readUInt32BE(1); length <= recording.length; length++) {
    expect(await replay(recording.subarray(0, length))).toMatchObject({ divergedAt: null })
  }
})

test('the flight recording reader backs all redacted payloads with one shared buffer, and rejects an oversized payload length', () => {
  const reader = new PlainReader()
  const count = [0x80, 0x80, 0x40] // 1 MiB as a varint
  reader.open(Uint8Array.of(TAG.zeros, ...count, TAG.zeros, ...count))
  const one = reader.value() as Uint8Array
  const other = reader.value() as Uint8Array
  expect(one).toHaveLength(1024 * 1024)
  expect(one?.buffer).toBe(other?.buffer)
  reader.open(Uint8Array.of(TAG.zeros, 0xff, 0xff, 0xff, 0xff, 0x07))
  expect(() => reader.value()).toThrow(TypeError)
})
