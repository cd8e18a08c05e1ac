import { beforeAll, describe, expect, it } from 'vitest'
import { isRaftError } from '../../../../src/base/errors.js'
import { runSeed } from '../../../tools/src/sim/run-seed.js'
import { replay } from '../../../../src/testing/flight/replay.js'
import type { ReplayedStep } from '../../../../src/testing/flight/replayed-status.js'

type Fields = Record<string, unknown>

/** The full trace of one seed. */
async function traceOf(seed: bigint, bug?: string): Promise<string[]> {
  const lines: string[] = []
  await runSeed(seed, { bug, onTrace: (line) => lines.push(line) })
  return lines
}

/** Returns the trace text with line `number` modified by `alter`. */
function altered(lines: readonly string[], number: number, alter: (line: Fields) => void): string {
  const line = JSON.parse(lines[number - 1] as string) as Fields
  alter(line)
  return lines.map((text, at) => (at === number - 1 ? JSON.stringify(line) : text)).join('\n')
}

/** Returns the number of the first line of type `step` that satisfies `holds`. */
function lineOf(lines: readonly string[], step: string, holds: (line: Fields) => boolean = () => true): number {
  const at = lines.findIndex((text) => {
    const line = JSON.parse(text) as Fields
    return line['step'] === step && holds(line)
  })
  expect(at, `a line of step ${step}`).toBeGreaterThan(0)
  return at + 1
}

async function codeOf(trace: string): Promise<string> {
  const error: unknown = await replay(trace).then(
    () => null,
    (thrown: unknown) => thrown,
  )
  if (!isRaftError(error)) throw new Error(`no RaftError: ${String(error)}`)
  return `${error.code}: ${error.message}`
}

async function* inChunks(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let from = 0; from < bytes.length; from += size) yield bytes.subarray(from, from + size)
}

/** Returns the trace of the first seed that satisfies `fits` when run with `bug`. */
async function firstTrace(bug: string, fits: (lines: readonly string[]) => boolean): Promise<string[]> {
  for (let seed = 1n; seed <= 30n; seed++) {
    const trace = await traceOf(seed, bug)
    if (fits(trace)) return trace
  }
  throw new Error(`no seed up to 30 with ${bug} fits`)
}

/** A seed whose run is short and contains every kind of step. */
const RICH_SEED = 22n

