// The process of the benchmark `plain-state`: a state machine from `createStateMachine` that holds small records.
import { ownCpuUs } from '../measure/processes.js'
import { importFrom } from './checkouts.js'
import { serveCalls } from './serve-calls.js'
import { createUsers } from './users.js'

export interface PlainStateSetup {
  readonly checkout: string
  readonly recordCount: number
}

/** The duration of a step, and the CPU time of all threads meanwhile. */
export interface Timed {
  readonly ms: number
  readonly cpuMs: number
}

export interface PlainStateCalls {
  /** Times `snapshot()`, which encodes the whole state before it returns. */
  readonly snapshot: [null, Timed]
  /** Times the first `start()` of a single voter. */
  readonly start: [null, Timed]
}

const { checkout, recordCount } = JSON.parse(process.argv[2] ?? '') as PlainStateSetup
const { createStateMachine, MemoryNetwork, memoryStorage, RaftNode } = await importFrom(checkout, '.')

const stateMachine = createStateMachine({ initialState: { users: new Map<string, object>() }, apply() {} })
stateMachine.state.users = createUsers(recordCount)

async function timed(step: () => unknown): Promise<Timed> {
  const beforeUs = ownCpuUs()
  const began = performance.now()
  await step()
  return { ms: performance.now() - began, cpuMs: (ownCpuUs() - beforeUs) / 1_000 }
}

serveCalls<keyof PlainStateCalls>({
  snapshot: () => timed(() => stateMachine.snapshot({ index: 1, term: 1, signal: new AbortController().signal })),
  start() {
    const transport = new MemoryNetwork().transport('a')
    const bootstrap = [{ id: 'a', address: 'a' }]
    const node = new RaftNode({ id: 'a', bootstrap, stateMachine, transport, ...memoryStorage() })
    return timed(() => node.start())
  },
})
