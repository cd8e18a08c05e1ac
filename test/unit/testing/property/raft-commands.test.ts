// `raft-commands.long.test.ts` has more runs, and the tests that shrink a counterexample.
import * as fc from 'fast-check'
import { raftCommands } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'
import { Counter } from './machines.js'
import { apply, arbitraries, check, command, run } from './sums.js'

describe('raftCommands', { timeout: 360_000 }, () => {
  it('a correct state machine passes the model-based test (raftCommands) under crashes, partitions, pauses and lossy links', {
    tags: 'slow',
  }, async () => {
    const { failed, errorInstance } = await run(() => new Counter(), { numRuns: 8 })
    expect(errorInstance).toBeNull()
    expect(failed).toBe(false)
  })

  it('each fast-check command from raftCommands prints as a readable call, such as propose(...) or inject(...)', async () => {
    const texts = await fc.sample(fc.commands(arbitraries(), { size: 'max', maxCommands: 40 }), {
      seed: 1,
      numRuns: 20,
    })
    const shapes = new Set(texts.flatMap((commands) => [...commands].map((one) => /^\w+\(/.exec(String(one))?.[0])))
    expect(shapes).toEqual(new Set(['propose(', 'read(', 'advance(', 'compare(', 'inject(']))
    const injected = texts.flatMap((commands) => [...commands].map(String).filter((text) => text.startsWith('inject')))
    for (const text of injected) expect(JSON.parse(text.slice('inject('.length, -1))).toHaveProperty('type')
  })

  it('raftCommands rejects an unknown fault type', () => {
    const faults = ['melt'] as unknown as ['crash']
    expect(() => raftCommands({ command, apply, check, faults })).toThrow(/unknown fault 'melt' in faults: use crash/)
  })
})
