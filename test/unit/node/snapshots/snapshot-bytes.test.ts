// Tests a node whose state machine returns its snapshot as one byte array: on its own, inside `combine()`, and with its
// state on disk.
import { buffer } from 'node:stream/consumers'
import { combine, createStateMachine, memoryStorage, RaftNode, restoreBackup } from 'helios-raft'
import type { RaftStorage, StateDisk } from 'helios-raft'
import type { AnyStateMachine } from 'helios-raft/testing'
import { describe, expect, it, onTestFinished } from 'vitest'
import { SNAPSHOT_CHUNK_BYTES, snapshotChunks } from '../../../../src/node/application/snapshot-chunks.js'
import { TestClock, TestNetwork } from '../../../support/test-cluster.js'

const member = { id: 'a', address: 'a:1' }

/** Returns a state machine whose snapshot is its live state, which spans three chunks. */
function filler(extra: { readonly disk?: StateDisk; readonly isAsync?: boolean } = {}) {
  const bytes = new Uint8Array(2 * SNAPSHOT_CHUNK_BYTES + 1)
  return {
    disk: extra.disk,
    ends: () => [bytes[0], bytes.at(-1)],
    apply: (value: number) => void bytes.fill(value),
    snapshot: () => (extra.isAsync === true ? Promise.resolve(bytes) : bytes),
    restore: async (chunks: AsyncIterable<Uint8Array>) => bytes.set(await buffer(chunks)),
  }
}

async function start(stateMachine: AnyStateMachine, storage: RaftStorage = memoryStorage()) {
  const clock = new TestClock()
  const transport = new TestNetwork(clock).transport('a')
  const node = new RaftNode({ id: 'a', bootstrap: [member], stateMachine, clock, transport, ...storage })
  const settled = <T>(promise: Promise<T>): Promise<T> => clock.settled(promise, { stepMs: 10, withinMs: 10_000 })
  onTestFinished(() => settled(node.stop()))
  await settled(node.start())
  await settled(node.ready())
  return { node, settled }
}

describe('a snapshot given as bytes', () => {
  const size = SNAPSHOT_CHUNK_BYTES
  it.each([
    [0, []],
    [size - 1, [size - 1]],
    [size, [size]],
    [size + 1, [size, 1]],
  ])(
    'a snapshot that the state machine returns as %i bytes is copied and split into chunks',
    async (length, lengths) => {
      const live = Buffer.alloc(length, 1)
      const chunks = snapshotChunks(live)
      live.fill(2)
      const seen: [number, boolean][] = []
      for await (const chunk of chunks) seen.push([chunk.length, chunk.includes(2)])
      expect(seen).toEqual(lengths.map((each) => [each, false]))
    },
  )

  const disk: StateDisk = { open: () => [], commit() {}, close() {} }
  it.each([
    ['alone', {}, false],
    ['in a promise', { isAsync: true }, false],
    ['from a part', {}, true],
    ['in a promise from a part', { isAsync: true }, true],
    ['from a state on disk', { disk }, false],
    ['in a promise from a part on disk', { disk, isAsync: true }, true],
  ])(
    'a snapshot that the state machine returns as bytes (%s) can be backed up and restored',
    async (_, extra, isPart) => {
      const wrap = (part: AnyStateMachine): AnyStateMachine => (isPart ? combine({ part }) : part)
      const { node, settled } = await start(wrap(filler(extra)))
      const session = await settled(node.openSession())
      await settled(session.propose(isPart ? { part: 'part', command: 7 } : 7))

      const storage = memoryStorage()
      const restored = filler(extra)
      await settled(restoreBackup({ backup: node.backup(), member, ...storage }))
      await start(wrap(restored), storage)
      expect(restored.ends()).toEqual([7, 7])
    },
  )
})

it('a node whose plain state holds a class instance reports the path of that instance at each snapshot, and keeps running', async () => {
  const stateMachine = createStateMachine({
    initialState: { links: [] as URL[] },
    apply: ({ links }, link: string) => links.push(new URL(link)),
  })
  const { node, settled } = await start(stateMachine)
  await settled(node.propose('file:///a'))
  await expect(settled(node.takeSnapshot())).rejects.toThrow('state.links[0] is a URL')
  expect(await settled(node.propose('file:///b'))).toMatchObject({ result: 2 })
})
