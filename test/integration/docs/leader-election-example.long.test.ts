// Runs the leader election example, a scheduler, with real processes that are killed and paused. No run may happen
// twice.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'

const program = fileURLToPath(new URL('../../../examples/leader-election/dist/main.js', import.meta.url))

describe('the leader election example', () => {
  it('in the leader election example, another node takes over the job scheduler whenever the leader is killed or paused, and no job runs twice', async () => {
    // Rejects unless the program exits with 0.
    const { stdout } = await promisify(execFile)(process.execPath, [program])
    const lines = stdout.trimEnd().split('\n')
    const faults = ['kill', 'pause', 'kill', 'pause']
    expect(lines.slice(0, -1)).toEqual(faults.map((fault) => expect.stringMatching(`^n[123] leads: ${fault} it$`)))
    const [, began, ended] = /^(\d+) runs began, (\d+) came to their end: none ran twice$/.exec(lines.at(-1)!)!
    // Eight before each fault and after the last one.
    expect(Number(began)).toBeGreaterThanOrEqual(40)
    expect(Number(ended)).toBeLessThanOrEqual(Number(began))
  }, 270_000)
})
