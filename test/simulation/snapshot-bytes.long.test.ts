// The test tools accept a state machine whose `snapshot` returns bytes, and still find its mistakes.
import { buffer } from 'node:stream/consumers'
import * as fc from 'fast-check'
import { createStateMachine } from 'helios-raft'
import { simulate, testStateMachine, type WorkloadStep } from 'helios-raft/testing'
import { describe, expect, it } from 'vitest'

/** A state machine whose `snapshot` returns its live state as bytes, without copying them. */
class Sum {
  bytes = new Uint8Array(1)
  readonly apply = (by: number): number => (this.bytes[0] = (this.bytes[0]! + by) % 256)
  snapshot(): Uint8Array | Promise<Uint8Array> {
    return this.bytes
  }
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.bytes = new Uint8Array(await buffer(chunks))
  }
}

class AsyncSum extends Sum {
  override async snapshot(): Promise<Uint8Array> {
    return this.bytes
  }
}

class ForgetfulSum extends Sum {
  override snapshot(): Uint8Array {
    return new Uint8Array(1)
  }
}

const options = { command: fc.integer({ min: 1, max: 9 }), seed: 1, numRuns: 10 }
const workload = Array.from({ length: 40 }, (_, at): WorkloadStep<number, never> => {
  return { atMs: 1_000 + at * 100, client: at % 2, on: 'any', action: { type: 'propose', command: 1 } }
})
const faults = [
  { atMs: 1_500, type: 'crash', node: 'n3' },
  { atMs: 4_500, type: 'restart', node: 'n3' },
] as const
const cluster = { voters: 3, options: { snapshot: { everyEntries: 5, trailingEntries: 0 } } }
const simulated = (Machine: typeof Sum) =>
  simulate({ stateMachine: () => new Machine(), workload, faults: { faults }, cluster, seed: 1, shrink: false })

describe('a snapshot given as bytes', () => {
  it.each([Sum, AsyncSum])(
    'a state machine whose snapshot returns bytes passes testStateMachine and simulate without a warning: %o',
    async (Machine) => {
      await testStateMachine(() => new Machine(), options)
      expect((await simulated(Machine)).warnings).toEqual([])
    },
  )

  it('testStateMachine and simulate both fail a state machine whose snapshot bytes omit its state', async () => {
    await expect(testStateMachine(() => new ForgetfulSum(), options)).rejects.toThrow(/restore/)
    await expect(simulated(ForgetfulSum)).rejects.toMatchObject({ name: 'SimulationFailure' })
  })
})

it.each([false, true])(
  'testStateMachine and simulate name the full path of a value that a snapshot refuses (concurrentSnapshots: %s)',
  async (concurrentSnapshots) => {
    const create = () =>
      createStateMachine({
        initialState: { rules: [] as object[] },
        apply: ({ rules }, digit: number) => rules.push({ pattern: new RegExp(String(digit)) }),
        concurrentSnapshots,
      })
    const problem = 'state.rules[0].pattern is a RegExp'
    await expect(testStateMachine(create, options)).rejects.toThrow(problem)
    await expect(simulate({ stateMachine: create, workload, seed: 1, shrink: false })).rejects.toThrow(problem)
  },
)
