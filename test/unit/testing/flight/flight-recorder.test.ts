import { describe, expect, it } from 'vitest'
import { isRaftError } from '../../../../src/base/errors.js'
import { type FlightRecorder, flightRecorder, replay, type ReplayedStep } from '../../../../src/testing/index.js'
import { frameOf } from '../../../../src/testing/flight/flight-format.js'
import { attach, recordSeed, recordSolo, soloStart, WatchedCore } from './recordings.js'

async function refusalOf(trace: Uint8Array): Promise<string> {
  const error: unknown = await replay(trace).then(
    (result) => result,
    (thrown: unknown) => thrown,
  )
  if (!isRaftError(error)) throw new Error(`no RaftError: ${JSON.stringify(error)}`)
  return `${error.code}: ${error.message}`
}

/** Returns the recording with the first occurrence of `from` replaced by `to`, and the checksums recomputed. */
function withReplaced(recording: Uint8Array, from: string | Uint8Array, to: string | Uint8Array): Uint8Array {
  const bytes = Buffer.from(recording)
  const frames: Uint8Array[] = []
  let isDone = false
  for (let at = 0; at < bytes.length;) {
    const length = bytes.readUInt32BE(at + 1)
    const payload = bytes.subarray(at + 9, at + 9 + length)
    const found: number = isDone ? -1 : payload.indexOf(from)
    const parts =
      found < 0 ? [payload] : [payload.subarray(0, found), Buffer.from(to), payload.subarray(found + from.length)]
    isDone ||= found >= 0
    frames.push(frameOf(bytes[at] as number, ...parts))
    at += 9 + length
  }
  expect(isDone).toBe(true)
  return Buffer.concat(frames)
}

async function* inChunks(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let from = 0; from < bytes.length; from += size) yield bytes.subarray(from, from + size)
}

describe('flightRecorder', () => {
  it('the recording of every node in a simulated run replays without diverging', { tags: 'slow' }, async () => {
    for (const [node, { recorder, steps }] of await recordSeed(22n)) {
      expect(await replay(recorder.dump()), node).toEqual({ steps, divergedAt: null })
    }
  })

  it("a flight recorder that overflowed still holds at least 75 % of maxBytes, and its replay starts with a 'resume' event", {
    tags: 'slow',
  }, async () => {
    const maxBytes = 64 * 1024
    const recorder = flightRecorder({ maxBytes })
    const { core } = recordSolo(recorder, 5_000)
    const recording = recorder.dump()
    expect(recording.length).toBeGreaterThan((maxBytes * 6) / 8)
    expect(recording.length).toBeLessThanOrEqual(maxBytes)
    const steps: ReplayedStep[] = []
    const result = await replay(recording, { onStep: (step) => steps.push(step) })
    expect(result).toEqual({ steps: steps.length, divergedAt: null })
    expect(steps[0]).toMatchObject({ number: 1, node: 'a', event: { type: 'resume', steps: expect.any(Number) } })
    const { commitIndex, lastApplied, log } = core.state
    expect(steps.at(-1)?.status).toMatchObject({ role: 'leader', commitIndex, lastApplied, lastIndex: log.lastIndex })
  })

  it('replaying a flight recording uses timeouts that were changed at runtime, even if the event that changed them was dropped on overflow', {
    tags: 'slow',
  }, async () => {
    const recorder = flightRecorder({ maxBytes: 64 * 1024 })
    const watched = recordSolo(recorder, 10)
    const timings = { electionTimeoutMs: 3_000, heartbeatIntervalMs: 1_000 }
    watched.step({ type: 'reconfigure', now: 11_000, ...timings, appendEntries: 5, inflightMessages: 2 })
    for (let now = 11_001; now < 20_000; now++) watched.step({ type: 'tick', now: now * 10 })
    const recording = recorder.dump()
    const { steps, divergedAt } = await replay(recording)
    expect(steps).toBeLessThan(9_000)
    expect(divergedAt).toBeNull()
  })

  it('redactPayloads removes command payloads, and the recording still replays identically', async () => {
    const secret = Buffer.from('hunter2 hunter2')
    const plain = flightRecorder()
    recordSolo(plain, 3, secret)
    expect(Buffer.from(plain.dump()).includes(secret)).toBe(true)
    const redacted = flightRecorder({ redactPayloads: true })
    recordSolo(redacted, 3, secret)
    expect(Buffer.from(redacted.dump()).includes('hunter2')).toBe(false)
    const { steps, divergedAt } = await replay(redacted.dump())
    const whole = await replay(plain.dump())
    expect({ steps, divergedAt }).toEqual(whole)
  })

  it('flightRecorder keeps recording across a restart of its node, even if the previous instance was never stopped', async () => {
    const recorder = flightRecorder()
    const first = recordSolo(recorder, 10)
    const second = new WatchedCore(recorder, soloStart(2))
    second.step({ type: 'tick', now: 2_000 })
    first.step({ type: 'tick', now: 20_000 })
    second.detach()
    const begins: unknown[] = []
    const onStep = ({ event }: ReplayedStep): void => {
      if ((event as { type: string }).type === 'init') begins.push(event)
    }
    expect((await replay(recorder.dump(), { onStep })).divergedAt).toBeNull()
    expect(begins).toMatchObject([{ options: { boot: 1 } }, { options: { boot: 2 } }])
  })

  it('flightRecorder records the event on which the core threw', async () => {
    const recorder = flightRecorder()
    const watched = recordSolo(recorder, 2)
    watched.fail({ type: 'applied', now: 20_000, index: 1_000 }, false)
    watched.detach()
    expect((await replay(recorder.dump())).divergedAt).toBeNull()
    const healed = withReplaced(
      recorder.dump(),
      new Uint8Array([(1_000 & 0x7f) | 0x80, 1_000 >> 7]),
      new Uint8Array([0x83, 0]),
    )
    expect((await replay(healed)).divergedAt).not.toBeNull()
  })

  it('a flight recorder cannot be attached to a second node', () => {
    const recorder = flightRecorder()
    attach(recorder, 'a')
    expect(() => attach(recorder, 'b')).toThrow(/^the flight recorder of node 'a' was given to 'b' too/)
  })

  it('flightRecorder stops with one warning, and does not throw, on an event that it cannot serialize', async () => {
    const recorder = flightRecorder()
    const warnings: unknown[] = []
    const nothing = (): void => {}
    const warn = (fields: object, message: string): void => void warnings.push([message, fields])
    const watched = new WatchedCore(recorder, soloStart(), { debug: nothing, info: nothing, error: nothing, warn })
    watched.step({ type: 'tick', now: 1_001, odd: () => 0 } as never)
    watched.step({ type: 'tick', now: 1_002 })
    watched.detach()
    expect(warnings).toEqual([
      ['Flight recorder stopped', { node: 'a', reason: expect.stringContaining('function is not plain data') }],
    ])
  })

  it.each([
    [{ file: 5 }, /^file is 5: use a path/],
    [{ maxBytes: 65_535 }, /^maxBytes is 65535: use a whole number from 65536 to 1073741824/],
    [{ maxBytes: 1_073_741_825 }, /^maxBytes is 1073741825/],
    [{ maxbytes: 65_536 }, /^unknown option of flightRecorder 'maxbytes': use file, maxBytes or redactPayloads/],
    [{ redactPayloads: 'yes' }, /^redactPayloads is 'yes'/],
    [5, /^the argument of flightRecorder is 5/],
  ])('flightRecorder rejects the options %j', (options, message) => {
    expect(() => flightRecorder(options as never)).toThrow(message)
  })

  it.each([65_536, 1_073_741_824])('flightRecorder accepts maxBytes %d', (maxBytes) => {
    expect(flightRecorder({ maxBytes }).dump()).toHaveLength(0)
  })
})

