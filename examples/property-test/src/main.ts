// Runs `simulate` and `testStateMachine` on four state machines, three of which are buggy, and prints a minimal
// counterexample for each bug. Exits with 1 unless exactly the buggy ones fail.
import * as fc from 'fast-check'
import { arbCluster, arbFaultPlan, arbWorkload, simulate, testStateMachine } from 'helios-raft/testing'
import { type Acquire, Locks, LocksByWallClock, LocksReadLazily, LocksWithoutToken } from './locks.js'

const acquire: fc.Arbitrary<Acquire> = fc.record(
  {
    lock: fc.constantFrom('a', 'b'),
    owner: fc.constantFrom('ann', 'bob'),
    forMs: fc.integer({ min: 0, max: 10_000 }),
  },
  { noNullPrototype: true },
)

/** Resolves with the failure that the simulator finds, or null if there is none. */
async function findBySimulation(stateMachine: () => Locks): Promise<string | null> {
  const run = fc.record({
    cluster: arbCluster({ voters: [1, 3] }),
    faults: arbFaultPlan({ types: ['crash', 'restart', 'partition', 'heal'], maxFaults: 4 }),
    workload: arbWorkload({ command: acquire, maxSteps: 10 }),
    seed: fc.nat(999),
  })
  // fast-check shrinks a failing input, so the last failure is the smallest.
  let failure: string | null = null
  const holds = fc.property(run, async (drawn) => {
    await simulate({ stateMachine, ...drawn }).catch((error: Error) => {
      failure = `${error.message}\n  counterexample: ${fc.stringify(drawn)}`
      throw error
    })
  })
  await fc.assert(holds, { seed: 1, numRuns: 10 }).catch((error: unknown) => {
    if (failure === null) throw error
  })
  return failure
}

/** Resolves with the failure that the conformance suite finds, or null if there is none. */
async function findBySuite(stateMachine: () => Locks): Promise<string | null> {
  return testStateMachine(stateMachine, { command: acquire, seed: 1, numRuns: 50 }).then(
    () => null,
    (error: Error) => error.message,
  )
}

/** Each simulated machine's wall clock is one minute ahead of the previous one's. */
let machines = 0
const wallClockOfAnotherMachine = (): (() => number) => {
  const nowMs = 1_700_000_000_000 + machines++ * 60_000
  return () => nowMs
}

const suspects = [
  { name: 'Locks', isWrong: false, create: () => new Locks() },
  { name: 'LocksByWallClock', isWrong: true, create: () => new LocksByWallClock(wallClockOfAnotherMachine()) },
  { name: 'LocksWithoutToken', isWrong: true, create: () => new LocksWithoutToken() },
  { name: 'LocksReadLazily', isWrong: true, create: () => new LocksReadLazily() },
]

let found = 0
let mistaken = 0
for (const { name, isWrong, create } of suspects) {
  const bySimulation = await findBySimulation(create)
  const bySuite = bySimulation === null ? await findBySuite(create) : null
  const by = bySimulation === null ? 'testStateMachine' : 'simulate'
  const problem = bySimulation ?? bySuite
  console.log(problem === null ? `${name}: nothing found\n` : `${name}: found by ${by}\n  ${problem}\n`)
  if (problem !== null) found += 1
  if (isWrong !== (problem !== null)) mistaken += 1
}
console.log(`machines=${suspects.length} found=${found} mistaken=${mistaken}`)
process.exitCode = mistaken === 0 ? 0 : 1
