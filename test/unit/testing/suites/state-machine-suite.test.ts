// Checks that testStateMachine detects bugs: each faulty state machine fails the case that describes its fault, with a
// small counterexample.
import * as fc from 'fast-check'
import { combine, type StateMachine } from 'helios-raft'
import { testStateMachine } from 'helios-raft/testing'
import { describe, expect, it, test } from 'vitest'
import { bySize } from '../../../support/test-size.js'
import { Counter } from '../property/machines.js'
import * as machines from './wrong-machines.js'

const note = fc.record({ key: fc.constantFrom('a', 'b', 'c'), text: fc.string({ maxLength: 3 }) })
const bytes = fc.uint8Array({ maxLength: 4 })
const SEED = 7
/** Runs per case when all cases run. A single case that is expected to find a defect uses the default. */
const numRuns = bySize({ quick: 25, full: 100 })

/** Runs all cases, or `only` one, and returns the failure messages by case name. */
async function failures(
  create: () => StateMachine<never, unknown>,
  { command = note, only }: { command?: fc.Arbitrary<unknown>; only?: string } = {},
) {
  const failed = new Map<string, string>()
  const running: Promise<void>[] = []
  const run = (name: string, body: () => Promise<void>): void => {
    if (only !== undefined && name !== `StateMachine: ${only}`) return
    running.push(body().catch((error: Error) => void failed.set(name.replace('StateMachine: ', ''), error.message)))
  }
  const options = { command, seed: SEED, numRuns: only === undefined ? numRuns : undefined }
  await testStateMachine(create as () => StateMachine<unknown, unknown>, options, run)
  await Promise.all(running)
  return failed
}

describe('testStateMachine on correct state machines', { timeout: 360_000 }, () => {
  void testStateMachine(() => new machines.Notes(), { command: note, seed: SEED, numRuns }, test)

  it('testStateMachine supports binary commands, a digest, a codec and an async apply', { tags: 'slow' }, async () => {
    await testStateMachine(() => new machines.Blobs(), { command: bytes, seed: SEED, numRuns })
    await testStateMachine(() => new machines.Blobs(), {
      command: bytes,
      digest: ({ blobs }) => blobs,
      seed: SEED,
      numRuns,
    })
    const codec = {
      encode: (add: { add: number }) => new Uint8Array([add.add]),
      decode: ([add = 0]: Uint8Array) => ({ add }),
    }
    await testStateMachine(() => new Counter(), { command: fc.record({ add: fc.nat(9) }), codec, seed: SEED, numRuns })
    class Slow extends machines.Notes {
      override async apply(one: machines.Note) {
        await new Promise((resolve) => setImmediate(resolve))
        return super.apply(one)
      }
    }
    await testStateMachine(() => new Slow(), { command: note, seed: SEED, numRuns: 10 })
  })

  it('testStateMachine leaves Date, performance.now, Math.random and the other globals that it patches as they were before the test', async () => {
    const sources = () => [Date, Date.now, performance.now, Math.random, crypto.randomUUID, process.hrtime.bigint]
    const before = sources()
    await failures(() => new machines.WallClock() as never, { only: DETERMINISTIC })
    expect(sources()).toEqual(before)
    expect(Object.hasOwn(performance, 'now')).toBe(false)
  })

  it("testStateMachine's determinism check ignores Date.now() and Math.random() calls from unrelated code running during an async apply", {
    tags: 'slow',
  }, async () => {
    class Idle extends machines.Notes {
      override async apply(one: machines.Note) {
        await new Promise((resolve) => setImmediate(resolve))
        return super.apply(one)
      }
    }
    let isOver = false
    const beside = async () => {
      while (!isOver) {
        Date.now()
        Math.random()
        await new Promise((resolve) => setImmediate(resolve))
      }
    }
    const running = beside()
    await testStateMachine(() => new Idle(), { command: note, seed: SEED, numRuns: 10 })
    isOver = true
    await running
  })
})

describe('testStateMachine on a stream that reads the live state', () => {
  const lazy = (concurrentSnapshots: boolean) => Object.assign(new machines.Lazy(), { concurrentSnapshots })

  it.each([false, true])('a class with concurrentSnapshots: %s fails only if it declares that', async (isDeclared) => {
    const failed = await failures(() => lazy(isDeclared), { only: AS_OF_CALL })
    expect(failed.has(AS_OF_CALL)).toBe(isDeclared)
  })

  it.each([false, true])(
    'a later part with concurrentSnapshots: %s fails only if it declares that',
    async (isDeclared) => {
      const command = fc.record({ part: fc.constantFrom('first', 'second'), command: note })
      const failed = await failures(() => combine({ first: lazy(false), second: lazy(isDeclared) }), {
        command,
        only: AS_OF_CALL,
      })
      expect(failed.has(AS_OF_CALL)).toBe(isDeclared)
    },
  )
})

const DETERMINISTIC = 'apply reads no clock and draws no random numbers'
const SAME = 'two instances that apply one log give the same results and hold the same state'
const AS_OF_CALL = 'a snapshot holds the state at the time of the call, even if commands are applied while it streams'
const ANY_MOMENT = 'restoring a snapshot of any moment gives the state of that moment, and behaves the same afterwards'
const REPLACES = 'restore replaces the existing state'
const BROKEN = 'a restore whose stream fails midway rejects and leaves the state unchanged'
const SHORT = 'a restore that rejects a truncated stream leaves the state unchanged'
const CHUNKS = 'a snapshot chunk is a Uint8Array that is not modified after it is yielded'

