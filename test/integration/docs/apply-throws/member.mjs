// One member in a child process. Its arguments are the guide's users.mjs, and where that state machine runs: `alone`,
// or on disk as a part of `combine` or of `openCluster`.
import { once } from 'node:events'
import { pathToFileURL } from 'node:url'
import { combine, consoleLogger, RaftNode } from 'helios-raft'
import { LevelState } from 'helios-raft/abstract-level'
import { openCluster } from 'helios-raft/cluster'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { answerCalls } from '../../support/answer-calls.mjs'
import { listening } from '../../support/node-handlers.mjs'

const PATIENT = { timeoutMs: 60_000 }
const JSON_VALUES = { valueEncoding: 'json' }
const [sample, placement] = process.argv.slice(2)
const { isRefused, createUsers } = await import(pathToFileURL(sample))
const users = createUsers()
const { listen, transportOf } = listening(TcpTransport)
let hasLocalFault = false
let node
let session
let fatal

class UsersOnDisk extends LevelState {
  execute(command, transaction, context) {
    if (isRefused(command, context)) return 'invalid'
    const database = transaction.database('users', JSON_VALUES)
    database.put('saveCount', (database.get('saveCount') ?? 0) + 1)
    if (hasLocalFault) throw new Error('a file is missing on this machine')
    database.put('emails', [...(database.get('emails') ?? []), command.email.toLowerCase()])
    return 'saved'
  }
}

const onDisk = new UsersOnDisk()

function readUsers() {
  if (placement === 'alone') return { saveCount: users.state.saveCount, emails: [...users.state.emails.values()] }
  const database = onDisk.database('users', JSON_VALUES)
  return { saveCount: database.get('saveCount'), emails: database.get('emails') }
}

function addressed(command) {
  return placement === 'alone' ? command : { part: 'users', command }
}

async function startNode({ id, directory, bootstrap }) {
  const transport = transportOf()
  const logger = consoleLogger('silent')
  if (placement === 'openCluster') {
    const members = Object.fromEntries(bootstrap.map((member) => [member.id, member.address]))
    const cluster = await openCluster({
      id,
      directory,
      members,
      transport,
      states: { users: onDisk },
      node: { logger },
    })
    return cluster.node
  }
  const stateMachine = placement === 'alone' ? users : combine({ users: onDisk })
  const created = new RaftNode({ id, bootstrap, stateMachine, transport, logger, ...walStorage({ directory }) })
  await created.start()
  return created
}

answerCalls({
  listen,
  async start(settings) {
    node = await startNode(settings)
    fatal = once(node, 'fatal')
    await node.ready(PATIENT)
  },
  async openSession(resumed) {
    session = await node.openSession({ ...resumed, ...PATIENT })
    return { id: session.id, openedAt: session.openedAt }
  },
  async save({ commands, sequence }) {
    const replies = await session.proposeMany(commands.map(addressed), { sequence, ...PATIENT })
    return replies.map(({ result }) => result)
  },
  async takeSnapshot() {
    await node.read(readUsers, PATIENT)
    await node.takeSnapshot(PATIENT)
  },
  async addLocalFault() {
    await node.read(readUsers, PATIENT)
    hasLocalFault = true
  },
  users: async () => (await node.read(readUsers, PATIENT)).value,
  lastApplied: async () => node.status().lastApplied,
  fatal: async () => (await fatal)[0].message,
  stop: async () => await node.stop(),
})
