import { inspect } from 'node:util'
import { SimulationFailure } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'

const failure = new SimulationFailure({
  violation: 'n1: 5 bolts',
  seed: 7n,
  trace: '{"step":"send"}\n'.repeat(10_000),
  script: 'await simulate({ ...yours })\n'.repeat(100),
})

describe('SimulationFailure', () => {
  it('a SimulationFailure prints only its message, stack, seed and replay command', () => {
    // This is how Node prints an uncaught error.
    const lines = inspect(failure, { customInspect: false }).split('\n')
    expect(lines[0]).toMatch(/^SimulationFailure: n1: 5 bolts \(replay: simulate\(.*seed: 7n/)
    expect(lines.slice(-4)).toEqual([
      expect.stringMatching(/^ {4}at .*\{$/),
      '  seed: 7n,',
      "  command: 'simulate({ …the same options, seed: 7n })'",
      '}',
    ])
    // vitest prints the result of `toJSON`, and without one it would print hidden properties too.
    expect(JSON.parse(JSON.stringify(failure))).toEqual({ seed: '7', command: failure.command })
  })

  it('a SimulationFailure still exposes its full trace and script as properties', () => {
    const { violation, trace, script } = failure
    expect([violation, trace.length, script.length]).toEqual(['n1: 5 bolts', 160_000, 2_900])
  })
})
