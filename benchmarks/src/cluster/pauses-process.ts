// The process of the benchmark `plain-pauses`: a single voter with `levelStorage`, whose state holds many records.
import { type Blocks, threadCpuMs, watchBlocks } from '../measure/blocks.js'
import { loadLibrary } from './library.js'
import { type Shape, ShapedRecords } from './record-shapes.js'
import { fillCommands, randomPut } from './records.js'
import { serveCalls } from './serve-calls.js'

export interface PausesSetup {
  readonly checkout: string
  readonly isConcurrent: boolean
  readonly shape: Shape
  /** Whether a query lists a page of records with each write. */
  readonly hasQueries: boolean
  readonly recordCount: number
  readonly directory: string
}

export interface Snapshotted extends Blocks {
  readonly worstWriteMs: number
  /** The main thread's CPU time while that write waited. */
  readonly worstWriteCpuMs: number
}

export interface PausesCalls {
  /** Starts the node, which restores its snapshot if it has one. */
  readonly start: [null, Blocks]
  readonly fill: [null, null]
  /** Takes a snapshot beside a trickle of writes. */
  readonly snapshot: [null, Snapshotted]
  readonly inspect: [null, { readonly recordCount: number; readonly peakRssMebibytes: number }]
}

const PATIENT = { timeoutMs: 600_000 }
const WRITE_EVERY_MS = 20

const setup = JSON.parse(process.argv[2] ?? '') as PausesSetup
const { checkout, isConcurrent, shape, hasQueries, recordCount, directory } = setup
const library = await loadLibrary(checkout)
const records = new ShapedRecords(library, shape, isConcurrent)
const node = new library.RaftNode({
  id: 'a',
  bootstrap: [{ id: 'a', address: 'a' }],
  stateMachine: records.machine,
  transport: new library.MemoryNetwork().transport('a'),
  logger: library.consoleLogger('error'),
  ...library.storages.level(directory),
})

async function snapshot(): Promise<Snapshotted> {
  await node.propose(randomPut(recordCount), PATIENT)
  let worstWriteMs = 0
  let worstWriteCpuMs = 0
  const write = async (): Promise<void> => {
    const beganMs = performance.now()
    const beganCpuMs = threadCpuMs()
    await node.propose(randomPut(recordCount), PATIENT)
    worstWriteMs = Math.max(worstWriteMs, performance.now() - beganMs)
    worstWriteCpuMs = Math.max(worstWriteCpuMs, threadCpuMs() - beganCpuMs)
  }
  const endPeriod = watchBlocks()
  // The first write is in flight when the snapshot begins.
  const calls: Promise<unknown>[] = [write()]
  const timer = setInterval(() => {
    calls.push(write())
    if (hasQueries) calls.push(node.read(() => records.listPage(), PATIENT))
  }, WRITE_EVERY_MS)
  await node.takeSnapshot(PATIENT)
  clearInterval(timer)
  const blocks = endPeriod()
  await Promise.all(calls)
  return { ...blocks, worstWriteMs, worstWriteCpuMs }
}

serveCalls<keyof PausesCalls>({
  async start() {
    const endPeriod = watchBlocks()
    await node.start()
    return endPeriod()
  },
  async fill() {
    for (const command of fillCommands(recordCount)) await node.propose(command, PATIENT)
  },
  snapshot,
  inspect: async () => ({
    recordCount: records.recordCount,
    peakRssMebibytes: process.resourceUsage().maxRSS / 1_024,
  }),
})
