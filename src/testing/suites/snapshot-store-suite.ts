// testSnapshotStore: the published conformance suite for the SnapshotStore contract. The cases are in
// snapshot-store-cases.ts. Needs no test library, and uses only the interface.
import type { SnapshotStore } from '../../interfaces/snapshot-store.js'
import { type Run, runCases, checkSuite, type StoreFactory } from './conformance.js'
import { SnapshotFixture } from './snapshot-fixture.js'
import { SNAPSHOT_STORE_CASES } from './snapshot-store-cases.js'

/**
 * Tests your own SnapshotStore against the contract that RaftNode relies on: one test for each rule.
 *
 * @param factory - creates the factory for one case; nothing is shared between cases
 * @param run - `test` from vitest or node:test. Without it, the cases run immediately, one after another, and the
 * promise rejects on the first failure, naming the case
 * @example
 * import { MemorySnapshotStore } from 'helios-raft'
 * import { testSnapshotStore } from 'helios-raft/testing'
 *
 * await testSnapshotStore(() => {
 *   const store = new MemorySnapshotStore() // yours
 *   return { create: async () => store, reopen: async () => store }
 * })
 */
export async function testSnapshotStore(factory: () => StoreFactory<SnapshotStore>, run?: Run): Promise<void> {
  checkSuite(factory, run)
  await runCases({
    title: 'SnapshotStore',
    cases: SNAPSHOT_STORE_CASES,
    prepare: () => {
      const fixture = new SnapshotFixture(factory())
      return { subject: fixture, finish: () => fixture.finish() }
    },
    run,
  })
}
