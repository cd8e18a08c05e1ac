// A counter model, random commands for it, and a helper that runs them.
import * as fc from 'fast-check'
import { raftCommands, SimulatedCluster } from 'helios-raft/testing'
import { runProperty } from '../../../../src/testing/base/fast-check.js'
import type { Add, Counter } from './machines.js'

export interface Model {
  sum: number
}

export const apply = (model: Model, { add }: Add): number => {
  model.sum += add
  return model.sum
}
export const check = (model: Model, actual: unknown): void => {
  const { sum } = actual as Counter
  if (sum !== model.sum) throw new Error(`the sum is ${sum}, the model says ${model.sum}`)
}
export const command = fc.record({ add: fc.integer({ min: 1, max: 9 }) }, { noNullPrototype: true })
export const arbitraries = () => raftCommands<Add, number, Model>({ command, apply, check })

/** Runs random commands against a counter, and returns fast-check's run details. */
export async function run(
  machine: () => Counter,
  options: { commands?: ReturnType<typeof arbitraries>; numRuns?: number; seed?: number } = {},
) {
  const { commands = arbitraries(), numRuns = 50, seed = 1 } = options
  const property = fc.property(fc.commands(commands), fc.nat(), async (drawn, clusterSeed) => {
    const cluster = new SimulatedCluster({ stateMachine: machine, seed: clusterSeed })
    try {
      await fc.asyncModelRun(() => ({ model: { sum: 0 }, real: cluster }), drawn)
    } finally {
      await cluster[Symbol.asyncDispose]()
    }
  })
  return await runProperty(fc, property, { seed, numRuns })
}
