// One node in a child process, for the Cluster of ../upgrade. Its argument is a name from releases.mjs.
import { RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { answerCalls } from '../support/answer-calls.mjs'
import { clientSessions, listening } from '../support/node-handlers.mjs'
import { RELEASES } from './releases.mjs'

const name = process.argv[2]
const { stateMachine, memory, countOf, visit, move } = await RELEASES[name]()

const PATIENT = { timeoutMs: 60_000 }
let node

const { listen, transportOf } = listening(TcpTransport)
const { open, sessionFor } = clientSessions(() => node)

const handlers = {
  listen,
  async start({ id, directory, ...options }) {
    node = new RaftNode({ id, stateMachine, transport: transportOf(), ...walStorage({ directory }), ...options })
    // The test notices a process that has exited.
    for (const event of ['fatal', 'diverged']) {
      node.on(event, (cause) => {
        console.error(id, name, event, cause)
        process.exit(1)
      })
    }
    await node.start()
    await node.ready(PATIENT)
  },
  startCount: async () => null,
  open,
  /** Visits the client's own page, exactly once for each `sequence`. */
  async write({ id, sequence, timeoutMs }) {
    const session = sessionFor(id, sequence)
    const first = { propose: (command) => session.propose(command, { sequence, timeoutMs }) }
    const second = {
      async propose(command) {
        const keyed = await node.openSession({ id: `${id}/${sequence}`, timeoutMs })
        return await keyed.propose(command, { sequence: 1, timeoutMs })
      },
    }
    return await visit(id, { first, second })
  },
  read: async ({ id, timeoutMs }) => (await node.read(() => countOf(id), { timeoutMs })).value,
  async status() {
    const { role, configuration } = node.status()
    return { role, version: configuration.stateVersion ?? 1 }
  },
  transfer: async ({ to }) => void (await node.transferLeadership(to)),
  /** Visits each of `count` pages once. Only for a release without parts. */
  async fill({ count }) {
    const session = await node.openSession(PATIENT)
    const pages = pagesOf(count)
    while (pages.length > 0) await session.proposeMany(pages.splice(0, 1_000), PATIENT)
  },
  note: async ({ text }) => void (await node.propose({ part: 'notes', command: text }, PATIENT)),
  /** Moves the counts to disk, but gives up after `maxCommands`. Returns the most pages that one command named. */
  async move({ maxCommands = Number.POSITIVE_INFINITY }) {
    const session = await node.openSession(PATIENT)
    let mostPages = 0
    await move({
      propose(given) {
        if (session.lastSequence >= maxCommands) throw new Error('the move was interrupted')
        mostPages = Math.max(mostPages, ...Object.values(given.command).map(({ length = 0 }) => length))
        return session.propose(given, PATIENT)
      },
    })
    return mostPages
  },
  /** Describes the state, and counts how many of the `filled` pages have exactly their one visit. */
  async summary({ filled = 0 }) {
    const summarize = () => ({
      pagesInMemory: memory.state.counts.size,
      bonus: memory.state.bonus,
      notes: stateMachine.parts?.notes?.state.texts,
    })
    const { value } = await node.read(summarize, PATIENT)
    let intact = 0
    for (const pages = pagesOf(filled); pages.length > 0;) {
      const some = pages.splice(0, 1_000)
      intact += (await node.read(() => some.filter((page) => countOf(page) === 1).length, PATIENT)).value
    }
    return { ...value, intact }
  },
  stop: async () => void (await node.stop()),
}

function pagesOf(count) {
  return Array.from({ length: count }, (_, at) => `/page/${at}`)
}

answerCalls(handlers)
