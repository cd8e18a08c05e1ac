// Members of two releases must store the same bytes for a session, because their sizes decide which commands run.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { has } from '../../support/facilities.js'
import { SEED } from '../../support/seed.js'
import { msgpackValues } from '../../unit/codec/plain-values.js'
import { buildRelease, PREVIOUS_RELEASE } from './release.mjs'

const MODULES = [
  'index',
  'codec/result-codec',
  'node/replicated/session-entry',
  'node/replicated/session-snapshot',
  'node/replicated/session-table',
]

function loadBuild(folder: string) {
  const load = createRequire(join(folder, 'package.json'))
  return Object.assign({}, ...MODULES.map((name) => load(`./dist/${name}.js`)))
}

const loadBoth = () => [buildRelease(PREVIOUS_RELEASE).folder, join(import.meta.dirname, '../../..')].map(loadBuild)

function outcomeOf(run: () => unknown) {
  try {
    return run()
  } catch (error) {
    return (error as Error).message
  }
}

const anything = fc.anything({
  withBigInt: true,
  withBoxedValues: true,
  withDate: true,
  withMap: true,
  withNullPrototype: true,
  withSet: true,
  withSparseArray: true,
  withTypedArray: true,
  stringUnit: 'binary',
})
const cyclic = anything.map((value) => {
  const result = { value, parents: [] as unknown[] }
  result.parents.push(result, result)
  return result
})
const failing = fc.constant({
  get broken() {
    throw new Error('not readable')
  },
})
const results = fc.oneof(msgpackValues, anything, cyclic, failing, fc.constantFrom('\ud800', { '\ud800': 1 }))

const ids = fc.string({ unit: fc.constantFrom('a', 'b', 'é', '😀', '\ufeff', '\ud800', 'x'.repeat(42)), maxLength: 5 })
const counts = fc.oneof(fc.nat(), fc.maxSafeNat(), fc.constantFrom(-1, 0.5))
const bytes = fc.uint8Array({ maxLength: 5_000, size: 'max' })
const command = { type: fc.constant('command'), id: ids, openedAt: counts, sequence: counts, acknowledged: counts }
const entries = fc.oneof(
  fc.record({ type: fc.constant('open'), id: ids, openedAt: counts, ttlMs: fc.double({ min: 1, noNaN: true }) }),
  fc.record({ type: fc.constant('close'), id: ids, openedAt: counts }),
  fc.record({ ...command, command: bytes }),
  fc.record({ ...command, command: bytes, batch: fc.array(bytes, { minLength: 2, maxLength: 3 }) }),
)

const steps = fc.array(
  fc.record({
    type: fc.constantFrom('open', 'open', 'command', 'command', 'command', 'close', 'snapshot'),
    id: fc.constantFrom('a', 'b', 'c', 'é', 'x'.repeat(128)),
    afterMs: fc.nat(20),
    keptCount: fc.nat(3),
    resultBytes: fc.constantFrom(0, 1, 20, 30_000, 70_000),
  }),
  { minLength: 20, maxLength: 80 },
)

type Step = typeof steps extends fc.Arbitrary<(infer Item)[]> ? Item : never

const RULES = { isSessionExpired: (idleMs: number, ttlMs: number) => idleMs > ttlMs }

/** Returns the replies, and the snapshots, which are encoded only after all steps. */
async function runSteps(build: ReturnType<typeof loadBuild>, given: readonly Step[]) {
  const table = new build.SessionTable(RULES)
  const opened = new Map()
  const replies = []
  const captures = []
  let timestamp = 0
  for (const [at, { type, id, afterMs, keptCount, resultBytes }] of given.entries()) {
    const entry = { index: at + 1, term: 1, timestamp: (timestamp += afterMs) }
    const step = { id, openedAt: opened.get(id) ?? 0, sequence: at + 1, acknowledged: Math.max(0, at - 5 * keptCount) }
    if (type === 'snapshot') captures.push(table.capture())
    else if (type === 'close') table.close(entry, step)
    else if (type === 'open') opened.set(id, table.open(entry, { id, openedAt: 0, ttlMs: 100 }).openedAt)
    else {
      const { type: verdict, reason, session } = table.decide(entry, step)
      const data = new Uint8Array(resultBytes).fill(at)
      if (verdict === 'run') table.answered(session, { sequence: at + 1, index: at + 1, term: 1, type: 'value', data })
      replies.push(reason ?? verdict)
    }
    replies.push(table.bytes)
  }
  const snapshots = [...captures, table.capture()].map(async (records) =>
    (await buffer(build.prependSessions(records, Readable.from([Uint8Array.of(1)])))).toString('base64'),
  )
  return { replies, snapshots: await Promise.all(snapshots) }
}

describe.runIf(has('gitHistory'))('sessions in the previous release and this one', { timeout: 180_000 }, () => {
  test.each(['msgpackCodec', 'jsonCodec'])(
    '%s stores any result at the same size, and a plain one as the same bytes',
    async (name) => {
      const builds = loadBoth()
      const property = fc.property(results, (result) => {
        const [before, now] = builds.map((build) => {
          const { type, data, convertedType } = build.encodeResult(build.resultCodecOf(build[name]), result)
          // A custom codec may wrap a built-in one, and a session then stores the text of its error.
          const wrapper = { encode: (value: unknown) => build[name].encode(value), decode: build[name].decode }
          const wrapped = build.encodeResult(build.resultCodecOf(wrapper), result)
          return {
            stored: convertedType === undefined ? { type, data: [...data] } : { convertedType, sizeBytes: data.length },
            wrapped:
              wrapped.type === 'value' ? [...wrapped.data] : { type: wrapped.type, sizeBytes: wrapped.data.length },
          }
        })
        expect(now).toEqual(before)
      })
      await fc.assert(property, { seed: SEED, numRuns: 1_000 })
    },
  )

  test('a log entry has the same bytes and decodes alike, or is refused alike', async () => {
    const builds = loadBoth()
    const property = fc.property(entries, (entry) => {
      const [before, now] = builds.map((build) =>
        outcomeOf(() => {
          const data = build.encodeSessionEntry(entry)
          return { data: Buffer.from(data).toString('base64'), id: build.decodeSessionEntry(data).id }
        }),
      )
      expect(now).toEqual(before)
    })
    await fc.assert(property, { seed: SEED, numRuns: 1_000 })
  })

  test('the same entries give the same replies and snapshots', async () => {
    const [previous, current] = loadBoth()
    const property = fc.asyncProperty(steps, async (given) => {
      expect(await runSteps(current, given)).toEqual(await runSteps(previous, given))
    })
    await fc.assert(property, { seed: SEED, numRuns: 200 })
  })
})
