// A transfer frees the buffers of its chunks, but only where no user code can have kept them. Real files and sockets.
import { randomBytes } from 'node:crypto'
import { type Message, RaftNode, type SnapshotStore } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { describe, expect, it, onTestFinished } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const STATE = randomBytes(12 * 1024 * 1024)
const PATIENT = { timeoutMs: 100_000 }

type Keep = (chunk: Uint8Array) => void
type Wrap = (parts: { readonly transport: TcpTransport; readonly store: SnapshotStore }, keep: Keep) => void

const keepChunkOf = (message: Message, keep: Keep): void => {
  if (message.type === 'installSnapshot') keep(message.chunk)
}

const WRAPPERS: Record<string, Wrap> = {
  'a transport that sends them'({ transport }, keep) {
    const send = transport.send.bind(transport)
    transport.send = (to, message) => {
      keepChunkOf(message, keep)
      send(to, message)
    }
  },
  'a transport that receives them'({ transport }, keep) {
    const start = transport.start.bind(transport)
    transport.start = (local) => {
      const receive = local.receive.bind(local)
      local.receive = (from, message) => {
        keepChunkOf(message, keep)
        receive(from, message)
      }
      return start(local)
    }
  },
  'a store that reads them'({ store }, keep) {
    const latest = store.latest.bind(store)
    store.latest = async () => {
      const snapshot = await latest()
      if (snapshot === null) return null
      const read = snapshot.read.bind(snapshot)
      snapshot.read = async function* (offset) {
        for await (const chunk of read(offset)) {
          keep(chunk)
          yield chunk
        }
      }
      return snapshot
    }
  },
  'a store that writes them'({ store }, keep) {
    const create = store.create.bind(store)
    store.create = async (meta, source) => {
      const sink = await create(meta, source)
      const write = sink.write.bind(sink)
      sink.write = (chunk) => {
        if (source !== undefined) keep(chunk)
        return write(chunk)
      }
      return sink
    }
  },
}

/** Sends a snapshot to a new learner, and returns the chunks that its state machine was given. */
async function transfer(wrap: Wrap, keep: Keep, secret?: string): Promise<Uint8Array[]> {
  const restored: Uint8Array[] = []
  const start = async (id: string): Promise<{ node: RaftNode<string, void>; address: string }> => {
    const transport = new TcpTransport({ listen: '127.0.0.1:0', secret })
    const address = await transport.listen()
    const storage = walStorage({ directory: tempDirectory('helios-buffers-') })
    wrap({ transport, store: storage.snapshotStore }, keep)
    const node = new RaftNode<string, void>({
      id,
      transport,
      ...storage,
      bootstrap: id === 'a' ? [{ id, address }] : undefined,
      snapshot: { trailingEntries: 0 },
      stateMachine: {
        apply: () => undefined,
        snapshot: () => STATE,
        async restore(chunks) {
          for await (const chunk of chunks) restored.push(chunk)
        },
      },
    })
    onTestFinished(() => node.stop())
    await node.start()
    return { node, address }
  }
  const leader = await start('a')
  const learner = await start('b')
  await leader.node.propose('x', PATIENT)
  await leader.node.takeSnapshot(PATIENT)
  await leader.node.addMember({ id: 'b', address: learner.address, suffrage: 'learner' }, PATIENT)
  await learner.node.read(() => undefined, PATIENT)
  return restored
}

describe('the buffers of a snapshot transfer', { timeout: 120_000 }, () => {
  it('a snapshot sent over TLS through reused buffers arrives intact, and `restore` may keep its chunks', async () => {
    const ignore = (): void => undefined
    const restored = await transfer(ignore, ignore, randomBytes(32).toString('hex'))
    expect(Buffer.concat(restored).equals(STATE)).toBe(true)
  })

  it.each(Object.entries(WRAPPERS))('snapshot chunks stay intact when they are kept by %s', async (_, wrap) => {
    const kept: (readonly [chunk: Uint8Array, copy: Buffer])[] = []
    const restored = await transfer(wrap, (chunk) => void kept.push([chunk, Buffer.from(chunk)]))

    expect(kept.reduce((sum, [, { length }]) => sum + length, 0)).toBeGreaterThanOrEqual(STATE.length)
    expect(kept.filter(([chunk, copy]) => chunk.length !== copy.length || !copy.equals(chunk)).length).toBe(0)
    expect(Buffer.concat(restored).equals(STATE)).toBe(true)
  })
})
