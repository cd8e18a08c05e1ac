// One counter node in a child process, on LevelDB, files and TCP, controlled over IPC. Uses only the public API of the
// built package.
import { RaftNode } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { TcpTransport } from 'helios-raft/tcp'
import { flightRecorder } from 'helios-raft/testing'
import { answerCalls } from '../../support/answer-calls.mjs'
import { clientSessions, listening } from '../../support/node-handlers.mjs'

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
let node

const { listen, transportOf } = listening(TcpTransport)
const { open, sessionFor } = clientSessions(() => node)

const handlers = {
  listen,
  async start({ id, directory, bootstrap, flight }) {
    node = new RaftNode({
      id,
      bootstrap,
      stateMachine: counter,
      transport: transportOf(),
      ...levelStorage({ directory }),
      electionTimeoutMs: 300,
      heartbeatIntervalMs: 100,
      // Snapshot often, so that session results are also transferred in snapshots.
      snapshot: { everyEntries: 200, trailingEntries: 20 },
      instrumentation: flight === undefined ? [] : [flightRecorder({ file: flight })],
    })
    await node.start()
  },
  open,
  async write({ id, sequence, timeoutMs }) {
    const session = sessionFor(id, sequence)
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
