// One node in a child process, controlled over IPC. Its first argument is the directory of the release to use.
import { Counts } from '../released-data/counts.mjs'
import { answerCalls } from '../support/answer-calls.mjs'
import { clientSessions, listening } from '../support/node-handlers.mjs'
import { load, storageOf } from './loaded-release.mjs'

const { RaftNode } = await load('helios-raft')
const { TcpTransport } = await load('helios-raft/tcp')

let node
/** Counts the writes of each client. */
const stateMachine = new Counts()
let startCount

const { listen, transportOf } = listening(TcpTransport)
const { open, sessionFor } = clientSessions(() => node)

const handlers = {
  listen,
  async start({ id, directory, store = 'wal', ...options }) {
    const storage = await storageOf(store, directory)
    // Small limits, so that session results are transferred in snapshots between releases.
    const snapshot = { everyEntries: 500, trailingEntries: 50 }
    node = new RaftNode({ id, stateMachine, transport: transportOf(), snapshot, ...storage, ...options })
    await node.start()
    // The first forwarded proposal of this run. A leader that mistook it for one from an earlier run would return that
    // run's result (H131).
    startCount = node.propose(['start', 1], { timeoutMs: 10_000 }).then(
      ({ result }) => result,
      () => null,
    )
    await node.ready({ timeoutMs: 60_000 })
  },
  /**
   * Returns the number of starts that the cluster has counted, including this one, or null if that proposal failed, as
   * it may during an election.
   */
  async startCount() {
    return await startCount
  },
  open,
  async write({ id, sequence, timeoutMs }) {
    const session = sessionFor(id, sequence)
    const { result } = await session.propose([id, 1], { sequence, timeoutMs })
    return result
  },
  async status() {
    return { role: node.status().role }
  },
  async takeSnapshot() {
    await node.takeSnapshot()
  },
  async transfer({ to }) {
    await node.transferLeadership(to)
  },
  /** Returns the new member's suffrage. */
  async addMember({ id, address, timeoutMs }) {
    const { members } = await node.addMember({ id, address }, { timeoutMs })
    return members.find((member) => member.id === id)?.suffrage
  },
  async read({ id, timeoutMs }) {
    const { value } = await node.read(() => stateMachine.all[id] ?? 0, { timeoutMs })
    return value
  },
  async stop() {
    await node.stop()
  },
}

answerCalls(handlers)
