// One member of the bank in a child process, controlled over IPC. Its arguments are the directory of the library's
// release, and the name of the bank's. The process exits if the node fails, or finds that the states differ.
import { answerCalls } from '../support/answer-calls.mjs'
import { listening } from '../support/node-handlers.mjs'
import { load, storageOf } from '../upgrade/loaded-release.mjs'
import { PROGRAMS } from './bank.mjs'

const { createStateMachine, RaftNode, TransactionError } = await load('helios-raft')
const { TcpTransport } = await load('helios-raft/tcp')

const options = PROGRAMS[process.argv[3]]()
const bank = createStateMachine(options)
const { listen, transportOf } = listening(TcpTransport)
let node

answerCalls({
  listen,
  async start({ id, directory, store, timeoutMs, ...settings }) {
    const storage = await storageOf(store, directory)
    node = new RaftNode({ id, stateMachine: bank, transport: transportOf(), ...storage, ...settings })
    node.on('fatal', (error) => fail(`${error.code}: ${error.message}`))
    node.on('diverged', (divergence) => fail(`the states differ: ${JSON.stringify(divergence)}`))
    node.on('snapshot', (_meta, origin) => process.connected && process.send({ snapshotOrigin: origin }))
    await node.start()
    await node.ready({ timeoutMs })
  },
  async call({ transaction, input, idempotencyKey, timeoutMs }) {
    if (options.transactions === undefined) return await propose(input, timeoutMs)
    try {
      return { via: 'transaction', ...(await bank.through(node)[transaction](input, { idempotencyKey, timeoutMs })) }
    } catch (error) {
      if (error instanceof TransactionError && error.name === 'RangeError') {
        return { via: 'transaction', isOverdrawn: true, ...error }
      }
      // A command knows no key, so it could repeat an earlier attempt.
      const mayFallBack = options.apply !== undefined && idempotencyKey === undefined
      if (!mayFallBack || error.code !== 'RAFT_VERSION' || !error.retryable) throw error
      return { ...(await propose(input, timeoutMs)), via: 'fallback' }
    }
  },
  async status() {
    const { role, firstIndex, lastIndex } = node.status()
    return { role, firstIndex, lastIndex }
  },
  async takeSnapshot() {
    await node.takeSnapshot()
  },
  async transfer({ to }) {
    await node.transferLeadership(to)
  },
  async read({ timeoutMs }) {
    const copy = ({ accounts, journal, fees }) => ({
      balances: Object.fromEntries(accounts.entries().map(([name, { cents }]) => [name, cents])),
      journal: Array.from(journal.values(), (entry) => JSON.parse(entry)),
      feeCents: fees?.cents ?? 0,
    })
    return (await node.read(() => copy(bank.state), { timeoutMs })).value
  },
  async stop() {
    await node.stop()
  },
})

async function propose(command, timeoutMs) {
  const { result } = await node.propose(command, { timeoutMs })
  return { via: 'command', ...result }
}

function fail(text) {
  console.error(`node ${node.id}: ${text}`)
  process.exit(1)
}
