// A `restore` that leaves bytes unread fails its node, and the snapshot stays for a corrected program.
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { DecompressionStream, ReadableStream } from 'node:stream/web'
import { createGunzip, gzipSync } from 'node:zlib'
import { combine, MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { expect, it, onTestFinished } from 'vitest'
import type { AnyStateMachine } from '../../../../src/interfaces/state-machine-types.js'
import { Counter } from '../../../support/counter.js'
import { createRestarts } from '../replicated/restarts.js'

type Chunks = AsyncIterable<Uint8Array>
type Read = (chunks: Chunks) => Promise<unknown>

/** Larger than one block of a combined snapshot, and stored without compression. */
const CONTENT = gzipSync(new Uint8Array(100_000), { level: 0 })

function reading(read: Read, content: Uint8Array = CONTENT): AnyStateMachine {
  return {
    apply: () => null,
    async *snapshot() {
      yield content.subarray(0, -1)
      yield content.subarray(-1)
    },
    restore: async (chunks: Chunks) => void (await read(chunks)),
  }
}

/** Stops once it has `sizeBytes`, without seeing the end. */
function upTo(sizeBytes: number): Read {
  return async (chunks) => {
    let readBytes = 0
    for await (const chunk of chunks) if ((readBytes += chunk.length) >= sizeBytes) return
  }
}

const LAYOUTS: [string, (machine: AnyStateMachine) => AnyStateMachine][] = [
  ['the state machine', (machine) => machine],
  ["the part 'first'", (first) => combine({ first, other: new Counter() })],
  ["the part 'last'", (last) => combine({ other: new Counter(), last })],
  ["the part 'nested'", (nested) => combine({ outer: combine({ nested }) })],
]

async function withSnapshotOf(machine: AnyStateMachine) {
  const restarts = createRestarts()
  const node = await restarts.start(machine)
  await node.takeSnapshot()
  await node.stop()
  return restarts
}

it.each(LAYOUTS)('a restore of %s that leaves bytes unread fails the start', async (name, wrap) => {
  const { start } = await withSnapshotOf(wrap(reading(buffer)))
  const withoutAwait: Read = async (chunks) => void buffer(chunks)
  for (const read of [upTo(1), async () => {}, withoutAwait]) {
    await expect(start(wrap(reading(read)))).rejects.toMatchObject({
      code: 'RAFT_STATE_MACHINE',
      message: expect.stringMatching(`\`restore\` of ${name} read only \\d+ of its ${CONTENT.length} bytes`) as unknown,
    })
  }
  let restored: unknown
  await start(wrap(reading(async (chunks) => (restored = await buffer(chunks)))))
  expect(CONTENT.equals(restored as Buffer)).toBe(true)
})

it.each(LAYOUTS)(
  'a restore of %s may stop at the last byte, or read through a stream',
  { tags: 'slow' },
  async (_, wrap) => {
    const { start, warnings } = await withSnapshotOf(wrap(reading(buffer)))
    const piped: Read = (chunks) => pipeline(chunks, createGunzip(), buffer)
    const web: Read = (chunks) =>
      buffer(
        ReadableStream.from<NodeJS.BufferSource>(chunks as AsyncIterable<Uint8Array<ArrayBuffer>>).pipeThrough(
          new DecompressionStream('gzip'),
        ),
      )
    for (const read of [upTo(CONTENT.length), piped, web]) await (await start(wrap(reading(read)))).stop()
    expect(warnings).toEqual([])
  },
)

it.each(LAYOUTS)('a restore of %s need not read an empty snapshot, even beside sessions', async (_, wrap) => {
  const { start } = createRestarts()
  const create = () => wrap(reading(async () => {}, new Uint8Array()))
  const node = await start(create())
  await node.openSession()
  const { lastIncludedIndex } = await node.takeSnapshot()
  await node.stop()
  expect((await start(create())).status().snapshotIndex).toBe(lastIncludedIndex)
})

it("a member that leaves the leader's snapshot unread stops, and keeps that snapshot", async () => {
  const network = new MemoryNetwork()
  async function start(id: string, read: Read, options: object): Promise<RaftNode<unknown>> {
    const transport = network.transport(id)
    const node = new RaftNode<unknown>({ id, stateMachine: reading(read), transport, ...memoryStorage(), ...options })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    await node.start()
    return node
  }
  const leader = await start('a', buffer, { bootstrap: [{ id: 'a', address: 'a' }], snapshot: { trailingEntries: 0 } })
  await leader.propose(1)
  await leader.takeSnapshot()

  const options = { ...memoryStorage(), join: ['a'], addresses: { b: 'b' }, joinAs: { suffrage: 'learner' } }
  const member = await start('b', upTo(1), options)
  const failure = await new Promise((resolve) => member.once('fatal', resolve))
  expect(failure).toMatchObject({
    code: 'RAFT_STATE_MACHINE',
    message: expect.stringContaining('read only') as unknown,
  })
  await member.stop()
  await leader.stop()

  let restored: unknown
  await start('b', async (chunks) => (restored = await buffer(chunks)), options)
  expect(CONTENT.equals(restored as Buffer)).toBe(true)
})
