// Runs each fuzz target briefly on a fixed set of inputs, and on every input that once exposed a fault.
import { describe, expect, test } from 'vitest'
import { bySize } from '../support/test-size.js'
import { fuzzTarget } from './src/harness/fuzz-target.js'
import type { FuzzTarget } from './src/harness/target.js'
import { runTrial } from './src/harness/trial.js'

export function describeTargets(targets: readonly FuzzTarget[]): void {
  const inputCount = bySize({ quick: 8, full: 150 })
  describe.each(targets.map((target) => [target.name, target] as const))('%s', (_name, target) => {
    test('the parser rejects mutated inputs only with its documented errors', async () => {
      const { faults, inputs } = await fuzzTarget(target, {
        firstSeed: 1n,
        inputs: inputCount,
        forMs: Number.POSITIVE_INFINITY,
      })
      expect(faults).toEqual([])
      expect(inputs).toBe(inputCount)
    })

    test('no input in the regression corpus causes a fault', async () => {
      for (const input of target.corpus ?? []) {
        expect({ input, ...(await runTrial(target, input)) }).toMatchObject({ fault: null })
      }
    })

    test('the parser accepts its unmodified samples', async () => {
      for (const sample of await target.samples()) {
        expect(await runTrial(target, sample)).toEqual({ isTaken: true, fault: null })
      }
    })
  })
}
