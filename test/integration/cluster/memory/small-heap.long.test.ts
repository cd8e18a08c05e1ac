// Tests that a real process with a 256 MiB heap and default limits refuses or evicts data before it runs out of memory.
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'

const PROGRAM = fileURLToPath(new URL('small-heap.mjs', import.meta.url))

it.each([
  ['jobs', 'RAFT_OVERLOADED', 80_000],
  ['bullmq', 'RAFT_OVERLOADED', 50_000],
  ['maps', 'RAFT_OVERLOADED', 80_000],
  ['sessions', undefined, 15_000],
])(
  'a process with a 256 MiB heap does not run out of memory when it is filled with %s, and can restart and remove that data',
  { timeout: 600_000 },
  async (kind, code, least) => {
    const directory = mkdtempSync(join(tmpdir(), 'helios-heap-'))
    const ended = new AbortController()
    onTestFinished(() => {
      ended.abort()
      rmSync(directory, { recursive: true, force: true })
    })
    const run = async (step: string): Promise<{ stored: number; left: number; code?: string; warnings: string[] }> => {
      const args = ['--max-old-space-size=256', PROGRAM, directory, kind, step]
      return JSON.parse((await promisify(execFile)(process.execPath, args, { signal: ended.signal })).stdout)
    }
    const filled = await run('fill')
    console.log(`${kind}: ${filled.left} stored`)
    expect(filled.code).toBe(code)
    expect(filled.left).toBeGreaterThan(least)
    expect(filled.warnings).toContainEqual(expect.stringContaining('at least 80% full'))
    expect(await run('drain')).toMatchObject({ stored: filled.left, left: 0 })
  },
)
