// Bursts of lock calls in a process with a small heap.
// @module-tag slow
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { percentageFlag } from '../../support/heap-limit.js'

const PROGRAM = fileURLToPath(new URL('./lock-burst.mjs', import.meta.url))

it.each([
  { heap: '64 MiB', flag: '--max-old-space-size=64', count: 3_000, outcomes: 'ran' },
  { heap: '64 MiB', flag: '--max-old-space-size=64', count: 30_000, outcomes: 'ran,RAFT_OVERLOADED' },
  { heap: '240 MiB given as a percentage', flag: percentageFlag(240), count: 100_000, outcomes: 'ran,RAFT_OVERLOADED' },
])(
  'with a heap of $heap, a burst of $count lock calls has the outcomes $outcomes',
  { timeout: 120_000 },
  async ({ flag, count, outcomes }) => {
    const running = promisify(execFile)(process.execPath, [flag, PROGRAM, String(count)])
    onTestFinished(() => void running.child.kill())
    expect((await running).stdout.trim()).toBe(outcomes)
  },
)

// V8 aborts only some of the runs whose live objects near four fifths of the heap, so passing once proves no margin.
it('the waiting calls of a burst leave a third of a 64 MiB heap free', { timeout: 120_000 }, async () => {
  const running = promisify(execFile)(process.execPath, ['--max-old-space-size=64', '--expose-gc', PROGRAM, '30000'])
  onTestFinished(() => void running.child.kill())
  expect(Number((await running).stdout) / 2 ** 20).toBeLessThan((64 * 2) / 3)
})
