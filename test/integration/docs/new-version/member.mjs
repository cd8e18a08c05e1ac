// One member in a child process. Its arguments are the directory and file of the guide's state machine.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { answerCalls } from '../../support/answer-calls.mjs'
import { listening } from '../../support/node-handlers.mjs'

const { orders } = await import(pathToFileURL(join(process.argv[2], process.argv[3])))
/** Log index and state version of each command that this process applied. */
const versions = []
let node

const { listen, transportOf } = listening(TcpTransport)

const handlers = {
  listen,
  async start({ id, directory, bootstrap }) {
    const apply = (command, context) => {
      versions.push([context.index, context.version])
      return orders.apply(command, context)
    }
    const stateMachine = {
      apply,
      version: orders.version,
      snapshot: () => orders.snapshot(),
      restore: (chunks) => orders.restore(chunks),
    }
    const snapshot = { everyEntries: 50, trailingEntries: 10 }
    node = new RaftNode({
      id,
      bootstrap,
      stateMachine,
      transport: transportOf(),
      snapshot,
      ...walStorage({ directory }),
    })
    await node.start()
    await node.ready({ timeoutMs: 60_000 })
  },
  async order({ cents }) {
    const { index, result } = await node.propose({ cents }, { timeoutMs: 30_000 })
    return { index, due: result }
  },
  async total() {
    const { value } = await node.read(() => orders.state.total, { timeoutMs: 30_000 })
    return value
  },
  versions: async () => versions,
  stateVersion: async () => node.status().configuration.stateVersion ?? 1,
  stop: async () => await node.stop(),
}

answerCalls(handlers)
