// Runs `simulate` and `testStateMachine` with their defaults on three state machines that each have a common bug, and
// prints the reports. Exits with 1 unless both tools find all three bugs and pass the correct machine.
import * as fc from 'fast-check'
import type { StateMachine } from 'helios-raft'
import { simulate, SimulationFailure, testStateMachine, type WorkloadStep } from 'helios-raft/testing'

interface Change {
  readonly item: string
  readonly by: number
}

/** The correct state machine: counts items by name. */
class Stock implements StateMachine<Change, number> {
  items = new Map<string, number>()

  apply = ({ item, by }: Change): number => {
    const count = (this.items.get(item) ?? 0) + by
    this.items.set(item, count)
    return count
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    yield new TextEncoder().encode(JSON.stringify([...this.items].sort()))
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const bytes: Uint8Array[] = []
    for await (const chunk of chunks) bytes.push(chunk)
    this.items = new Map(JSON.parse(Buffer.concat(bytes).toString()) as [string, number][])
  }
}

/** Bug: the state is empty after a restart from a snapshot. */
class RestoresNothing extends Stock {
  override async restore(): Promise<void> {}
}

/** Bug: `count` is missing from snapshots, and never appears in a result. */
class ForgetsCount extends Stock {
  count = 0
  override apply = ({ item, by }: Change): number => {
    this.count += 1
    const count = (this.items.get(item) ?? 0) + by
    this.items.set(item, count)
    return count
  }
}

/** Bug: reads the local clock, which differs between nodes. */
class ReadsClock extends Stock {
  changedAt = 0
  override apply = ({ item, by }: Change): number => {
    this.changedAt = Date.now()
    const count = (this.items.get(item) ?? 0) + by
    this.items.set(item, count)
    return count
  }
}

const workload = Array.from({ length: 10 }, (_, at): WorkloadStep<Change> => {
  const command = { item: at % 2 === 0 ? 'bolts' : 'nuts', by: 1 }
  return { atMs: 100 * at, client: 1, on: 'any', action: { type: 'propose', command } }
})
const command = fc.record({ item: fc.constantFrom('bolts', 'nuts'), by: fc.integer({ min: 1, max: 5 }) })

const errorMessageOf = (run: Promise<unknown>): Promise<string | null> =>
  run.then(
    () => null,
    (error: Error) => (error instanceof SimulationFailure ? error.violation : error.message),
  )

let mistaken = 0
for (const Machine of [Stock, RestoresNothing, ForgetsCount, ReadsClock]) {
  const found = {
    simulate: await errorMessageOf(simulate({ stateMachine: () => new Machine(), workload, seed: 1 })),
    testStateMachine: await errorMessageOf(testStateMachine(() => new Machine(), { command, seed: 1 })),
  }
  console.log(`${Machine.name}`)
  for (const [tool, sentence] of Object.entries(found)) {
    console.log(`  ${tool}: ${sentence ?? 'nothing found'}`)
    if ((sentence === null) !== (Machine === Stock)) mistaken += 1
  }
}
console.log(`mistaken=${mistaken}`)
process.exitCode = mistaken === 0 ? 0 : 1
