// Tests the stored bytes of receipts (records of disk commits) and checkpoints (snapshots that omit the states on disk)
// against src/stores/formats.md. These formats must not change.
import { buffer } from 'node:stream/consumers'
import { crc32 } from 'node:zlib'
import { expect, it } from 'vitest'
import { decodeReceipt, encodeReceipt } from '../../../../src/node/states-on-disk/receipt.js'
import { DiskCluster, DiskCounter, Medium } from './disk-cluster.js'

const RECEIPT = { after: 3, index: 5, term: 2, storeId: 'id', name: 'x' }
const RESULT = { index: 4, type: 'value', data: Uint8Array.of(100) } as const
const FIELDS =
  '0000000000000003 0000000000000005 0000000000000002 00000002 6964 00000001 78 00000001 0000000000000004 01 00000001 64'

function sealed(format: string): Uint8Array {
  const body = Buffer.from((format + FIELDS).replaceAll(' ', ''), 'hex')
  return Uint8Array.from([...body, ...Buffer.from(crc32(body).toString(16).padStart(8, '0'), 'hex')])
}

it('the record of a disk commit (receipt) is encoded in the documented byte format', () => {
  const receipt = { ...RECEIPT, results: [RESULT] }
  expect([encodeReceipt(receipt), decodeReceipt(sealed('01'))]).toEqual([sealed('01'), receipt])
})

it('the record of a disk commit (receipt) in a newer format is refused with RAFT_VERSION, not as corruption', () => {
  expect(() => decodeReceipt(sealed('02'))).toThrow(expect.objectContaining({ code: 'RAFT_VERSION' }))
})

it('a checkpoint is stored in the documented byte format', async () => {
  const cluster = new DiskCluster()
  const { node } = await cluster.start('a', { stateMachine: new DiskCounter(new Medium()) })
  await cluster.settled(node.propose(1))
  await cluster.settled(node.takeSnapshot())
  const stored = await cluster.disk().storage.snapshotStore.latest()
  expect((await buffer(stored!.read())).toString('latin1')).toBe('HRSTSESS\x02\0\0\0\x04main')
})
