// Fuzz targets for the records that hold the entries of a LevelDB log, in both formats. Each input replaces the middle
// record of a small log, which is then opened, read and truncated.
import { crc32 } from '../../../../dist/codec/crc32.js'
import { ENTRY_HEADER_BYTES, FIELDS_BYTES } from '../../../../dist/codec/entry-codec.js'
import type { LogEntry } from '../../../../dist/core/index.js'
import type { LogStore } from '../../../../dist/interfaces/log-store.js'
import { LevelLogStore } from '../../../../dist/stores/level/index.js'
import { keyOf, TABLE } from '../../../../dist/stores/level/keys.js'
import { isBatchRecord, withFormat } from '../../../tools/dist/base/level-formats.js'
import { keyText, VirtualLevel, VirtualLevelDatabase } from '../../../tools/dist/media/virtual-level.js'
import { isErrorWithCode } from '../harness/refusals.js'
import { expect, type FuzzTarget } from '../harness/target.js'

const KEY = keyText(keyOf(TABLE.entry, 5))

function entry(index: number, type: LogEntry['type'], term = 3): LogEntry {
  return { index, term, type, timestamp: 1_700_000_000_000, data: new Uint8Array(3 * (index - 2)) }
}

const WRITES = [
  [entry(2, 'noop')],
  [entry(3, 'command'), entry(4, 'session'), entry(5, 'command')],
  [entry(6, 'command')],
]

function storeOn(level: VirtualLevel, allowsBatchRecords: boolean): LogStore {
  const database = new VirtualLevelDatabase(level, {
    afterDelay: async (answer) => answer(),
    write: async (changes, isSynced) => level.apply(changes, isSynced),
  })
  return withFormat(new LevelLogStore({ database }), { allowsBatchRecords })
}

async function writtenLog(allowsBatchRecords: boolean): Promise<VirtualLevel> {
  const level = new VirtualLevel()
  const store = storeOn(level, allowsBatchRecords)
  await store.open()
  await store.write({ resetTo: { index: 1, term: 3 } })
  for (const entries of WRITES) await store.write({ entries })
  await store.close()
  return level
}

function recordTarget(name: string, allowsBatchRecords: boolean): FuzzTarget {
  let log: VirtualLevel | undefined
  const copyOfLog = async (): Promise<VirtualLevel> => new VirtualLevel((log ??= await writtenLog(allowsBatchRecords)))
  return {
    name,
    async samples() {
      const record = (await copyOfLog()).get(KEY) as Uint8Array
      expect(isBatchRecord(record) === allowsBatchRecords, 'the log was written in the other format')
      return [record]
    },
    seal: sealRecord,
    async feed(input) {
      const level = await copyOfLog()
      level.apply([{ key: KEY, value: input }], true)
      const store = storeOn(level, allowsBatchRecords)
      await store.open()
      const indexes = async () => (await store.read(2, 6, Number.MAX_SAFE_INTEGER)).map(({ index }) => index).join()
      expect((await indexes()) === '2,3,4,5,6', 'a read returned other entries than it was asked for')
      await store.write({ entries: [entry(5, 'noop', 4)] })
      expect((await indexes()) === '2,3,4,5', 'a truncation left other entries than those before it')
    },
    isRefusal: isErrorWithCode('RAFT_CORRUPTION'),
  }
}

/** Recomputes the CRC where the record's version has it. */
function sealRecord(input: Uint8Array): void {
  if (input.length < ENTRY_HEADER_BYTES) return
  const view = new DataView(input.buffer, input.byteOffset, input.byteLength)
  if (isBatchRecord(input)) view.setUint32(input.length - 4, crc32(input.subarray(0, -4)))
  else view.setUint32(FIELDS_BYTES, crc32(input.subarray(ENTRY_HEADER_BYTES), crc32(input.subarray(0, FIELDS_BYTES))))
}

export const LEVEL_RECORD_TARGETS: readonly FuzzTarget[] = [
  recordTarget('level-entry-records', false),
  recordTarget('level-batch-records', true),
]
