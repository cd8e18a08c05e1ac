import { appendFileSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate as turn } from 'node:timers/promises'
import { beforeEach, describe, expect, it } from 'vitest'
import { type FlightRecorder, flightRecorder, replay, type ReplayedStep } from '../../../../src/testing/index.js'
import type { Logger } from '../../../../src/interfaces/logger.js'
import { has } from '../../../support/facilities.js'
import { tempDirectory } from '../../../support/temp-directory.js'
import { recordSolo, soloStart, WatchedCore } from './recordings.js'

const maxBytes = 64 * 1024
const HALF = maxBytes / 2
const nothing = (): void => {}
let directory = ''
let file = ''

beforeEach(() => {
  directory = tempDirectory('helios-flight-')
  file = join(directory, 'deeper', 'a.flight')
})

function both(): Buffer {
  return Buffer.concat([readFileSync(`${file}.1`), readFileSync(file)])
}

/** Waits until background writes have grown the file to `bytes`. */
async function written(bytes: number): Promise<void> {
  while (statSync(file).size < bytes) await turn()
}

/** Waits for the disk to catch up, because the recorder drops data when the disk lags by more than its buffer. */
async function onDisk(recorder: FlightRecorder): Promise<void> {
  const size = (name: string): number => statSync(name, { throwIfNoEntry: false })?.size ?? 0
  while (recorder.dump().length !== size(`${file}.1`) + size(file)) await turn()
}

/** Replays the recording and returns the type of each starting event: 'init' or 'resume'. */
async function beginningsOf(recording: Uint8Array): Promise<string[]> {
  const types: string[] = []
  const onStep = ({ event }: ReplayedStep): void => {
    const { type } = event as { type: string }
    if (type === 'init' || type === 'resume') types.push(type)
  }
  expect((await replay(recording, { onStep })).divergedAt).toBeNull()
  return types
}

describe('flightRecorder with a file', () => {
  it('the recording file is complete as soon as the node has stopped, so the process can exit immediately', {
    tags: 'slow',
  }, async () => {
    const recorder = flightRecorder({ file })
    const { detach, core } = recordSolo(recorder, 100)
    detach()
    const steps: ReplayedStep[] = []
    const recording = readFileSync(file)
    expect((await replay(recording, { onStep: (step) => steps.push(step) })).divergedAt).toBeNull()
    expect(steps.at(-1)?.status).toMatchObject({ role: 'leader', lastApplied: core.state.lastApplied })
    expect(Buffer.from(recorder.dump()).equals(recording)).toBe(true)
    if (has('unixModes')) expect(statSync(file).mode & 0o777).toBe(0o600)
  })

  it('the flight recorder rotates between two files that total at most maxBytes, and the files can be replayed separately or together', {
    tags: 'slow',
  }, async () => {
    const recorder = flightRecorder({ file, maxBytes })
    const watched = new WatchedCore(recorder, soloStart())
    for (let now = 1_001; now < 9_000; now++) {
      watched.step({ type: 'peerStatus', now: now / 1.01 + 100, peer: 'b', status: 'up', storeId: `store ${now}` })
      if (now % 64 === 0) await onDisk(recorder)
      if (now % 1_024 === 0) expect(recorder.dump().length).toBeLessThanOrEqual(maxBytes)
    }
    watched.detach()
    for (const name of [file, `${file}.1`]) {
      expect(statSync(name).size).toBeLessThanOrEqual(HALF)
      expect((await replay(readFileSync(name))).divergedAt).toBeNull()
    }
    expect(statSync(`${file}.1`).size).toBeGreaterThan(HALF / 2)
    expect(await beginningsOf(both())).toEqual(['resume'])
    expect(Buffer.from(recorder.dump()).equals(both())).toBe(true)
  })

  it('after a restart, flightRecorder appends to the existing recording file and discards its truncated tail', async () => {
    recordSolo(flightRecorder({ file }), 5).detach()
    const whole = statSync(file).size
    appendFileSync(file, readFileSync(file).subarray(0, whole - 10))
    recordSolo(flightRecorder({ file }), 5).detach()
    truncateSync(file, statSync(file).size - 3)
    recordSolo(flightRecorder({ file }), 5).detach()
    expect((await beginningsOf(readFileSync(file))).length).toBeGreaterThanOrEqual(3)
  })

  it.each([
    [
      'from another build',
      (text: Buffer) => Buffer.from(text.toString('latin1').replace(/"build":"\w{4}/, '"build":"0000'), 'latin1'),
    ],
    ['with a damaged frame length', (text: Buffer) => Buffer.from(text).fill(1, 2, 3)],
    ['that is not a recording', () => Buffer.from('{"format":"something else"}\n')],
  ])('flightRecorder starts a new file, and renames to *.1 an existing file %s', async (_, alter) => {
    const other = join(directory, 'deeper', 'other')
    recordSolo(flightRecorder({ file: other }), 5).detach()
    const altered = alter(readFileSync(other))
    writeFileSync(file, altered)
    recordSolo(flightRecorder({ file }), 5).detach()
    expect(readFileSync(`${file}.1`).equals(altered)).toBe(true)
    expect(await beginningsOf(readFileSync(file))).toEqual(['init'])
  })

  it('flightRecorder writes to its file in the background, without an explicit flush', { tags: 'slow' }, async () => {
    const watched = recordSolo(flightRecorder({ file }), 2_000)
    await written(64 * 1024)
    expect((await replay(readFileSync(file))).divergedAt).toBeNull()
    watched.detach()
  })

  it('flightRecorder skips an event too large for its buffer, and resumes after it', async () => {
    const recorder = flightRecorder({ file, maxBytes })
    const watched = recordSolo(recorder, 1)
    const large = new Uint8Array(HALF)
    watched.step({ type: 'propose', now: 11_000, wallTime: 1e12, id: 2, entryType: 'command', commands: [large] })
    for (let now = 11_001; now < 11_009; now++) {
      watched.step({ type: 'read', now, wallTime: 1e12, id: now, byLease: false })
    }
    watched.detach()
    expect(await beginningsOf(recorder.dump())).toEqual(['init', 'resume'])
  })

  it('flightRecorder stops with one warning if the file cannot be written, and the node continues', () => {
    writeFileSync(join(directory, 'deeper'), 'a file where a directory is needed')
    const warnings: unknown[] = []
    const logger: Logger = {
      debug: nothing,
      info: nothing,
      error: nothing,
      warn: (fields, message) => void warnings.push([message, fields]),
    }
    const watched = new WatchedCore(flightRecorder({ file }), soloStart(), logger)
    watched.step({ type: 'tick', now: 1_001 })
    watched.detach()
    expect(warnings).toEqual([
      ['Flight recorder stopped', { node: 'a', reason: expect.stringMatching(/EEXIST|ENOTDIR/) }],
    ])
  })
})
