// The process of the benchmarks `transactions` and `transactions-memory`: one member of a bank, over TCP.
import { type Blocks, watchBlocks } from '../measure/blocks.js'
import { collectGarbage } from '../measure/garbage.js'
import { closedLoop, type Load } from '../measure/load.js'
import { ownCpuUs } from '../measure/processes.js'
import { type BankKind, createBank } from './bank.js'
import { THIS_CHECKOUT } from './checkouts.js'
import { loadLibrary } from './library.js'
import { serveCalls } from './serve-calls.js'
import type { Store } from './stores.js'

export interface BankSetup {
  readonly id: string
  readonly addresses: Readonly<Record<string, string>>
  readonly kind: BankKind
  readonly accountCount: number
  readonly store: Store
  readonly directory: string
}

export interface BankCalls {
  readonly start: [null, null]
  readonly lead: [null, null]
  readonly cpuUs: [null, number]
  readonly load: [{ readonly callers: number; readonly seconds: number; readonly isKeyed: boolean }, Load]
  readonly fill: [null, null]
  /** Makes calls with new keys until one is refused, and replies with the number that were taken. */
  readonly fillKeys: [null, number]
  /** Replies with the live heap in MiB, once this member has applied everything. */
  readonly heapMebibytes: [null, number]
  /** Replies with the snapshot's size in MiB. */
  readonly snapshot: [null, number]
  readonly watch: [null, null]
  /** Replies with what has happened since `watch`. */
  readonly observe: [null, Blocks & { readonly newTerms: number; readonly peakRssMebibytes: number }]
}

const PATIENT = { timeoutMs: 600_000 }
const MEBIBYTE = 1024 * 1024
const KEY_CALLERS = 256

const { id, addresses, kind, accountCount, store, directory } = JSON.parse(process.argv[2] ?? '') as BankSetup
const library = await loadLibrary(THIS_CHECKOUT)
const bank = createBank(library, kind, accountCount)
const node = new library.RaftNode({
  ...library.storages[store](directory),
  id,
  bootstrap: Object.entries(addresses).map(([member, address]) => ({ id: member, address })),
  stateMachine: bank.stateMachine,
  transport: new library.TcpTransport({ listen: addresses[id] as string }),
  logger: library.consoleLogger('error'),
})
let observe: () => BankCalls['observe'][1]

async function fillKeys(): Promise<number> {
  const call = bank.callerOf(node, true)
  let count = 0
  const callUntilRefused = async (): Promise<void> => {
    try {
      for (; ; count++) await call()
    } catch (error) {
      if (!library.isRaftError(error, 'RAFT_OVERLOADED')) throw error
    }
  }
  await Promise.all(Array.from({ length: KEY_CALLERS }, callUntilRefused))
  return count
}

serveCalls<keyof BankCalls>({
  async start() {
    await collectGarbage()
    await node.start()
    await node.ready(PATIENT)
  },
  async lead() {
    if (!node.isLeader) await node.transferLeadership(id, PATIENT)
  },
  cpuUs: async () => ownCpuUs(),
  load: ({ isKeyed, ...load }: BankCalls['load'][0]) => closedLoop({ ...load, call: bank.callerOf(node, isKeyed) }),
  fill: () => bank.fill(node),
  fillKeys,
  async heapMebibytes() {
    await node.read(() => null, PATIENT)
    // A snapshot in progress holds copies.
    await node.waitFor(({ snapshotProgress }) => !snapshotProgress, PATIENT)
    await collectGarbage()
    return process.memoryUsage().heapUsed / MEBIBYTE
  },
  async snapshot() {
    await node.takeSnapshot(PATIENT)
    return node.status().snapshotBytes / MEBIBYTE
  },
  async watch() {
    const term = node.status().currentTerm
    const endPeriod = watchBlocks()
    observe = () => ({
      ...endPeriod(),
      newTerms: node.status().currentTerm - term,
      peakRssMebibytes: process.resourceUsage().maxRSS / 1_024,
    })
  },
  observe: async () => observe(),
})
