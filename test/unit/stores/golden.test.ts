// Golden files for the on-disk formats: what a release has written must stay readable, and the formats must not change
// by accident (H89). After an intended format change, raise its version, keep the old file next to the new one, and run
// vitest with -u.
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import type { LogEntry } from '../../../src/core/types.js'
import { FileSnapshotStore } from '../../../src/stores/files/index.js'
import { LevelLogStore } from '../../../src/stores/level/index.js'
import { withFormat } from '../../tools/src/base/level-formats.js'
import { VirtualFiles } from '../../tools/src/media/virtual-files.js'
import { openStore, immediateAccess } from '../../support/crashing-log.js'
import { WatchedDatabase } from '../../support/watched-database.js'
import { tempDirectory } from '../../support/temp-directory.js'

const levelFile = (version: number) =>
  fileURLToPath(new URL(`../../golden/level-schema-${version}.txt`, import.meta.url))
const WAL = fileURLToPath(new URL('../../golden/wal-format-1.txt', import.meta.url))
const REACHED = fileURLToPath(new URL('../../golden/wal-reached-1.txt', import.meta.url))
const SNAPSHOT = fileURLToPath(new URL('../../golden/snapshot-file-1.txt', import.meta.url))

const TABLES: Readonly<Record<string, string>> = {
  '01': 'meta',
  '02': 'term run',
  '03': 'configuration',
  '04': 'entry',
}

const entries: readonly LogEntry[] = [
  { index: 6, term: 2, type: 'noop', timestamp: 1_700_000_000_000, data: new Uint8Array() },
  { index: 7, term: 2, type: 'command', timestamp: 1_700_000_000_000.5, data: Uint8Array.of(0x00, 0xff, 0x10) },
  {
    index: 8,
    term: 2 ** 32 + 1,
    type: 'configuration' as LogEntry['type'],
    timestamp: 0,
    data: Uint8Array.of(0x7b, 0x7d),
  },
  { index: 9, term: 2 ** 32 + 1, type: 'session' as LogEntry['type'], timestamp: 1, data: Uint8Array.of(0x01) },
]
const hardState = { currentTerm: 2 ** 32 + 1, votedFor: 'nöde' }
const identity = {
  clusterId: 'c',
  nonce: '',
  storeId: 's-1',
  bootCount: 4,
  leasePromiseMs: 0.5,
  nodeId: 'n',
  bootstrapDigest: 'd',
}

test.each([1, 2])('the LevelDB log records of schema version %i match the golden file', async (version) => {
  const database = Object.assign(new WatchedDatabase(), { allowsBatchRecords: true })
  const store = withFormat(new LevelLogStore({ database }), { allowsBatchRecords: version === 2 })
  await store.open()
  await store.write({ hardState, identity, resetTo: { index: 5, term: 1 }, entries })
  const lines = [...(await database.raw())].map(([key, value]) => `${key} ${value} # ${TABLES[key.slice(0, 2)]}`)
  await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot(levelFile(version))
})

test.each([1, 2])('a LevelDB log written with schema version %i is still readable', async (version) => {
  const database = new WatchedDatabase()
  for (const line of (await readFile(levelFile(version), 'utf8')).trim().split('\n')) {
    const [key = '', value = ''] = line.split(' ')
    await database.putRaw(key, value)
  }
  const store = new LevelLogStore({ database })
  expect(await store.open()).toEqual({
    hardState,
    identity,
    firstIndex: 6,
    lastIndex: 9,
    previousTerm: 1,
    termRuns: [
      { first: 6, term: 2 },
      { first: 8, term: 2 ** 32 + 1 },
    ],
    configurations: [entries[2]],
  })
  expect(await store.read(6, 9, Number.MAX_SAFE_INTEGER)).toEqual(entries)
})

/** Fills the first WAL segment, so that the second one begins by restating the earlier state. */
const filler: LogEntry = {
  index: 10,
  term: 2 ** 32 + 1,
  type: 'command',
  timestamp: 2,
  data: new Uint8Array(3600).fill(7),
}

