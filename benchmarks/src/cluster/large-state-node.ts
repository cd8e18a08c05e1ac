// One node of the `large-state` benchmark, with the callers that write to it. The parent controls this process over
// IPC, and the process exits when the parent does.
import { createCipheriv, createHash } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import type { RaftNode as RaftNodeInstance } from 'helios-raft'
import { SAMPLE_MS } from '../measure/anonymous-memory.js'
import {
  type LargeStateCalls,
  type LargeStateSetup,
  RECORDS_PER_COMMAND,
  VALUE_BYTES,
  WRITERS,
} from './large-state-calls.js'
import { type Puts, Records, withoutDisk } from './large-state-machine.js'
import { serveCalls } from './serve-calls.js'
import { importFrom, THIS_CHECKOUT } from './checkouts.js'

const { RaftNode } = await importFrom(THIS_CHECKOUT, '.')
const { TcpTransport } = await importFrom(THIS_CHECKOUT, './tcp')
const { walStorage } = await importFrom(THIS_CHECKOUT, './wal')

const PATIENT = { timeoutMs: 3_600_000 }
const ZEROS = new Uint8Array(VALUE_BYTES)

type Node = RaftNodeInstance<Puts, void>
type Handlers = {
  readonly [C in keyof LargeStateCalls]: (request: LargeStateCalls[C][0]) => Promise<LargeStateCalls[C][1] | void>
}

serveLargeState(new Records())

function serveLargeState(state: Records): void {
  const takePeakHeap = watchHeap()
  let node: Node
  let receivedSnapshots = 0
  let isWriting = false
  const handlers: Handlers = {
    async start() {
      node = await createNode(JSON.parse(process.argv[2] ?? '{}') as LargeStateSetup, state)
      node.on('snapshot', (_, origin) => void (receivedSnapshots += origin === 'leader' ? 1 : 0))
      await node.start()
    },
    ready: async () => void (await node.ready(PATIENT)),
    write: (records) => write(node, records),
    keepWriting(load) {
      isWriting = true
      return writeAtRate(node, load, () => isWriting)
    },
    stopWriting: async () => void (isWriting = false),
    verify: (records) => verify(node, state, records),
    takeSnapshot: async () => void (await node.takeSnapshot(PATIENT)),
    addLearner: async (learner) => void (await node.addMember({ ...learner, suffrage: 'learner' }, PATIENT)),
    async status() {
      const { lastIndex, commitIndex, lastApplied, snapshotIndex, snapshotProgress } = node.status()
      return { lastIndex, commitIndex, lastApplied, snapshotIndex, snapshotProgress, receivedSnapshots }
    },
    peakHeap: async () => takePeakHeap(),
  }
  serveCalls(handlers)
}

/** Samples the V8 heap. The returned function gives the peak heap size since its previous call. */
function watchHeap(): () => number {
  let peak = 0
  const sample = (): void => void (peak = Math.max(peak, getHeapStatistics().used_heap_size))
  setInterval(sample, SAMPLE_MS).unref()
  return () => {
    sample()
    const taken = peak
    peak = 0
    return taken
  }
}

async function createNode(setup: LargeStateSetup, state: Records): Promise<Node> {
  const { id, address, directory } = setup
  const node: Node = new RaftNode({
    id,
    stateMachine: setup.variant === 'disk' ? state : await withoutDisk(state, join(directory, 'database')),
    transport: new TcpTransport({ listen: address }),
    bootstrap: setup.bootstraps ? [{ id, address }] : undefined,
    // By default the log could hold every write, and a new follower would catch up without a snapshot.
    snapshot: { trailingEntries: 0 },
    ...walStorage({ directory: join(directory, 'raft') }),
  })
  node.on('fatal', (error) => {
    console.error(`node ${id} has failed:`, error)
    process.exit(1)
  })
  return node
}

async function write(node: Node, { first, last }: LargeStateCalls['write'][0]): Promise<void> {
  let next = first
  const writer = async (): Promise<void> => {
    while (next <= last) {
      const command = commandFrom(next)
      next += RECORDS_PER_COMMAND
      await node.propose(command, PATIENT)
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, writer))
}

/**
 * Writes records at a fixed average rate. After a slow write, pauses are skipped until the writer is on schedule again.
 */
async function writeAtRate(
  node: Node,
  { first, bytesPerSecond }: LargeStateCalls['keepWriting'][0],
  isWriting: () => boolean,
): Promise<number> {
  const began = performance.now()
  let count = 0
  do {
    await node.propose(commandFrom(first + count), PATIENT)
    count += RECORDS_PER_COMMAND
    const earlyMs = began + ((count * VALUE_BYTES) / bytesPerSecond) * 1_000 - performance.now()
    if (earlyMs > 0) await wait(earlyMs)
  } while (isWriting())
  return count
}

async function verify(node: Node, state: Records, { last, samples }: LargeStateCalls['verify'][0]): Promise<void> {
  await node.ready(PATIENT)
  for (let sample = 0; sample < samples; sample++) {
    const number = last - Math.floor((sample * last) / samples)
    const [key, expected] = recordOf(number)
    const { value } = await node.read(() => state.get(key), PATIENT)
    if (value === undefined) throw new Error(`record ${number} is missing`)
    if (!expected.equals(value)) throw new Error(`record ${number} has a wrong value`)
  }
}

function commandFrom(first: number): Puts {
  return Array.from({ length: RECORDS_PER_COMMAND }, (_, offset) => recordOf(first + offset))
}

/**
 * Returns the record with the given number. The key is a hash of that number. The value is a cipher's key stream, which
 * doesn't compress and is cheap to regenerate.
 */
function recordOf(number: number): readonly [key: string, value: Buffer] {
  const hash = createHash('sha256').update(String(number)).digest()
  const cipher = createCipheriv('aes-128-ctr', hash.subarray(0, 16), hash.subarray(16))
  return [hash.toString('hex', 0, 12), cipher.update(ZEROS)]
}
