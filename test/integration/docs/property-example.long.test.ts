// Runs the property testing example: it finds exactly the seeded bugs, with small counterexamples, and its output is
// deterministic.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'

const pathOf = (name: string) =>
  fileURLToPath(new URL(`../../../examples/property-test/dist/${name}.js`, import.meta.url))
const run = (name = 'main') => promisify(execFile)(process.execPath, [pathOf(name)])

describe('the property testing example', () => {
  it('the property testing example deterministically finds each seeded bug, with small counterexamples and no false alarm', async () => {
    const [{ stdout }, again] = await Promise.all([run(), run()])
    expect(again.stdout).toBe(stdout)
    const [right, byClock, withoutToken, lazily, last] = stdout.trimEnd().split('\n\n')
    expect(right).toBe('Locks: nothing found')
    expect(byClock).toMatch(
      /^LocksByWallClock: found by simulate\n.*applied the same commands differ: `held.get\('a'\)/,
    )
    expect(byClock?.match(/"type":"propose"/g)).toHaveLength(1)
    expect(byClock).toContain('"faults":[]')
    expect(withoutToken).toMatch(
      /^LocksWithoutToken: found by simulate\n.*after `restore` the state differs: `lastToken` was 1 and is 0/,
    )
    expect(withoutToken?.match(/"lock"/g)).toHaveLength(1)
    expect(lazily).toMatch(
      /^LocksReadLazily: found by testStateMachine\n.*even if commands are applied while it streams/,
    )
    expect(lazily).toMatch(/"before":\[\],"during":\[\{[^{]+\}\]/)
    expect(last).toBe('machines=4 found=3 mistaken=0')
  }, 360_000)

  it('in the property testing example, both simulate() and testStateMachine() diagnose an incomplete restore and a use of the wall clock in apply', async () => {
    const { stdout } = await run('faults')
    const [, nothing, count, clock] = stdout.split(/^(?=\w)/m)
    for (const tool of ['simulate', 'testStateMachine']) {
      expect(nothing).toMatch(new RegExp(`  ${tool}: .*.restore. of the state machine read only 0 of its \\d+ bytes`))
      expect(count).toMatch(new RegExp(`  ${tool}: .*after .restore. the state differs: .count. was \\d+ and is 0`))
      expect(clock).toMatch(
        new RegExp(`  ${tool}: .*apply. reads the wall clock \\(Date.now\\).*.changedAt. is \\d+ on one`),
      )
    }
    expect(stdout).toMatch(/\nmistaken=0\n$/)
  }, 360_000)
})
