// One node with a generated state, in a process that samples its own memory. The parent controls the process over IPC,
// and the process exits when the parent does.
import { createReadStream } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import type { RaftNode as RaftNodeInstance } from 'helios-raft'
import { PeakMemory } from '../measure/peak-memory.js'
import { GeneratedState } from './generated-state.js'
import { importFrom, THIS_CHECKOUT } from './checkouts.js'
import { loadLibrary } from './library.js'
import type { SnapshotCalls, SnapshotSetup } from './snapshot-calls.js'
import { serveCalls } from './serve-calls.js'

const { RaftNode, recoverCluster, restoreBackup } = await importFrom(THIS_CHECKOUT, '.')
const { TcpTransport } = await importFrom(THIS_CHECKOUT, './tcp')

const PATIENT = { timeoutMs: 3_600_000 }

const { id, address, store, directory } = JSON.parse(process.argv[2] ?? '{}') as SnapshotSetup
const member = { id, address }
const memory = new PeakMemory()
const stateMachine = new GeneratedState()
const storage = (await loadLibrary(THIS_CHECKOUT)).storages[store](directory)
let started: RaftNodeInstance<number, void> | null = null

function node(): RaftNodeInstance<number, void> {
  if (started === null) throw new Error('the node was not started')
  return started
}

const calls: { readonly [C in keyof SnapshotCalls]: (request: SnapshotCalls[C][0]) => Promise<unknown> } = {
  start: async ({ bootstraps }) => {
    const transport = new TcpTransport({ listen: address })
    const bootstrap = bootstraps ? [member] : undefined
    // Keep no log entries that a snapshot covers, so that a new member can catch up only from the snapshot.
    started = new RaftNode({ id, stateMachine, transport, bootstrap, snapshot: { trailingEntries: 0 }, ...storage })
    await started.start()
    if (bootstraps) await started.ready(PATIENT)
    return stateMachine.sizeBytes
  },
  takeSnapshot: async ({ sizeBytes }) => {
    await node().propose(sizeBytes, PATIENT)
    await node().takeSnapshot(PATIENT)
    await node().waitFor(({ firstIndex, snapshotIndex }) => firstIndex > snapshotIndex, PATIENT)
  },
  addLearner: async (learner) => void (await node().addMember({ ...learner, suffrage: 'learner' }, PATIENT)),
  awaitState: async ({ sizeBytes }) => {
    await node().waitFor(({ snapshotIndex }) => snapshotIndex > 0 && stateMachine.sizeBytes === sizeBytes, PATIENT)
  },
  backUp: ({ file }) => writeFile(file, node().backup(PATIENT)),
  restoreBackup: async ({ file }) => void (await restoreBackup({ ...storage, member, backup: createReadStream(file) })),
  recoverCluster: async () => void (await recoverCluster({ ...storage, member })),
  peak: async () => memory.take(),
  stop: () => node().stop({ transferMs: 0 }),
}

serveCalls(calls)
