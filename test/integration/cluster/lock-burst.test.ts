// Bursts of lock calls in a process with a small heap.
// @module-tag slow
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'

const PROGRAM = fileURLToPath(new URL('./lock-burst.mjs', import.meta.url))

it.each([
  [3_000, 'ran'],
  [30_000, 'ran,RAFT_OVERLOADED'],
])(
  'with a heap of 64 MiB, a burst of %i lock calls has the outcomes %s',
  { timeout: 120_000 },
  async (count, outcomes) => {
    const running = promisify(execFile)(process.execPath, ['--max-old-space-size=64', PROGRAM, String(count)])
    onTestFinished(() => void running.child.kill())
    expect((await running).stdout.trim()).toBe(outcomes)
  },
)
