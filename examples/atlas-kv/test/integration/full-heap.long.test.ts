// The default limit leaves enough of a small heap to load a snapshot.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { percentageFlag } from '../../../../test/support/heap-limit.js'

const PROGRAM = fileURLToPath(new URL('full-heap.mjs', import.meta.url))

it.each([
  { heap: '64 MiB', flag: '--max-old-space-size=64' },
  { heap: '240 MiB given as a percentage', flag: percentageFlag(240) },
])('a full key-value store restores a snapshot in a heap of $heap', { timeout: 300_000 }, async ({ flag }) => {
  const running = promisify(execFile)(process.execPath, [flag, PROGRAM])
  onTestFinished(() => void running.child.kill())
  expect((await running).stdout.trim()).toBe('true')
})
