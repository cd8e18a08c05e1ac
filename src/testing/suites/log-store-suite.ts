// testLogStore: the published conformance suite for the LogStore contract. Runs a store through the cases in
// log-store-cases.ts and log-store-random.ts. Needs no test library, and uses only the interface.
import type { LogStore } from '../../interfaces/log-store.js'
import { type Run, runCases, checkSuite, type StoreFactory } from './conformance.js'
import { LogFixture } from './log-fixture.js'
import { LOG_COMMIT_CASES } from './log-commit-cases.js'
import { LOG_FOLDER_CASES } from './log-folder-cases.js'
import { LOG_MARKER_CASE } from './log-marker-cases.js'
import { LOG_STORE_CASES } from './log-store-cases.js'
import { randomLogCase } from './log-store-random.js'

/**
 * Tests your own LogStore against the contract that RaftNode relies on: one test for each rule, and a random sequence
 * of calls that is compared with a model.
 *
 * @param factory - creates the factory for one case; nothing is shared between cases
 * @param run - `test` from vitest or node:test. Without it, the cases run immediately, one after another, and the
 * promise rejects on the first failure, naming the case
 * @param options.seed - seed of the random case; a failure prints it.
 * @defaultValue random
 * @example
 * import { MemoryLogStore } from 'helios-raft'
 * import { testLogStore } from 'helios-raft/testing'
 *
 * await testLogStore(() => {
 *   const store = new MemoryLogStore() // yours
 *   return { create: async () => store, reopen: async () => store }
 * })
 */
export async function testLogStore(
  factory: () => StoreFactory<LogStore>,
  run?: Run,
  options: { readonly seed?: number | undefined } = {},
): Promise<void> {
  checkSuite(factory, run)
  await runCases({
    title: 'LogStore',
    cases: [...LOG_STORE_CASES, ...LOG_COMMIT_CASES, ...LOG_FOLDER_CASES, LOG_MARKER_CASE, randomLogCase(options.seed)],
    prepare: () => {
      const fixture = new LogFixture(factory())
      return { subject: fixture, finish: () => fixture.finish() }
    },
    run,
  })
}
