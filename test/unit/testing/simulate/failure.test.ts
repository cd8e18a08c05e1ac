import { inspect } from 'node:util'
import { createStateMachine } from 'helios-raft'
import { simulate, SimulationFailure } from 'helios-raft/testing'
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

  it('the message of a SimulationFailure shows 40 lines of a long script, and counts the others', () => {
    expect(failure.message.match(/await simulate/g)).toHaveLength(40)
    expect(failure.message).toContain('60 more lines')
  })

  it('a SimulationFailure still exposes its full trace and script as properties', () => {
    const { violation, trace, script } = failure
    expect([violation, trace.length, script.length]).toEqual(['n1: 5 bolts', 160_000, 2_900])
  })
})

describe('the message of a failed simulation', () => {
  const stateMachine = () =>
    createStateMachine({
      version: 2,
      initialState: { items: [] as number[] },
      apply({ items }, item: number) {
        if (item < 0) throw new Error('negative')
        items.push(item)
      },
    })
  const proposals = (...items: number[]) =>
    items.map((command, at) => ({ atMs: 10 * at, client: 0, on: 'any', action: { type: 'propose', command } }) as const)

  it('simulate names the command and the version at which the last step throws, and shows only that step', {
    tags: 'slow',
  }, async () => {
    await expect(simulate({ stateMachine, workload: proposals(1, 2, 3, -4), seed: 1 })).rejects.toThrow(
      /the last command was -4 at version 2[^]+voters: 1[^]+workload: \[\n.+command: -4 .+\n {2}\]/,
    )
  })

  it('simulate names a query that changes the state', { tags: 'slow' }, async () => {
    const workload = [
      ...proposals(2, 1),
      { atMs: 200, client: 0, on: 'any', action: { type: 'read', query: 'min' } } as const,
    ]
    const query = ({ state }: ReturnType<typeof stateMachine>) => state.items.sort()[0]
    await expect(simulate({ stateMachine, workload, query, seed: 1, shrink: false })).rejects.toThrow(
      "`query('min')` changes the state",
    )
  })
})
