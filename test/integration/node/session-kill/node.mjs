// One counter node in a child process, on LevelDB, files and TCP, controlled over IPC. Uses only the public API of the
// built package.
import { RaftNode } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { TcpTransport } from 'helios-raft/tcp'
import { flightRecorder } from 'helios-raft/testing'
import { answerCalls } from '../../support/answer-calls.mjs'

/** Adds 1 for each command; its result is the sum. */
class Counter {
  value = 0
  apply = () => (this.value += 1)
  async *snapshot() {
    yield new TextEncoder().encode(`${this.value}`)
  }
  async restore(chunks) {
    let text = ''
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk, { stream: true })
    this.value = Number(text)
  }
}

const counter = new Counter()
const sessions = new Map()
let node

const handlers = {
  async listen({ listen }) {
    this.transport = new TcpTransport({ listen })
    return await this.transport.listen()
  },
  async start({ id, directory, bootstrap, flight }) {
    node = new RaftNode({
      id,
      bootstrap,
      stateMachine: counter,
      transport: this.transport,
      ...levelStorage({ directory }),
      electionTimeoutMs: 300,
      heartbeatIntervalMs: 100,
      // Snapshot often, so that session results are also transferred in snapshots.
      snapshot: { everyEntries: 200, trailingEntries: 20 },
      instrumentation: flight === undefined ? [] : [flightRecorder({ file: flight })],
    })
    await node.start()
  },
  async open({ id, openedAt, timeoutMs }) {
    const session = await node.openSession(openedAt === 0 ? { id, timeoutMs } : { id, openedAt, timeoutMs })
    sessions.set(id, session)
    return session.openedAt
  },
  async write({ id, sequence, timeoutMs }) {
    const session = sessions.get(id)
    session.acknowledge(Math.min(session.lastSequence, sequence - 1))
    const { result } = await session.propose(null, { sequence, timeoutMs })
    return result
  },
  async status() {
    const { role, leader, currentTerm } = node.status()
    return { role, leader: leader?.id ?? null, currentTerm }
  },
  async value() {
    const { value } = await node.read(() => counter.value, { timeoutMs: 10_000 })
    // A read completes between two applies, before the core is notified of them, and a recording would end at that
    // point. The core handles events in order, so once it has handled another read it has seen all earlier applies.
    await node.waitFor(({ lastApplied, commitIndex }) => lastApplied === commitIndex, { timeoutMs: 10_000 })
    await node.read(() => undefined, { timeoutMs: 10_000 })
    return value
  },
  async stop() {
    await node.stop()
  },
}

answerCalls(handlers)
