// Lets fast-check generate the cluster, the faults and the workload of a simulation. fast-check shrinks a failing case
// toward one voter with no faults, so whatever remains is needed for the failure. Paste the printed values into a
// `simulate` call to keep them as a regression test.
import * as fc from 'fast-check'
import { arbCluster, arbFaultPlan, arbWorkload, simulate } from 'helios-raft/testing'
import { createStock } from './stock.mjs'

const command = fc.record({ item: fc.constantFrom('bolts', 'nuts'), by: fc.integer({ min: -3, max: 5 }) })

const property = fc.property(
  arbCluster({ voters: [1, 5] }),
  arbFaultPlan({ nodes: ['n1', 'n2', 'n3', 'n4', 'n5'] }),
  arbWorkload({ command, query: fc.constantFrom('bolts', 'nuts') }),
  fc.nat(),
  async (cluster, faults, workload, seed) => {
    await simulate({
      stateMachine: createStock,
      query: (stock, item) => stock.state.items.get(item) ?? 0,
      invariant: (stock) => {
        for (const [item, count] of stock.state.items) if (count < 0) throw new Error(`${count} ${item}`)
      },
      cluster,
      faults,
      workload,
      seed,
    })
  },
)
await fc.assert(property, { numRuns: 20 })
console.log('the stock survives')
