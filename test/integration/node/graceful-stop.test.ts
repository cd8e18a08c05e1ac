// A rolling deploy under load, over TCP and on LevelDB: pending writes complete, both on the stopping node and on the
// other nodes.
import { join } from 'node:path'
import { RaftNode, type StateMachine } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { TcpTransport } from 'helios-raft/tcp'
import { afterEach, expect, it } from 'vitest'
import { PATIENT, STABLE_LEADER } from '../../support/long-timeouts.js'
import { tempDirectory } from '../../support/temp-directory.js'

const WRITES = 200

class Count implements StateMachine<number, number> {
  total = 0
  readonly apply = (value: number): number => (this.total += value)
  async *snapshot(): AsyncIterable<Uint8Array> {}
  async restore(): Promise<void> {}
}

let directory = ''
let nodes: readonly RaftNode<number, number>[] = []
afterEach(async () => {
  await Promise.all(nodes.map((node) => node.stop({ transferMs: 0 })))
})

async function start(ids: readonly string[]): Promise<void> {
  directory = tempDirectory('helios-stop-')
  const transports = ids.map(() => new TcpTransport({ listen: '127.0.0.1:0' }))
  await Promise.all(transports.map((transport) => transport.listen()))
  const bootstrap = ids.map((id, at) => ({ id, address: transports[at]!.address }))
  nodes = ids.map(
    (id, at) =>
      new RaftNode({
        id,
        bootstrap,
        transport: transports[at]!,
        stateMachine: new Count(),
        ...STABLE_LEADER,
        ...levelStorage({ directory: join(directory, id) }),
      }),
  )
  await Promise.all(nodes.map((node) => node.start()))
  await Promise.all(nodes.map((node) => node.ready()))
}

const write = (node: RaftNode<number, number>): Promise<unknown>[] =>
  Array.from({ length: WRITES }, () => node.propose(1, PATIENT))

it.each([
  ['a leader', ['a', 'b', 'c'], true],
  ['a follower', ['a', 'b', 'c'], false],
  ['a single node', ['a'], true],
] as const)('stopping %s gracefully completes all pending writes on every node', async (_, ids, isLeader) => {
  await start(ids)
  const stopping = nodes.find((node) => node.isLeader === isLeader)!
  const writes = nodes.flatMap(write)
  const outcomes = Promise.allSettled(writes)
  // Wait for the first write only, so that the others are at every stage of processing.
  await writes[0]
  await stopping.stop({ transferMs: PATIENT.timeoutMs })
  expect((await outcomes).filter(({ status }) => status === 'rejected')).toEqual([])
})
