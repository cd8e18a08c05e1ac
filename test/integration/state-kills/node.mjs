// One node of `npm run crash -- --state-kills`, in a child process that is controlled over IPC. It combines three state
// machines: two LevelStates and one in memory. The process exits with 1 if the node fails or finds that replicas
// differ.
import { combine, RaftNode } from 'helios-raft'
import { LevelState } from 'helios-raft/abstract-level'
import { TcpTransport } from 'helios-raft/tcp'
import { layerAccess } from '../../../dist/node/layer-access.js'
import { CRASH_STORES } from '../../tools/dist/crash/crash-stores.js'
import { answerCalls } from '../support/answer-calls.mjs'
import { DISK_PARTS, extend, MemoryStore, PARTS, summarize } from './chain.mjs'
import { Trap } from './trap.mjs'

/**
 * Take checkpoints often, but retain a long log, so that a node needs a snapshot transfer only when the test intends
 * it.
 */
const SNAPSHOT = { everyEntries: 100, trailingEntries: 5_000 }
const SESSION_TTL_MS = 3_600_000

class LevelChain extends LevelState {
  execute(command, transaction) {
    return extend(transaction.database('chain', { valueEncoding: 'buffer' }), command)
  }

  get(key) {
    return this.database('chain', { valueEncoding: 'buffer' }).get(key)
  }
}

const trap = new Trap()
const stores = new Map(PARTS.map((part) => [part, DISK_PARTS.includes(part) ? new LevelChain() : new MemoryStore()]))
const sessions = new Map()
let transport
let node
/**
 * The node's status right after startup. It is set to null when a snapshot is installed, because cached command results
 * then come from that snapshot, not from the log replay at startup.
 */
let atStart = null

/** @param {LevelChain | MemoryStore} store */
function machineOn(store) {
  const machine = {
    apply: (command) => extend(store, command),
    digest: () => summarize(store).hash,
    snapshot: () => store.snapshot(),
    restore(chunks) {
      atStart = null
      return store.restore(chunks)
    },
  }
  if (store instanceof MemoryStore) return machine
  // Combine the LevelState's own digest, which covers what was written, with a hash of the values read back from it.
  const digest = () => `${store.digest()} ${summarize(store).hash}`
  return trap.aroundState({ ...machine, apply: store.apply, digest, disk: store.disk })
}

/**
 * Whether the replay at startup skipped this entry because the state on disk already had it. The entry's result was
 * then read from the stored record of its commit (receipt).
 */
function wasSkipped(part, index) {
  const state = atStart?.statesOnDisk.find(({ name }) => name === part)
  return state !== undefined && atStart.snapshotIndex < index && index <= state.committedIndex
}

function fail(text) {
  console.error(`node ${node.id}: ${text}`)
  process.exit(1)
}

answerCalls({
  async listen({ listen }) {
    transport = new TcpTransport({ listen })
    return await transport.listen()
  },
  async start({ id, directory, store, bootstrap, armed }) {
    if (armed !== undefined) trap.arm(armed)
    const { logStore, snapshotStore } = CRASH_STORES[store](directory)
    const stateMachine = combine(Object.fromEntries([...stores].map(([part, each]) => [part, machineOn(each)])))
    const storage = { logStore, snapshotStore: trap.aroundSnapshots(snapshotStore) }
    node = new RaftNode({ id, bootstrap, stateMachine, transport, snapshot: SNAPSHOT, ...storage })
    node.on('fatal', ({ code, message }) => fail(`${code}: ${message}`))
    node.on('diverged', (divergence) => fail(`replicas differ: ${JSON.stringify(divergence)}`))
    await node.start()
    atStart = node.status()
  },
  async arm({ armed }) {
    trap.arm(armed)
  },
  async propose({ id, openedAt, acknowledged, sequence, part, command, timeoutMs }) {
    if (!sessions.has(id)) sessions.set(id, await node.openSession({ id, openedAt, ttlMs: SESSION_TTL_MS, timeoutMs }))
    const session = sessions.get(id)
    session.acknowledge(Math.min(session.lastSequence, acknowledged))
    const { result, index, term } = await session.propose({ part, command }, { sequence, timeoutMs })
    return { answer: { result, index, term }, openedAt: session.openedAt, wasSkipped: wasSkipped(part, index) }
  },
  async read({ timeoutMs }) {
    const query = () => Object.fromEntries([...stores].map(([part, store]) => [part, summarize(store)]))
    return (await node.read(query, { timeoutMs })).value
  },
  async status() {
    const { role, firstIndex, lastIndex } = node.status()
    return { role, firstIndex, lastIndex }
  },
  async compact() {
    // The policy alone would keep the log for a killed peer that hadn't quite caught up after its last snapshot.
    const { lastIncludedIndex } = await node.takeSnapshot()
    await layerAccess
      .get(node)
      .compactLog(lastIncludedIndex, { signal: undefined, timeoutMs: Number.POSITIVE_INFINITY })
  },
  async backUp({ timeoutMs }) {
    for await (const chunk of node.backup({ timeoutMs })) void chunk
  },
})