describe('replay of a recording', () => {
  function recorded(): FlightRecorder {
    const recorder = flightRecorder()
    recordSolo(recorder, 50).detach()
    return recorder
  }

  it('replay reads a recording in chunks of any size', { tags: 'slow' }, async () => {
    const recording = recorded().dump()
    const whole = await replay(recording)
    for (const size of [1, 7, 1_000, 1 << 20]) expect(await replay(inChunks(recording, size))).toEqual(whole)
  })

  it('replay stops cleanly at a final frame that was cut off mid-write', { tags: 'slow' }, async () => {
    const recorder = flightRecorder({ maxBytes: 64 * 1024 })
    recordSolo(recorder, 300)
    const recording = recorder.dump()
    const whole = await replay(recording)
    const cut = await replay(recording.subarray(0, recording.length - 5))
    expect(cut.divergedAt).toBeNull()
    expect(cut.steps).toBeLessThan(whole.steps)
    expect(cut.steps).toBeGreaterThan(whole.steps / 2)
  })

  it('replay of a corrupt recording names the byte offset of the damage', async () => {
    const recording = recorded().dump()
    const bent = Uint8Array.from(recording)
    const at = recording.length - 20
    bent[at] = (bent[at] as number) ^ 1
    expect(await refusalOf(bent)).toMatch(/^RAFT_CORRUPTION: the recording is damaged at byte \d+: frame checksum/)
    expect(await refusalOf(recording.subarray(0, 100))).toMatch(/^RAFT_CORRUPTION: .* ends before its first complete/)
    expect(await refusalOf(Buffer.concat([recording, Buffer.from('x')]))).toMatch(
      new RegExp(`damaged at byte ${recording.length}: unknown frame kind 120`),
    )
  })

  it('replaying a flight recording with altered events reports a divergence early in the recording, where the changes begin', async () => {
    const recorder = flightRecorder()
    recordSolo(recorder, 50, Buffer.from('abc'))
    const recording = recorder.dump()
    const marks: number[] = []
    await replay(recording, { onStep: ({ number }) => marks.push(number) })
    const reader = await replay(withReplaced(recording, 'applied', 'appleid'))
    expect(reader.divergedAt).toBeGreaterThan(3)
    expect(reader.divergedAt).toBeLessThan(15)
  })

  it('replay rejects a recording from another build or version, and names both', async () => {
    const recording = recorded().dump()
    const [, build = ''] = /"build":"(\w{16})"/.exec(Buffer.from(recording).toString('latin1')) ?? []
    const [, library = ''] = /"library":"([^"]+)"/.exec(Buffer.from(recording).toString('latin1')) ?? []
    const other = await refusalOf(withReplaced(recording, build, '0123456789abcdef'))
    expect(other).toBe(
      `RAFT_VERSION: the recording was made by version ${library} of the library, build 0123456789abcdef, and this is version ` +
        `${library}, build ${build}, whose core may behave differently: replay it with the build that made it`,
    )
    expect(await refusalOf(withReplaced(recording, `"library":"${library}"`, '"library":"9.9.9"'))).toMatch(
      /^RAFT_VERSION: the recording was made by version 9\.9\.9 of the library/,
    )
    expect(await refusalOf(withReplaced(recording, '"version":1', '"version":2'))).toMatch(
      /^RAFT_VERSION: the recording has format version 2, this library reads 1/,
    )
  })
})
