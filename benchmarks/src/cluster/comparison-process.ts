// One member of the benchmark `comparison`: an idle node with default timings, whose plain state holds small records.
import { setTimeout as wait } from 'node:timers/promises'
import { ownCpuUs } from '../measure/processes.js'
import { watchStalls } from '../measure/stalls.js'
import { THIS_CHECKOUT } from './checkouts.js'
import { loadLibrary } from './library.js'
import { serveCalls } from './serve-calls.js'
import { createUsers } from './users.js'

export interface ComparisonSetup {
  readonly id: string
  readonly addresses: Readonly<Record<string, string>>
  readonly recordCount: number
  /** If false, a constant digest turns the comparison off. */
  readonly isHashed: boolean
}

export interface ComparisonCalls {
  readonly start: [null, null]
  readonly measure: [durationMs: number, { readonly cpuPercent: number; readonly pauseMs: number }]
}

const { id, addresses, recordCount, isHashed } = JSON.parse(process.argv[2] ?? '') as ComparisonSetup
const { consoleLogger, createStateMachine, memoryStorage, RaftNode, TcpTransport } = await loadLibrary(THIS_CHECKOUT)

const stateMachine = createStateMachine({
  initialState: { users: new Map<string, object>() },
  apply() {},
  digest: isHashed ? undefined : () => '',
})
stateMachine.state.users = createUsers(recordCount)
const node = new RaftNode({
  id,
  bootstrap: Object.entries(addresses).map(([member, address]) => ({ id: member, address })),
  stateMachine,
  // Only the measured member holds the records, so the states differ on purpose.
  onDivergence: 'report',
  transport: new TcpTransport({ listen: addresses[id] ?? '' }),
  logger: consoleLogger('silent'),
  ...memoryStorage(),
})

serveCalls<keyof ComparisonCalls>({
  async start() {
    await node.start()
    await node.ready({ timeoutMs: 60_000 })
  },
  async measure(durationMs: number) {
    const longestStall = watchStalls()
    const beforeUs = ownCpuUs()
    await wait(durationMs)
    const cpuMs = (ownCpuUs() - beforeUs) / 1_000
    return { cpuPercent: (100 * cpuMs) / durationMs, pauseMs: longestStall() }
  },
})
