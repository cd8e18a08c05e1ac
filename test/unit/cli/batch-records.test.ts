// The offline commands on both formats of a LevelDB log.
// @module-tag slow
import { expect, it } from 'vitest'
import { encodeConfiguration } from '../../../src/core/configuration-codec.js'
import type { LogEntry } from '../../../src/core/types.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { countBatchRecordsIn, withFormat } from '../../tools/src/base/level-formats.js'
import { flipBit, hashesOf, helios } from './helios.js'

const configuration = {
  members: ['a', 'b'].map((id) => ({ id, address: `${id}:1`, suffrage: 'voter' as const })),
  votersOutgoing: [],
}
const identity = { clusterId: 'c', nonce: 'n', storeId: 's', bootCount: 2, leasePromiseMs: 0, nodeId: 'a' }

/** Returns 2 KiB that LevelDB can't compress, so that each batch record fills a block and its text can be found. */
function payloadOf(index: number): Uint8Array {
  let state = index
  const noise = Array.from({ length: 1_024 }, () => (state = (state * 48_271) % 0x7fff_ffff) & 0xff)
  return Buffer.concat([Buffer.from(noise), Buffer.from(`entry ${index}.`), Buffer.from(noise.reverse())])
}

function entryOf(index: number): LogEntry {
  const content =
    index === 1
      ? ({ type: 'configuration', data: encodeConfiguration(configuration) } as const)
      : ({ type: 'command', data: payloadOf(index) } as const)
  return { index, term: 3, timestamp: index, ...content }
}

/** Leaves a stopped node whose table holds the writes 1..5, 6..10, 11..15 and 16..20. */
async function stoppedNode({ allowsBatchRecords = true, snapshotIndex = 0 } = {}): Promise<string> {
  const directory = tempDirectory()
  const { logStore, snapshotStore } = levelStorage({ directory })
  await withFormat(logStore, { allowsBatchRecords }).open()
  await logStore.write({ hardState: { currentTerm: 3, votedFor: null }, identity })
  for (const first of [1, 6, 11, 16]) {
    await logStore.write({ entries: Array.from({ length: 5 }, (_, at) => entryOf(first + at)) })
  }
  if (snapshotIndex > 0) {
    const meta = { lastIncludedIndex: snapshotIndex, lastIncludedTerm: 3, lastIncludedTimestamp: snapshotIndex }
    const sink = await snapshotStore.create({ ...meta, configuration, configurationIndex: 1 })
    await sink.write(Buffer.from('the state'))
    await sink.commit()
  }
  await snapshotStore.close()
  await logStore.close()
  // Reopening moves the journal's writes into a table.
  await logStore.open()
  await logStore.close()
  expect(await countBatchRecordsIn(directory)).toBe(allowsBatchRecords ? 4 : 0)
  return directory
}

it('dump prints the same entries from both formats of a LevelDB log', async () => {
  const dump = async (allowsBatchRecords: boolean) =>
    await helios('dump', await stoppedNode({ allowsBatchRecords }), '--from=3', '--to=12', '--json', '--values')
  const batched = await dump(true)
  expect(batched.stdout.trim().split('\n')).toHaveLength(10)
  expect(batched).toEqual(await dump(false))
})

it.each([true, false])(
  'inspect and verify read a LevelDB log without changing it, and recover appends to it (batch records: %s)',
  async (allowsBatchRecords) => {
    const directory = await stoppedNode({ allowsBatchRecords })
    const before = hashesOf(directory)
    expect((await helios('inspect', directory)).stdout).toMatch(/members: a=a:1, b=b:1\n[^]*entries 1\.\.20/)
    expect(await helios('verify', directory)).toMatchObject({ code: 0, stdout: expect.stringContaining('1..20') })
    expect(hashesOf(directory)).toEqual(before)
    expect(await helios('recover', directory, '--yes')).toMatchObject({ code: 0 })
    expect((await helios('inspect', directory)).stdout).toMatch(/members: a=a:1\n[^]*entries 1\.\.21/)
  },
)

it.each([
  [14, /Leave this node off/],
  [15, /nothing is lost.*start the node/],
])(
  'verify treats a damaged block with the batch record 11..15 as covered only by a snapshot of all of it: %i',
  async (snapshotIndex, advice) => {
    const directory = await stoppedNode({ snapshotIndex })
    expect(flipBit(directory, 'entry 12.')).toMatch(/\.ldb$/)
    expect(await helios('verify', directory)).toMatchObject({ code: 3, stdout: expect.stringMatching(advice) })
  },
)
