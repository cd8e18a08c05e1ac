// The process of the benchmark `plain-state`: a state machine from `createStateMachine` that holds much data.
import * as fc from 'fast-check'
import type { SnapshotMeta } from 'helios-raft'
import { collectGarbage } from '../measure/garbage.js'
import { ownCpuUs } from '../measure/processes.js'
import { importFrom } from './checkouts.js'
import { serveCalls } from './serve-calls.js'
import { createUsers } from './users.js'

export interface PlainStateSetup {
  readonly checkout: string
  readonly content: keyof typeof CONTENTS
  readonly count: number
}

/** The duration of a step, and the CPU time of all threads meanwhile. */
export interface Timed {
  readonly ms: number
  readonly cpuMs: number
}

export interface PlainStateCalls {
  readonly snapshot: [null, Timed]
  /** Times the restore of the last snapshot into a new state machine. */
  readonly restore: [null, Timed]
  /** Times `testStateMachine`, with `count` records of two fields as the initial state. */
  readonly test: [null, Timed]
  /** Times the first `start()` of a single voter. */
  readonly start: [null, Timed]
}

const CONTENTS = {
  records: createUsers,
  numbers: (length: number) => Array.from({ length }, (_, at) => at * 3),
  bytes: (length: number) => new Map(Array.from({ length }, (_, at) => [at, Buffer.alloc(100, at)])),
}
const META: SnapshotMeta = {
  lastIncludedIndex: 1,
  lastIncludedTerm: 1,
  lastIncludedTimestamp: 0,
  configuration: { members: [], votersOutgoing: [] },
  configurationIndex: 0,
}

const { checkout, content, count } = JSON.parse(process.argv[2] ?? '') as PlainStateSetup
const { createStateMachine, MemoryNetwork, memoryStorage, RaftNode } = await importFrom(checkout, '.')

const createEmpty = () => createStateMachine({ initialState: { data: null as unknown }, apply() {} })
const stateMachine = createEmpty()
stateMachine.state.data = CONTENTS[content](count)
let chunks: Uint8Array[] = []
await collectGarbage()

async function timed(step: () => unknown): Promise<Timed> {
  const beforeUs = ownCpuUs()
  const began = performance.now()
  await step()
  return { ms: performance.now() - began, cpuMs: (ownCpuUs() - beforeUs) / 1_000 }
}

function createStock() {
  const items = new Map(Array.from({ length: count }, (_, at) => [`sku-${at}`, { name: `item ${at}`, amount: 5 }]))
  return createStateMachine({
    initialState: { items },
    apply(state, { name, by }: { readonly name: string; readonly by: number }) {
      const item = state.items.get(name) ?? { name, amount: 0 }
      state.items.set(name, item)
      item.amount += by
      return { amount: item.amount }
    },
  })
}

serveCalls<keyof PlainStateCalls>({
  snapshot: () =>
    timed(async () => {
      const { signal } = new AbortController()
      chunks = await Array.fromAsync(await stateMachine.snapshot({ index: 1, term: 1, signal }))
    }),
  restore: () => timed(() => createEmpty().restore(ReadableStream.from(chunks), META)),
  async test() {
    const { testStateMachine } = await importFrom(checkout, './testing')
    const command = fc.record({ name: fc.constantFrom('bolts', 'nuts'), by: fc.integer({ min: -3, max: 5 }) })
    return await timed(() => testStateMachine(createStock, { command, seed: 1 }))
  },
  start() {
    const transport = new MemoryNetwork().transport('a')
    const bootstrap = [{ id: 'a', address: 'a' }]
    const node = new RaftNode({ id: 'a', bootstrap, stateMachine, transport, ...memoryStorage() })
    return timed(() => node.start())
  },
})
