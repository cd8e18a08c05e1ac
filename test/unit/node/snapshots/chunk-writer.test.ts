// ChunkWriter on a sink whose writes end when the test says so.
import type { SnapshotSink } from 'helios-raft'
import { expect, it } from 'vitest'
import { ChunkWriter } from '../../../../src/node/snapshots/chunk-writer.js'
import { settle } from '../../../support/test-cluster.js'

function heldWriter(writtenBytes = 0) {
  const writes: { bytes: number[]; resolve: () => void; reject: (error: Error) => void }[] = []
  const write = (chunk: Uint8Array) =>
    new Promise<void>((resolve, reject) => writes.push({ bytes: [...chunk], resolve, reject }))
  const writer = new ChunkWriter({ writtenBytes, write } as SnapshotSink, { batchBytes: 3, ownsChunks: false })
  const append = async (...bytes: number[]) => {
    for (const byte of bytes) await writer.append(Uint8Array.of(byte))
  }
  return { writer, writes, append }
}

it('ChunkWriter writes a chunk immediately if the sink is idle, after the bytes that the sink has kept', async () => {
  const { writer, writes, append } = heldWriter(10)
  await append(1)
  await settle()
  expect(writes).toMatchObject([{ bytes: [1] }])
  expect(writer.acceptedBytes).toBe(11)
})

it('ChunkWriter joins the chunks that arrive during a write, and accepts no more than batchBytes of them', async () => {
  const { writer, writes, append } = heldWriter()
  const appended = append(1, 2, 3, 4, 5, 6)
  await settle()
  expect([writes.length, writer.acceptedBytes]).toEqual([1, 4])
  writes[0]!.resolve()
  await appended
  writes[1]!.resolve()
  await settle()
  expect(writes.map(({ bytes }) => bytes)).toEqual([[1], [2, 3, 4], [5, 6]])
})

it('ChunkWriter is idle only once every accepted chunk is written', async () => {
  const { writer, writes, append } = heldWriter()
  await append(1, 2)
  let isIdle = false
  void writer.idle().then(() => (isIdle = true))
  writes[0]!.resolve()
  await settle()
  expect(isIdle).toBe(false)
  writes[1]!.resolve()
  await settle()
  expect(isIdle).toBe(true)
})

it('after a failed write, ChunkWriter writes nothing more, and rejects the next chunk and the flush', async () => {
  const { writer, writes, append } = heldWriter()
  await append(1, 2)
  writes[0]!.reject(new Error('no space'))
  await writer.idle()
  await expect(append(3)).rejects.toThrow('no space')
  await expect(writer.flush()).rejects.toThrow('no space')
  expect(writes).toHaveLength(1)
})

it('a closed ChunkWriter finishes the write in flight, and begins no other', async () => {
  const { writer, writes, append } = heldWriter()
  const appended = append(1, 2, 3, 4, 5)
  await settle()
  writer.close()
  writes[0]!.resolve()
  await appended
  await writer.idle()
  expect(writes).toHaveLength(1)
})
