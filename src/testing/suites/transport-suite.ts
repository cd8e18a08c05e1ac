// testTransport: the published conformance suite for the Transport contract. Needs no test library, and uses only the
// interface. Losing a message is not a failure, because the suite resends it.
import { type Run, runCases, checkSuite } from './conformance.js'
import { TransportFixture, type TransportFactory } from './transport-fixture.js'
import { TRANSPORT_MESSAGE_CASES } from './transport-cases.js'
import { TRANSPORT_LIFECYCLE_CASES } from './transport-lifecycle-cases.js'

/**
 * Tests your own Transport against the contract that RaftNode relies on: one test for each rule.
 *
 * @param factory - called once for each case; nothing is shared between cases
 * @param run - `test` from vitest or node:test. Without it, the cases run immediately, one after another, and the
 * promise rejects on the first failure, naming the case
 * @example
 * import { MemoryNetwork } from 'helios-raft'
 * import { testTransport } from 'helios-raft/testing'
 *
 * await testTransport(async () => {
 *   const network = new MemoryNetwork() // yours
 *   return { transport: async (id) => ({ transport: network.transport(id), address: id }) }
 * })
 */
export async function testTransport(factory: () => Promise<TransportFactory>, run?: Run): Promise<void> {
  checkSuite(factory, run)
  await runCases({
    title: 'Transport',
    cases: [...TRANSPORT_MESSAGE_CASES, ...TRANSPORT_LIFECYCLE_CASES],
    prepare: () => {
      const fixture = new TransportFixture(factory())
      return { subject: fixture, finish: () => fixture.finish() }
    },
    run,
  })
}
