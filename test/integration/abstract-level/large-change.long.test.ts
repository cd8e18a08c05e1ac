// A change feed in a process with a small heap meets changes of up to 140 MB when decoded.
import { execFile } from 'node:child_process'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Worker } from 'node:worker_threads'
import { expect, it } from 'vitest'
import { percentageFlag } from '../../support/heap-limit.js'
import { tempDirectory } from '../../support/temp-directory.js'

const PROGRAM = fileURLToPath(new URL('large-change.mjs', import.meta.url))
const GAP = { code: 'LEVEL_FEED_GAP', message: expect.stringMatching(/heap.*--max-old-space-size.*read a snapshot/) }

async function run(heapMib: number, ...args: string[]): Promise<unknown> {
  const { stdout } = await promisify(execFile)(process.execPath, [percentageFlag(heapMib), PROGRAM, ...args])
  return stdout && JSON.parse(stdout)
}

it.each([
  { shape: 'records', count: 160_000 },
  { shape: 'documents', count: 300 },
  { shape: 'empty-objects', count: 1 },
  { shape: 'unique-keys', count: 1 },
  { shape: 'wide-texts', count: 150 },
])(
  'a change of $shape ends a resumed feed in a heap of 40 MiB, arrives in one of 240 MiB, and twice in one of 480 MiB',
  async ({ shape, count }) => {
    const folder = tempDirectory()
    await run(1_024, 'write', folder, shape)
    expect(await run(40, 'read', folder, shape)).toEqual({ all: [[GAP]], one: [1, 1], feedGaps: 1 })
    // The two changes together exceed the allowance, so the second arrives only if the heap has space.
    const second = expect.toBeOneOf([count, GAP])
    expect(await run(240, 'read', folder, shape)).toMatchObject({ all: [[count, second]], one: [1, 1] })
    expect(await run(480, 'read', folder, shape)).toEqual({ all: [[count, count]], one: [1, 1], feedGaps: 0 })
  },
  300_000,
)

it.each(['follow', 'read'])(
  'ten feeds that %s the same large change end neither a process with 240 MiB nor a narrower feed',
  async (mode) => {
    const folder = tempDirectory()
    if (mode === 'read') await run(1_024, 'write', folder, 'records')
    const { all, one } = (await run(240, mode, folder, 'records', '10')) as { all: unknown[][]; one: number[] }
    expect(all.flat()).toContain(160_000)
    for (const outcome of all.flat()) expect(outcome).toBeOneOf([160_000, GAP])
    expect(one).toEqual(mode === 'read' ? [1, 1] : [1])
  },
  300_000,
)

// Feature pair: feeds, burst
it('a batch that exceeds the heap ends a waiting feed, but neither its process nor a narrower feed', async () => {
  expect(await run(64, 'follow', tempDirectory(), 'records')).toEqual({ all: [[GAP]], one: [1], feedGaps: 1 })
}, 300_000)

it("a change that exceeds a worker thread's resourceLimits ends the feed, and not the thread", async () => {
  const argv = ['follow', tempDirectory(), 'documents']
  const resourceLimits = { maxOldGenerationSizeMb: 48 }
  const worker = new Worker(PROGRAM, { argv, execArgv: [], resourceLimits, stdout: true })
  expect(JSON.parse(await text(worker.stdout))).toEqual({ all: [[GAP]], one: [1], feedGaps: 1 })
})
