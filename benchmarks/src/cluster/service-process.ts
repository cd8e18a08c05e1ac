// The process of the benchmark `plain-service`: one member of a service whose state is a Map of records with
// `concurrentSnapshots`. It runs a bare node with `levelStorage`, or `openCluster`, over TCP.
import { setTimeout as wait } from 'node:timers/promises'
import type { Logger, RaftNode } from 'helios-raft'
import { type Blocks, watchBlocks } from '../measure/blocks.js'
import { importFrom, THIS_CHECKOUT } from './checkouts.js'
import { loadLibrary } from './library.js'
import { createRecordMachine, fillCommands, randomPut, type RecordCommand } from './records.js'
import { serveCalls } from './serve-calls.js'

export interface ServiceSetup {
  readonly id: string
  /** The addresses of this member and of the initial ones, by id. */
  readonly addresses: Readonly<Record<string, string>>
  readonly initialIds: readonly string[]
  readonly layer: 'node' | 'openCluster'
  readonly recordCount: number
  readonly directory: string
}

/** What a member has seen since `watch`. */
export interface Observed extends Blocks {
  readonly latenciesMs: readonly number[]
  readonly failedWrites: number
  readonly newTerms: number
  readonly takenSnapshots: number
  readonly installedSnapshots: number
  /** Whether the node has ever warned of a long step in a snapshot. */
  readonly hasLongStep: boolean
  readonly peakRssMebibytes: number
}

export interface ServiceCalls {
  readonly start: [null, null]
  readonly lead: [null, null]
  /** Writes every record. */
  readonly fill: [null, null]
  /** Begins a period, in which this process writes on a schedule, and spins for a share of every 10 ms. */
  readonly watch: [{ readonly writesPerSecond: number; readonly busyPercent: number }, null]
  /** Ends the period, once its writes have settled. */
  readonly observe: [null, Observed]
  readonly snapshot: [null, null]
  /** Makes more writes than the log keeps after a snapshot. */
  readonly outrun: [null, null]
  readonly addMember: [string, null]
  /** Resolves when this member has applied everything that is committed. */
  readonly catchUp: [null, null]
}

const PATIENT = { timeoutMs: 600_000 }
const TICK_MS = 10
/** By default, the log would be kept until it is as large as the state, and no member would need a snapshot. */
const TRAILING_ENTRIES = 10_000

const { id, addresses, initialIds, layer, recordCount, directory } = JSON.parse(process.argv[2] ?? '') as ServiceSetup
const library = await loadLibrary(THIS_CHECKOUT)
const stateMachine = createRecordMachine(library)
let hasLongStep = false
const logger: Logger = {
  ...library.consoleLogger('error'),
  warn: (_, message) => void (hasLongStep ||= message.startsWith('Long step in a concurrent snapshot')),
}
const options = { logger, snapshot: { trailingEntries: TRAILING_ENTRIES } }
let node: RaftNode<unknown>
let propose: (command: RecordCommand, options?: typeof PATIENT) => Promise<unknown>
let observe: () => Promise<Observed>

async function startNode(): Promise<void> {
  const bootstrap = initialIds.map((each) => ({ id: each, address: addresses[each] as string }))
  node = new library.RaftNode({
    ...options,
    ...library.storages.level(directory),
    id,
    bootstrap: initialIds.includes(id) ? bootstrap : undefined,
    stateMachine,
    transport: new library.TcpTransport({ listen: addresses[id] as string }),
  }) as RaftNode<unknown>
  propose = (command, callOptions) => node.propose(command, callOptions)
  await node.start()
}

async function startCluster(): Promise<void> {
  const { openCluster } = await importFrom(THIS_CHECKOUT, './cluster')
  const members = Object.fromEntries(initialIds.map((each) => [each, addresses[each] as string]))
  const cluster = await openCluster({ id, members, directory, states: { users: stateMachine }, node: options })
  node = cluster.node
  propose = (command, callOptions) => cluster.state('users').propose(command, callOptions)
}

function watch({ writesPerSecond, busyPercent }: ServiceCalls['watch'][0]): void {
  const seen = { latenciesMs: [] as number[], failedWrites: 0, takenSnapshots: 0, installedSnapshots: 0 }
  const term = node.status().currentTerm
  node.on('snapshot', (_, origin) => (seen[origin === 'local' ? 'takenSnapshots' : 'installedSnapshots'] += 1))
  const beganMs = performance.now()
  let sentCount = 0
  // Writes arrive on a schedule, as a service's requests do, so a latency counts from when the write was due.
  const write = async (dueMs: number): Promise<void> => {
    await propose(randomPut(recordCount)).catch(() => (seen.failedWrites += 1))
    seen.latenciesMs.push(performance.now() - dueMs)
  }
  const timer = setInterval(() => {
    const nowMs = performance.now()
    const dueCount = ((nowMs - beganMs) * writesPerSecond) / 1_000
    for (; sentCount < dueCount; sentCount++) void write(beganMs + (sentCount * 1_000) / writesPerSecond)
    const spinUntilMs = performance.now() + (TICK_MS * busyPercent) / 100
    while (performance.now() < spinUntilMs);
  }, TICK_MS)
  const endPeriod = watchBlocks()
  observe = async () => {
    clearInterval(timer)
    while (seen.latenciesMs.length < sentCount) await wait(TICK_MS)
    const newTerms = node.status().currentTerm - term
    const peakRssMebibytes = process.resourceUsage().maxRSS / 1_024
    return { ...endPeriod(), ...seen, newTerms, hasLongStep, peakRssMebibytes }
  }
}

serveCalls<keyof ServiceCalls>({
  start: () => (layer === 'node' ? startNode() : startCluster()),
  async lead() {
    await node.ready(PATIENT)
    if (!node.isLeader) await node.transferLeadership(id, PATIENT)
  },
  async fill() {
    for (const command of fillCommands(recordCount)) await propose(command, PATIENT)
  },
  watch: async (load: ServiceCalls['watch'][0]) => watch(load),
  observe: () => observe(),
  snapshot: async () => void (await node.takeSnapshot(PATIENT)),
  async outrun() {
    // One at a time, because concurrent writes would share entries.
    for (let count = 0; count < 2 * TRAILING_ENTRIES; count++) await propose(randomPut(recordCount), PATIENT)
  },
  async addMember(newId: string) {
    await node.addMember({ id: newId, address: addresses[newId] as string }, PATIENT)
  },
  async catchUp() {
    await node.ready(PATIENT)
    const { value } = await node.read(() => stateMachine.state.users.size, PATIENT)
    if (value !== recordCount) throw new Error(`${id} has ${value} of ${recordCount} records`)
  },
})