/** Each faulty machine, the case that detects it, and the expected message. */
const WRONG: readonly [name: string, found: string, message: RegExp][] = [
  ['WallClock', DETERMINISTIC, /apply read the wall clock \(Date\.now\)/],
  ['NewDate', DETERMINISTIC, /apply read the wall clock \(new Date\(\)\)/],
  ['Chance', DETERMINISTIC, /apply read random numbers \(Math\.random\)/],
  ['Chance', SAME, /the result of command 1 on a second instance is \{ written: 1, keys: 1, id: 0\.\d+ \}, it must be/],
  ['ImportedChance', SAME, /the state is/],
  ['SharedState', SAME, /the result of command 1 on a second instance is \d+, it must be \d+/],
  ['ForgetsField', ANY_MOMENT, /the result of the command 1 that followed is \{ written: 1, keys: 1 \}, it must be/],
  ['Lazy', AS_OF_CALL, /the state is|notes, where there were/],
  ['LateFirstChunk', AS_OF_CALL, /the state is/],
  ['Mutates', 'apply does not modify its command', /apply changed its command to/],
  ['ClearsFirst', BROKEN, /after a restore that rejected: the state is/],
  ['TakesPartial', BROKEN, /after a restore that rejected: the state is/],
  ['TakesPartial', SHORT, /after a restore that rejected: the state is/],
  ['Appends', REPLACES, /what was restored over another state: the state is/],
  ['SwallowsFailure', BROKEN, /restore resolved although its chunks failed/],
  ['MapOrder', ANY_MOMENT, /the result of the command 1 that followed is '[abc]', it must be '[abc]'/],
  [
    'AliasedResult',
    'a result does not change when later commands are applied',
    /the result of command 1 was View .+, it became .+: return plain data/,
  ],
  ['ReusesBuffer', CHUNKS, /chunk 1, looked at when the snapshot was over, is/],
  ['TextChunks', CHUNKS, /snapshot gave a chunk that is a string, not a Uint8Array/],
  ['ChangesBySnapshot', 'taking snapshots changes nothing', /the result of command 1 after a snapshot is/],
  ['LockedBySnapshot', 'an aborted snapshot leaves the state unchanged', /after a snapshot was abandoned/],
  ['ChunkIsLine', 'restore accepts chunks of any size', /JSON/],
  ['NothingForNothing', 'the snapshot of a new state machine can be restored', /the snapshot ends within a line/],
  ['Throws', SAME, /apply threw 'a note needs a text', which stops the node: to refuse a command, return a value/],
]

describe('testStateMachine on faulty state machines', { timeout: 360_000 }, () => {
  it.each(WRONG)(
    'testStateMachine catches the faulty state machine %s in the test case: %s',
    async (name, found, message) => {
      const Machine = machines[name as 'WallClock']
      const failed = await failures(() => new Machine() as never, { only: found })
      const text = failed.get(found) ?? 'passed'
      expect(text).toMatch(message)
      expect(text).toMatch(/\n {2}contract: .+\n {2}counterexample, shrunk \d+ times: .+\n {2}replay: .+ seed: 7 \}\)$/)
      const [, counterexample = ''] = /shrunk \d+ times: (.+)/.exec(text) ?? []
      const notes = counterexample.match(/"key"/g)?.length ?? 0
      expect(notes).toBeLessThanOrEqual(3)
    },
  )

  it("testStateMachine catches a state machine that retains its command's buffer", { tags: 'slow' }, async () => {
    const failed = await failures(() => new machines.KeepsBytes() as never, { command: bytes })
    expect([...failed.keys()]).toEqual(['apply does not retain the buffers of its command'])
    expect([...failed.values()][0]).toMatch(/"log":\[Uint8Array\.from\(\[0\]\)\],"next":\[\]/)
  })

  it('a state machine with a single snapshot bug fails the testStateMachine case for that bug, and not unrelated cases', {
    tags: 'slow',
  }, async () => {
    expect([...(await failures(() => new machines.ForgetsField() as never)).keys()]).not.toContain(SAME)
    expect([...(await failures(() => new machines.Lazy() as never)).keys()]).toEqual([AS_OF_CALL])
    expect([...(await failures(() => new machines.Appends() as never)).keys()]).toContain(REPLACES)
  })

  it('without a test runner, testStateMachine rejects with the name of the failed test case and a seed that reproduces the failure', {
    tags: 'slow',
  }, async () => {
    const attempt = (seed?: number) => {
      const tested = testStateMachine(() => new machines.Lazy(), { command: note, seed })
      return tested.then(
        () => 'passed',
        (error: Error) => error.message,
      )
    }
    const first = await attempt()
    expect(first).toMatch(/^StateMachine: a snapshot holds the state at the time of the call.*: /)
    const seed = Number(/seed: (\d+)/.exec(first)?.[1])
    expect(await attempt(seed)).toBe(first)
  })

  it('testStateMachine rejects commands that it cannot copy, and numRuns: 0', async () => {
    const command = fc.constant({ key: 'a', text: 'b', run: () => {} })
    await expect(testStateMachine(() => new machines.Notes(), { command })).rejects.toThrow(/give the `codec`/)
    await expect(testStateMachine(() => new machines.Notes(), { command: note, numRuns: 0 })).rejects.toThrow(
      /numRuns is 0/,
    )
  })
})
