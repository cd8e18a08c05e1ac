// Like node.mjs, for a program that writes through a ReplicatedLevel and follows its change feed.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { answerCalls } from '../support/answer-calls.mjs'
import { listening } from '../support/node-handlers.mjs'

const release = createRequire(join(process.argv[2], 'package.json'))
const load = (name) => import(pathToFileURL(release.resolve(name)))
const { RaftNode } = await load('helios-raft')
const { LevelState, ReplicatedLevel } = await load('helios-raft/abstract-level')
const { TcpTransport } = await load('helios-raft/tcp')
const { walStorage } = await load('helios-raft/wal')

const LARGE_VALUE = 'large'.repeat(500_000)
const machine = new LevelState()
const { listen, transportOf } = listening(TcpTransport)
let node
let db

answerCalls({
  listen,
  async start({ id, directory, ...options }) {
    const snapshot = { everyEntries: 100, trailingEntries: 10 }
    const storage = walStorage({ directory })
    node = new RaftNode({ id, stateMachine: machine, transport: transportOf(), snapshot, ...storage, ...options })
    await node.start()
    db = new ReplicatedLevel({ node, machine }, 'db')
    await node.ready({ timeoutMs: 60_000 })
    // A feed makes the state keep a history, which both releases must then maintain.
    db.changes({ sublevel: db.sublevel('idle') })
      .next()
      .catch(() => {})
  },
  startCount: async () => null,
  async open() {},
  async write({ id, sequence }) {
    await db.put(`${id}/${sequence}`, '')
    return sequence
  },
  read: async ({ id }) => (await db.keys({ gt: `${id}/`, lt: `${id}0` }).all()).length,
  writeLarge: ({ key }) => db.put(key, LARGE_VALUE, { ttlMs: 3_600_000 }),
  countLarge: async ({ keys }) => (await db.getMany(keys)).filter((value) => value === LARGE_VALUE).length,
  stop: () => node.stop(),
})
