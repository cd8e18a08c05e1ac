// Opening simulator traces in the playground: it shows the step that violated an invariant, or explains why the file
// can't be opened.
import { beforeAll, describe, expect, it } from 'vitest'
import { OpenError, runOfFile, runOfUrl } from '../../../playground/src/play/fetch-run.js'
import type { RecordedRun } from '../../../playground/src/play/recorded-run.js'
import { LIBRARY_VERSION } from '../../../src/testing/trace/library-version.js'
import { runSeed } from '../../tools/src/sim/run-seed.js'

const nothing = (): undefined => undefined

const open = (text: string | Uint8Array<ArrayBuffer>, name = 'run.ndjson'): Promise<RecordedRun> =>
  runOfFile(new File([text], name), nothing)

async function refusalOf(opening: Promise<RecordedRun>): Promise<string> {
  const error: unknown = await opening.then(
    () => null,
    (thrown: unknown) => thrown,
  )
  if (error instanceof OpenError) return error.message
  throw new Error(`no OpenError: ${String(error)}`)
}

/** Returns the trace of the first seed that finds the bug in a cluster that has replicated entries. */
async function broken(bug: string): Promise<readonly string[]> {
  for (let seed = 1n; seed <= 100n; seed++) {
    const lines: string[] = []
    const { violation } = await runSeed(seed, { bug, onTrace: (line) => lines.push(line) })
    if (violation !== null && lines.some((line) => line.includes('appendEntriesResponse'))) return lines
  }
  throw new Error(`no seed up to 100 finds ${bug}`)
}

describe('a recorded run with a seeded bug', () => {
  let lines: readonly string[] = []
  beforeAll(async () => {
    lines = await broken('vote-forgotten-at-restart')
  })

  it('a simulator trace opened in the playground ends at the step that violated an invariant, and replays identically', async () => {
    const run = await open(lines.join('\n'))
    expect(run.divergedAt).toBeNull()
    expect(run.verdict?.broken.check).toBe('restored-as-stored')
    expect(run.moments.at(-1)).toBe(run.verdict?.moment)
    expect(run.flights.length).toBeGreaterThan(10)
    expect(run.flights.some(({ isLost }) => !isLost)).toBe(true)
  })

  it('the playground still shows a recorded trace when the current Raft core would behave differently on replay', async () => {
    const [header = '', ...rest] = lines
    const run = await open([JSON.stringify({ ...JSON.parse(header), bug: null }), ...rest].join('\n'))
    expect(run.divergedAt).toBeGreaterThan(1)
    expect(run.verdict?.broken.check).toBe('restored-as-stored')
  })

  it('the playground refuses, with an explanation, a simulator trace that is truncated, corrupt or written by another library version', async () => {
    const [header = '', ...rest] = lines
    expect(await refusalOf(open(lines.slice(0, 50).join('\n')))).toMatch(
      /^'run.ndjson' can’t be played: line 50 .* cut off\.$/,
    )
    expect(await refusalOf(open([header, '{"number":2', ...rest.slice(1)].join('\n')))).toMatch(/line 2 .* is not JSON/)
    const other = JSON.stringify({ ...JSON.parse(header), library: '9.9.9' })
    expect(await refusalOf(open([other, ...rest].join('\n')))).toMatch(/written by version 9\.9\.9/)
  })
})

describe('invalid input', () => {
  it.each(['', 'hello', '<!doctype html><p>404</p>', '{"a":1}'])(
    'the playground refuses to open a file that contains %j, explaining that it is not a simulator trace',
    async (text) => {
      expect(await refusalOf(open(text))).toMatch(
        /^'run.ndjson' can’t be played: it is not a trace of the simulator\. .*--trace FILE/,
      )
    },
  )

  it('the playground refuses to open a simulator script, and explains how to convert the script to a trace file', async () => {
    expect(await refusalOf(open('seed 46\nfound leader-completeness'))).toMatch(
      /it is a script\. .*--script FILE --trace OTHER/,
    )
  })

  it('the playground rejects a trace file over 64 MiB before reading it', async () => {
    const file = { name: 'big', size: 65 * 1024 * 1024, stream: () => expect.unreachable() } as unknown as File
    expect(await refusalOf(runOfFile(file, nothing))).toMatch(/limit of 64 MiB/)
  })

  it('the playground refuses a simulator trace that declares a Raft log too long to display', async () => {
    const header = {
      format: 'helios-raft-trace',
      version: 1,
      library: LIBRARY_VERSION,
      source: 'sim',
      seed: '1',
      bug: null,
      cluster: {},
      epochMs: 0,
    }
    const restored = { firstIndex: 1, lastIndex: 1e15, termRuns: [] }
    const line = { number: 2, atMs: 0, node: 'n1', step: 'init', options: {}, restored, now: 0, state: null }
    expect(await refusalOf(open([header, line].map((each) => JSON.stringify(each)).join('\n')))).toMatch(
      /too long for this page/,
    )
  })

  it.each([
    ['file:///etc/hostname', /don’t let a page read file: URLs/],
    ['javascript:alert(1)', /must begin with http: or https:, not javascript:/],
    ['http://[', /is not a valid URL/],
  ])(
    'the playground refuses to load a simulator trace from the invalid or unsupported URL %s',
    async (address, why) => {
      expect(await refusalOf(runOfUrl(address, 'http://127.0.0.1/', nothing))).toMatch(why)
    },
  )
})
