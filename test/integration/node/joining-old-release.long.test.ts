// A node of the current release asks to join a cluster that runs the first release.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { memoryStorage, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { expect, it, onTestFinished } from 'vitest'
import { has } from '../../support/facilities.js'
import { Counter } from '../../support/counter.js'
import { buildRelease, FIRST_RELEASE } from '../upgrade/release.mjs'

type Library = Pick<typeof import('helios-raft'), 'RaftNode' | 'memoryStorage'> &
  Pick<typeof import('helios-raft/tcp'), 'TcpTransport'>

// The election timeout is long, so that a busy machine doesn't change the leader during the test.
const timings = { electionTimeoutMs: 1_000, heartbeatIntervalMs: 100 }

// A shallow clone doesn't have the first release.
it.runIf(has('gitHistory'))(
  "a node can join a cluster running the library's first release through the leader; joining through a follower reports that the follower is too old",
  async () => {
    const { folder } = buildRelease(FIRST_RELEASE)
    const load = (path: string): Promise<Library> => import(pathToFileURL(join(folder, 'dist', path)).href)
    const old: Library = { ...(await load('index.js')), ...(await load('transports/tcp/index.js')) }
    const transports = await Promise.all(
      ['a', 'b'].map(async (id) => {
        const transport = new old.TcpTransport({ listen: '127.0.0.1:0' })
        return { id, transport, address: await transport.listen() }
      }),
    )
    const bootstrap = transports.map(({ id, address }) => ({ id, address }))
    const members = transports.map(
      ({ id, transport }) =>
        new old.RaftNode<number, number>({
          id,
          transport,
          bootstrap,
          stateMachine: new Counter(),
          ...old.memoryStorage(),
          ...timings,
        }),
    )
    onTestFinished(() => Promise.all(members.map((member) => member.stop())).then(() => undefined))
    await Promise.all(members.map((member) => member.start()))
    await Promise.all(members.map((member) => member.ready()))
    const addressOf = (isLeader: boolean): string =>
      bootstrap[members.findIndex((member) => member.isLeader === isLeader)]?.address ?? ''

    const joining = async (id: string, address: string): Promise<RaftNode<number, number>> => {
      const transport = new TcpTransport({ listen: '127.0.0.1:0' })
      const node = new RaftNode<number, number>({
        id,
        transport,
        join: address,
        stateMachine: new Counter(),
        ...memoryStorage(),
        ...timings,
      })
      onTestFinished(() => node.stop())
      await node.start()
      return node
    }
    const late = await joining('c', addressOf(false))
    await late.waitFor(({ explanation }) => explanation?.includes('too old to say who does') === true)
    const added = await joining('d', addressOf(true))
    await added.waitFor(({ suffrage }) => suffrage === 'voter')
    expect((await members[0]?.propose(3))?.result).toBe(3)
  },
  180_000,
)