test('the WAL segments and the high-water mark file match the golden files', async () => {
  const files = new VirtualFiles()
  const store = openStore(files)
  await store.open()
  await store.write({ hardState, identity, resetTo: { index: 5, term: 1 }, entries })
  await store.write({ entries: [filler] })
  await store.compact(6)
  await store.close()
  const textOf = (names: readonly string[]) => names.map((name) => `${name}\n${dump(files.bytesOf(name))}`).join('\n')
  const segments = files.names.filter((name) => name.endsWith('.wal'))
  await expect(textOf(segments)).toMatchFileSnapshot(WAL)
  await expect(textOf(files.names.filter((name) => !segments.includes(name)))).toMatchFileSnapshot(REACHED)
})

/** Without and with the `reached` file, which older releases didn't write. */
test.each([[[WAL]], [[WAL, REACHED]]])('a WAL written with format version 1 is still readable', async (from) => {
  const files = new VirtualFiles()
  const directory = files.attach(immediateAccess(files), () => 0)
  const texts = await Promise.all(from.map((file) => readFile(file, 'utf8')))
  for (const text of texts.flatMap((each) => each.trim().split('\n\n'))) {
    const [name = '', ...lines] = text.split('\n')
    await directory.create(name, 4096)
    await (await directory.open(name)).write(0, undump(lines))
  }
  const store = openStore(files)
  expect(await store.open()).toEqual({
    hardState,
    identity,
    firstIndex: 7,
    lastIndex: 10,
    previousTerm: 2,
    termRuns: [
      { first: 7, term: 2 },
      { first: 8, term: 2 ** 32 + 1 },
    ],
    configurations: [entries[2]],
  })
  expect(await store.read(7, 10, Number.MAX_SAFE_INTEGER)).toEqual([...entries.slice(1), filler])
})

/** Formats bytes as hex, 32 per line, with a repeat count on each line. Trailing zeros are omitted. */
function dump(bytes: Uint8Array): string {
  const used = Buffer.from(bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1))
  const lines = used.toString('hex').match(/.{1,64}/g) ?? []
  const starts = lines.flatMap((line, at) => (line === lines[at - 1] ? [] : [at]))
  return starts.map((at, run) => `${lines[at]} ${(starts[run + 1] ?? lines.length) - at}\n`).join('')
}

function undump(lines: readonly string[]): Uint8Array {
  const hex = lines.map((line) => (line.split(' ')[0] ?? '').repeat(Number(line.split(' ')[1])))
  return Buffer.from(hex.join(''), 'hex')
}

const meta = {
  lastIncludedIndex: 2 ** 32 + 5,
  lastIncludedTerm: 7,
  lastIncludedTimestamp: 1_700_000_000_000.5,
  configurationIndex: 3,
  configuration: {
    members: [{ id: 'a', address: '10.0.0.1:7000', suffrage: 'voter' as const, metadata: { zone: 'nörd' } }],
    votersOutgoing: [],
  },
}
const NAME = 'snapshot-0000004294967301-0000000000000001.snapshot'

test('FileSnapshotStore writes a snapshot file that matches the golden file byte for byte', async () => {
  const directory = tempDirectory('helios-golden-')
  const sink = await new FileSnapshotStore({ directory }).create(meta)
  await sink.write(Uint8Array.of(1, 2, 3))
  await sink.commit()
  expect(await readdir(directory)).toEqual([NAME])
  const hex = (await readFile(join(directory, NAME))).toString('hex')
  await expect(`${hex.match(/.{1,64}/g)?.join('\n')}\n`).toMatchFileSnapshot(SNAPSHOT)
})

test('a snapshot file written with format version 1 is still readable', async () => {
  const directory = tempDirectory('helios-golden-')
  const hex = (await readFile(SNAPSHOT, 'utf8')).replaceAll('\n', '')
  await writeFile(join(directory, NAME), Buffer.from(hex, 'hex'))
  const latest = await new FileSnapshotStore({ directory }).latest()
  expect(latest?.meta).toEqual(meta)
  const chunks: Uint8Array[] = []
  for await (const chunk of latest?.read() ?? []) chunks.push(chunk)
  expect(chunks).toEqual([Uint8Array.of(1, 2, 3)])
})
