// One node in a child process, controlled over IPC. Its first argument is the directory of the release to use. It uses
// only the earliest release's API, so it also tests backward compatibility. Only the option `diskRelease` needs a later
// release.
import { createReadStream, createWriteStream } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { pathToFileURL } from 'node:url'
import { answerCalls } from '../support/answer-calls.mjs'
import { clientSessions, listening } from '../support/node-handlers.mjs'
import { countersInMemory, countersOnDisk } from './counters.mjs'

const release = createRequire(join(process.argv[2], 'package.json'))
const load = (name) => import(pathToFileURL(release.resolve(name)))
const { RaftNode, restoreBackup } = await load('helios-raft')
const { TcpTransport } = await load('helios-raft/tcp')

let node
/** Counts the writes of each client. */
let stateMachine
let startCount

const { listen, transportOf } = listening(TcpTransport)
const { open, sessionFor } = clientSessions(() => node)

const handlers = {
  listen,
  /**
   * Starts the node.
   * @param diskRelease - the directory of a release; the state machine is on disk if this process runs that release
   */
  async start({ id, directory, store = 'wal', diskRelease, ...options }) {
    stateMachine = diskRelease === process.argv[2] ? await countersOnDisk() : countersInMemory()
    const storage = (await load(`helios-raft/${store}`))[`${store}Storage`]({ directory })
    // Small limits, so that session results are transferred in snapshots between releases.
    const snapshot = { everyEntries: 500, trailingEntries: 50 }
    node = new RaftNode({ id, stateMachine, transport: transportOf(), snapshot, ...storage, ...options })
    await node.start()
    // The first forwarded proposal of this run. A leader that mistook it for one from an earlier run would return that
    // run's result (H131).
    startCount = node.propose('start', { timeoutMs: 10_000 }).then(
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
    const { result } = await session.propose(id, { sequence, timeoutMs })
    return result
  },
  async status() {
    const { role, suffrage, firstIndex, lastIndex, statesOnDisk } = node.status()
    return { role, suffrage, firstIndex, lastIndex, statesOnDisk }
  },
  async takeSnapshot() {
    await node.takeSnapshot()
  },
  async removeMember({ id }) {
    await node.removeMember(id)
  },
  async backUp({ file }) {
    await pipeline(node.backup(), createWriteStream(file))
  },
  async restoreBackup({ file, directory, member }) {
    const { walStorage } = await load('helios-raft/wal')
    await restoreBackup({ ...walStorage({ directory }), member, backup: createReadStream(file) })
  },
  async transfer({ to }) {
    await node.transferLeadership(to)
  },
  async read({ id, timeoutMs }) {
    const { value } = await node.read(() => stateMachine.counts().get(id) ?? 0, { timeoutMs })
    return value
  },
  async stop() {
    await node.stop()
  },
}

answerCalls(handlers)
