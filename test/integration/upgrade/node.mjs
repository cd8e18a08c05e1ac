// One node in a process of its own, on the release in the folder that its first argument names. Written against what the earliest
// release has, so it is also a program that must keep working. It does what it is told by IPC.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { answerCalls } from '../answer-calls.mjs'

const release = createRequire(join(process.argv[2], 'package.json'))
const load = (name) => import(pathToFileURL(release.resolve(name)))
const { RaftNode } = await load('helios-raft')
const { TcpTransport } = await load('helios-raft/tcp')

/** Counts the writes of each client; its result is the count. */
const counts = new Map()
const stateMachine = {
  apply(client) {
    const count = (counts.get(client) ?? 0) + 1
    counts.set(client, count)
    return count
  },
  async *snapshot() {
    yield new TextEncoder().encode(JSON.stringify([...counts]))
  },
  async restore(chunks) {
    let text = ''
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk, { stream: true })
    counts.clear()
    for (const [client, count] of JSON.parse(text)) counts.set(client, count)
  },
}

const sessions = new Map()
let transport
let node
let startCount

const handlers = {
  async listen({ listen }) {
    transport = new TcpTransport({ listen })
    return await transport.listen()
  },
  async start({ id, directory, store = 'wal', ...options }) {
    const storage = (await load(`helios-raft/${store}`))[`${store}Storage`]({ directory })
    // Small, so that answers of sessions travel in snapshots from release to release.
    const snapshot = { everyEntries: 500, trailingEntries: 50 }
    node = new RaftNode({ id, stateMachine, transport, snapshot, ...storage, ...options })
    await node.start()
    // The first forward of this run: a leader that took it for that of an earlier run would repeat its answer (H131).
    startCount = node.propose('start', { timeoutMs: 10_000 }).then(
      ({ result }) => result,
      () => null,
    )
    await node.ready({ timeoutMs: 60_000 })
  },
  /** How many starts the cluster had counted with this one; null if that proposal failed, as it may in an election. */
  async startCount() {
    return await startCount
  },
  async open({ id, openedAt, timeoutMs }) {
    const session = await node.openSession(openedAt === 0 ? { id, timeoutMs } : { id, openedAt, timeoutMs })
    sessions.set(id, session)
    return session.openedAt
  },
  async write({ id, sequence, timeoutMs }) {
    const session = sessions.get(id)
    session.acknowledge(Math.min(session.lastSequence, sequence - 1))
    const { result } = await session.propose(id, { sequence, timeoutMs })
    return result
  },
  async status() {
    return { role: node.status().role }
  },
  async transfer({ to }) {
    await node.transferLeadership(to)
  },
  async read({ id, timeoutMs }) {
    const { value } = await node.read(() => counts.get(id) ?? 0, { timeoutMs })
    return value
  },
  async stop() {
    await node.stop()
  },
}

answerCalls(handlers)
