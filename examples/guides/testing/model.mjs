// Compares the cluster's results and state with those of a simpler implementation. A proposal with an unknown outcome
// may or may not have been applied. Both possibilities are tracked, for up to three such proposals at a time.
import * as fc from 'fast-check'
import { raftCommands, SimulatedCluster } from 'helios-raft/testing'
import { createStock } from './stock.mjs'

/** @returns {Record<string, number>} */
const createModel = () => ({})

const commands = raftCommands({
  stateMachine: createStock, // with `model`, this gives the callbacks their types
  model: createModel,
  command: fc.record({ item: fc.constantFrom('bolts', 'nuts'), by: fc.integer({ min: -3, max: 5 }) }),
  apply(model, { item, by }) {
    const before = model[item] ?? 0
    const ok = before + by >= 0
    if (ok) model[item] = before + by
    return { ok, count: model[item] ?? before }
  },
  check(model, stock) {
    for (const [item, count] of stock.state.items) {
      if (count !== model[item]) throw new Error(`${count} ${item}, the model says ${model[item]}`)
    }
  },
})

// fast-check's default length seldom reaches a rule that needs several commands first.
const property = fc.property(
  fc.commands(commands, { maxCommands: 100, size: 'max' }),
  fc.nat(),
  async (drawn, seed) => {
    const cluster = new SimulatedCluster({ stateMachine: createStock, seed })
    try {
      await fc.asyncModelRun(() => ({ model: createModel(), real: cluster }), drawn)
    } finally {
      await cluster[Symbol.asyncDispose]()
    }
  },
)
await fc.assert(property, { numRuns: 20 })
console.log('the stock is what the model says')
