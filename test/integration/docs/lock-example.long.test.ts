// Runs the lock example, which exits with 0 only if the stale holder's write was rejected.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'

const program = fileURLToPath(new URL('../../../examples/lock/dist/main.js', import.meta.url))

describe('the lock example', () => {
  it("in the lock example, another process acquires the lock while its holder is stalled, and the old holder's late write is rejected", async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [program])
    const lines = stdout.trimEnd().split('\n')
    const [, first, token] = /^(ann|bob|cat) holds the lock under token (\d+), writes, and falls asleep$/.exec(
      lines[0]!,
    )!
    const [, next] = /^(?:ann|bob|cat) holds the lock under token (\d+), and writes$/.exec(lines[1]!)!
    expect(Number(next)).toBeGreaterThan(Number(token))
    expect(lines[2]).toBe(`${first} wakes up, believes that it holds the lock, and writes: refused`)
    expect(lines[3]).toMatch(/^the storage holds 'by (ann|bob|cat)'$/)
    expect(lines[3]).not.toContain(first)
  })
})