describe('replay', () => {
  let lines: string[] = []
  beforeAll(async () => {
    lines = await traceOf(RICH_SEED)
  })

  it('replaying a simulator trace reproduces every recorded step', async () => {
    const { steps, divergedAt } = await replay(lines.join('\n'))
    expect(divergedAt).toBeNull()
    expect(steps).toBeGreaterThan(50)
  })

  it("a simulator trace that includes queries for an entry's replica count replays without diverging", async () => {
    const trace: string[] = []
    await runSeed(1n, { profile: 'sessions', onTrace: (line) => trace.push(line) })
    lineOf(trace, 'replicas')
    expect((await replay(trace.join('\n'))).divergedAt).toBeNull()
  }, 180_000)

  it('a trace recorded with a seeded bug replays exactly while the bug is enabled, and diverges when it is disabled', async () => {
    const bug = 'truncate-always'
    const trace = await firstTrace(bug, (lines) => lines.some((line) => line.includes('"step":"failed"')))
    expect((await replay(trace.join('\n'))).divergedAt).toBeNull()
    const shipped = altered(trace, 1, (header) => Object.assign(header, { bug: null }))
    const { divergedAt } = await replay(shipped)
    expect(divergedAt).toBeGreaterThan(1)
    expect(divergedAt).toBeLessThanOrEqual(lineOf(trace, 'failed'))
  })

  it("replaying a simulator trace calls onStep with each event and the node's resulting status", async () => {
    const steps: ReplayedStep[] = []
    const result = await replay(lines.join('\n'), { onStep: (step) => steps.push(step) })
    expect(result.steps).toBe(steps.length)
    expect(steps[0]).toMatchObject({
      event: { type: 'init' },
      status: { role: 'follower', lastIndex: 0, clusterId: '' },
    })
    const leader = steps.find(({ status }) => status.role === 'leader')
    expect(leader?.status).toMatchObject({
      id: leader?.node,
      leader: { id: leader?.node },
      explanation: expect.any(String),
    })
    expect(steps.some(({ status }) => status.ready && status.quorumOk)).toBe(true)
    for (const { number, node } of steps) {
      expect(JSON.parse(lines[number - 1] as string)).toMatchObject({ number, node })
    }
  })

  it('replay reads a trace in chunks of any size, with or without a trailing newline', async () => {
    const whole = await replay(lines.join('\n'))
    const bytes = new TextEncoder().encode(`${lines.join('\n')}\n`)
    expect(await replay(inChunks(bytes, 1_000))).toEqual(whole)
    expect(await replay(inChunks(bytes.subarray(0, -1), 4_096))).toEqual(whole)
    expect(await replay(`${lines.join('\n')}\n`)).toEqual(whole)
  })

  it.each([
    ['init', (line: Fields) => Object.assign(line['options'] as Fields, { seed: 7 })],
    [
      'receive',
      (line: Fields) => Object.assign(line['event'] as Fields, { now: 1 + Number((line['event'] as Fields)['now']) }),
    ],
    ['receive', (line: Fields) => Object.assign((line['event'] as Fields)['message'] as Fields, { term: 99 })],
    ['propose', (line: Fields) => Object.assign(line['event'] as Fields, { commands: ['AAAA'] })],
    ['persist', (line: Fields) => Object.assign(line['event'] as Fields, { index: 0, epoch: 9 })],
    ['tick', (line: Fields) => Object.assign(line['state'] as Fields, { commitIndex: 77 })],
    ['send', (line: Fields) => Object.assign(line['state'] as Fields, { votedFor: 'n9' })],
    ['append', (line: Fields) => Object.assign(line, { entries: [] })],
    ['commit', (line: Fields) => Object.assign(line, { last: 1_000 })],
    ['becomeLeader', (line: Fields) => Object.assign(line, { term: 50 })],
    ['configuration', (line: Fields) => Object.assign(line, { index: 3 })],
  ])(
    "replaying a simulator trace in which a '%s' line was altered reports a divergence at that line",
    async (step, alter) => {
      const number = lineOf(lines, step)
      expect((await replay(altered(lines, number, alter))).divergedAt).toBe(number)
    },
  )

  it('replay diverges when the core takes a step that is missing from the trace', async () => {
    const number = lineOf(lines, 'becomeFollower')
    const without = lines
      .filter((_, at) => at !== number - 1)
      .map((text, at) => text.replace(/"number":\d+/, `"number":${at + 1}`))
    expect((await replay(without.join('\n'))).divergedAt).toBe(number)
  })

  it('replay names the trace line that is missing, duplicated, corrupt or truncated', async () => {
    const drop = lines.filter((_, at) => at !== 99)
    expect(await codeOf(drop.join('\n'))).toMatch(/^RAFT_CORRUPTION: line 100 of the trace says that it is line 101/)
    const twice = [...lines.slice(0, 100), ...lines.slice(99)]
    expect(await codeOf(twice.join('\n'))).toMatch(/^RAFT_CORRUPTION: line 101 /)
    const bent = lines.map((text, at) => (at === 49 ? text.slice(0, -5) : text))
    expect(await codeOf(bent.join('\n'))).toMatch(/^RAFT_CORRUPTION: line 50 of the trace is not JSON/)
    expect(await codeOf(lines.join('\n').slice(0, -9))).toMatch(
      new RegExp(`^RAFT_CORRUPTION: line ${lines.length} .*not JSON`),
    )
    expect(await codeOf(lines.slice(0, 70).join('\n'))).toMatch(/^RAFT_CORRUPTION: line 70 of the trace.* cut off/)
    expect(await codeOf([...lines, lines[3]].join('\n'))).toMatch(
      new RegExp(`line ${lines.length + 1} .*after the end`),
    )
    expect(await codeOf('')).toMatch(/^RAFT_CORRUPTION: line 1 /)
    expect(await codeOf('{"a":1}')).toMatch(/^RAFT_CORRUPTION: line 1 of the trace is not the header/)
    const noEvent = altered(lines, lineOf(lines, 'receive'), (line) =>
      Object.assign(line, { event: { type: 'receive', now: 1 } }),
    )
    expect(await codeOf(noEvent)).toMatch(/^RAFT_CORRUPTION: line \d+ of the trace lacks a message/)
    const unborn = [lines[0], (lines[lineOf(lines, 'receive') - 1] ?? '').replace(/"number":\d+/, '"number":2')]
    expect(await codeOf(unborn.join('\n'))).toMatch(
      /^RAFT_CORRUPTION: line 2 of the trace is an event of 'n\d', which has not begun/,
    )
  })

  it('replay rejects a trace with another format version or library version', async () => {
    const format = altered(lines, 1, (header) => Object.assign(header, { version: 2 }))
    expect(await codeOf(format)).toMatch(/^RAFT_VERSION: the trace has format version 2, this library reads 1/)
    const library = altered(lines, 1, (header) => Object.assign(header, { library: '9.9.9' }))
    expect(await codeOf(library)).toMatch(/^RAFT_VERSION: the trace was written by version 9\.9\.9 of the library/)
  })
})
