// `atlasctl log verify` and `log dump` on both stores: their output, and how they locate corruption.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LogEntry } from 'helios-raft'
import { encodeConfiguration } from 'helios-raft/core'
import { beforeEach, describe, expect, it } from 'vitest'
import type { DumpCommand } from '../../src/config/log-options.js'
import { storageFor } from '../../src/node/storage.js'
import type { KvCommand } from '../../src/state-machine/command.js'
import { kvCommandCodec } from '../../src/state-machine/command-codec.js'
import { entryLine } from '../../src/tools/entry-line.js'
import { dumpLog } from '../../src/tools/log-dump.js'
import { Progress } from '../../src/tools/log-reader.js'
import { verifyLog } from '../../src/tools/log-verify.js'
import { encodeSessionEntry } from '../../../../src/node/replicated/session-entry.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

const configuration = {
  members: [
    { id: 'node-1', address: 'h:1', suffrage: 'voter' },
    { id: 'node-2', address: 'h:2', suffrage: 'learner' },
  ],
  votersOutgoing: [],
} as const
const identity = { clusterId: 'c', nonce: 'n', storeId: 's', bootCount: 2, leasePromiseMs: 0, nodeId: 'node-1' }
const AT = Date.UTC(2026, 0, 15, 10)

let data = ''
beforeEach(() => {
  data = tempDirectory('atlas-log-')
})

const set = (key: string, value: string): KvCommand => ({
  type: 'set',
  key,
  value: Buffer.from(value),
  condition: 'always',
  expiry: null,
  returnPrevious: false,
})
const entry = (index: number, type: LogEntry['type'], bytes: Uint8Array): LogEntry => ({
  index,
  term: 3,
  type,
  timestamp: AT + index,
  data: bytes,
})
const command = (index: number, what: KvCommand) => entry(index, 'command', kvCommandCodec.encode(what))

/** A log as a server leaves it: in the folder `raft`, with a configuration first and then `count` writes. */
async function write(store: 'wal' | 'level', count = 5): Promise<void> {
  const { logStore } = await storageFor(join(data, 'raft'), store, '--data-dir')
  await logStore.open()
  const first = entry(1, 'configuration', encodeConfiguration(configuration))
  await logStore.write({ hardState: { currentTerm: 4, votedFor: 'node-2' }, identity, entries: [first] })
  for (let index = 2; index <= count + 1; index++) {
    await logStore.write({ entries: [command(index, set(`k${index}`, `secret ${index}`))] })
  }
  await logStore.close()
}

async function dump(
  options: Partial<DumpCommand> = {},
  isRead = true,
): Promise<{ lines: string[]; warnings: string[] }> {
  const lines: string[] = []
  const warnings: string[] = []
  const wanted = { command: 'log dump', directory: data, from: null, to: null, values: false, ...options } as const
  await dumpLog(wanted, {
    write: async (text) => {
      lines.push(...text.trimEnd().split('\n'))
      return isRead
    },
    warn: (line) => warnings.push(line),
  })
  return { lines, warnings }
}

describe.each(['wal', 'level'] as const)('a log in the %s store', (store) => {
  it("'atlasctl log verify' accepts either the data directory or the Raft log directory, and gives the same result when run again", async () => {
    await write(store)
    for (const directory of [data, join(data, 'raft'), data]) {
      const { text, isHealthy } = await verifyLog(directory)
      expect(isHealthy).toBe(true)
      expect(text.split('\n')).toEqual([
        `${join(data, 'raft')}: store ${store}`,
        expect.stringMatching(/^entries: 1\.\.6 of terms 3\.\.3, \d+ bytes of payload$/),
        'configurations: 1, the last one at 1: node-1, node-2 (learner)',
        'hard state: term 4, a vote for node-2 in it',
        'identity: node-1 of cluster c, store s, boot 2',
        'snapshot: none',
        'The log is intact.',
      ])
    }
  })

  it("'atlasctl log verify' and 'atlasctl log dump' refuse to read a Raft log that a running process has open", async () => {
    await write(store)
    const { logStore } = await storageFor(join(data, 'raft'), null, '--data-dir')
    await logStore.open()
    const owner = `in use by process ${process.pid}`
    await expect(verifyLog(data)).rejects.toThrow(owner)
    await expect(dump()).rejects.toThrow(owner)
    await logStore.close()
  })

  it("'atlasctl log verify' reports a Raft log as damaged if the log was compacted but there is no snapshot", async () => {
    await write(store)
    const { logStore } = await storageFor(join(data, 'raft'), null, '--data-dir')
    await logStore.open()
    await logStore.compact(3)
    await logStore.close()
    const { text, isHealthy } = await verifyLog(data)
    expect(isHealthy).toBe(false)
    expect(text).toMatch(/entries: 4\.\.6 .*\nDAMAGED: the log begins at entry 4, and there is no snapshot/s)
    const { lines, warnings } = await dump({ from: 1 })
    expect(lines).toHaveLength(3)
    expect(warnings).toEqual(['the log begins at entry 4; a snapshot holds what came before'])
    await expect(dump({ to: 3 })).rejects.toThrow('holds the entries 4..6, and none in the requested range')
  })

  it('log dump prints one line per entry, with values only on request', async () => {
    await write(store)
    const { lines } = await dump({ from: 1, to: 2 })
    expect(lines).toEqual([
      expect.stringMatching(/^1 3 configuration 2026-01-15T10:00:00\.001Z \d+ node-1=h:1, node-2=h:2 \(learner\)$/),
      expect.stringMatching(/^2 3 command 2026-01-15T10:00:00\.002Z \d+ set "k2" \(8 bytes\)$/),
    ])
    expect((await dump({ from: 6, to: 9, values: true })).lines).toEqual([
      expect.stringMatching(/ set "k6" "secret 6"$/),
    ])
    expect((await dump()).lines).toHaveLength(6)
  })
})

it('log verify reports the file and byte offset of a corrupt entry', async () => {
  await write('wal', 40)
  const folder = join(data, 'raft', 'wal')
  const [name = ''] = readdirSync(folder).filter((each) => each.endsWith('.wal'))
  const bytes = readFileSync(join(folder, name))
  const at = bytes.indexOf('secret 20')
  bytes[at] = 0
  writeFileSync(join(folder, name), bytes)
  const failure = await verifyLog(data).then(({ text, isHealthy }) => (isHealthy ? 'healthy' : text), String)
  expect(failure).toMatch(/damaged: .*byte \d+.*Leave this node off/)
  expect(failure).toContain(name)
})

it("'atlasctl log verify' finds corruption in an older log segment file that a server would not read at startup", async () => {
  await write('wal', 1)
  const { logStore } = await storageFor(join(data, 'raft'), null, '--data-dir')
  await logStore.open()
  // More than fits into one segment file.
  for (let index = 3; index <= 27; index++) {
    await logStore.write({ entries: [command(index, set(`large ${index}`, 'x'.repeat(700_000)))] })
  }
  await logStore.close()
  const path = join(data, 'raft', 'wal', '0000000001.wal')
  const bytes = readFileSync(path)
  const at = bytes.indexOf('large 12') + 1000
  bytes[at] = 0
  writeFileSync(path, bytes)
  const { text, isHealthy } = await verifyLog(data)
  expect(isHealthy).toBe(false)
  // Nothing in that segment is trusted, because the damaged part may have replaced earlier entries.
  expect(text).toMatch(/^entries: 1\.\.27 .*, of which 0 could be read$/m)
  expect(text).toMatch(
    /^DAMAGED: the log can't be read at its first entry: .*0000000001\.wal.*byte \d+.*Leave this node off/m,
  )
})

describe('damage in an older segment, with a snapshot', () => {
  const segment = () => join(data, 'raft', 'wal', '0000000001.wal')
  const flip = (text: string): void => {
    const bytes = readFileSync(segment())
    bytes[bytes.indexOf(text) + 1000] = 0
    writeFileSync(segment(), bytes)
  }

  async function writeWithSnapshot(lastIncludedIndex: number): Promise<void> {
    await write('wal', 1)
    const { logStore, snapshotStore } = await storageFor(join(data, 'raft'), null, '--data-dir')
    await logStore.open()
    for (let index = 3; index <= 27; index++) {
      await logStore.write({ entries: [command(index, set(`large ${index}`, 'x'.repeat(700_000)))] })
    }
    const meta = { lastIncludedIndex, lastIncludedTerm: 3, lastIncludedTimestamp: AT }
    const sink = await snapshotStore.create({ ...meta, configuration, configurationIndex: 1 })
    await sink.write(Uint8Array.of(1))
    await sink.commit()
    await snapshotStore.close()
    await logStore.close()
  }

  it.each([
    ['a damaged entry', 15, () => flip('large 12')],
    ['a missing segment', 27, () => rmSync(segment())],
  ])(
    'the `log verify` command advises starting the node if the snapshot covers the damaged entries (%s)',
    async (_, snapshotIndex, damage) => {
      await writeWithSnapshot(snapshotIndex)
      damage()
      const { text, isHealthy } = await verifyLog(data)
      expect(isHealthy).toBe(false)
      expect(text).toMatch(/^DAMAGED: .*0000000001\.wal.*nothing is lost.*start the node/m)
      expect(text).not.toContain('Leave this node off')
    },
  )

  it('the `log verify` command advises replacing the node if a damaged entry comes after the snapshot', async () => {
    await writeWithSnapshot(10)
    flip('large 12')
    const { text } = await verifyLog(data)
    expect(text).toMatch(/^DAMAGED: the log can't be read after entry 10: .*Leave this node off/m)
    expect(text).not.toContain('snapshot covers')
  })
})

it('log verify and log dump do not create a log where there is none', async () => {
  await expect(verifyLog(join(data, 'none'))).rejects.toThrow(/there is no such file or directory/)
  mkdirSync(join(data, 'raft'))
  await expect(verifyLog(data)).rejects.toThrow(/no node has a log there/)
  await expect(dump()).rejects.toThrow(/no node has a log there/)
  expect(readdirSync(data, { recursive: true })).toEqual(['raft'])
})

it("'atlasctl log dump' stops early when nothing is reading its output any more", async () => {
  await write('wal', 1)
  const { logStore } = await storageFor(join(data, 'raft'), null, '--data-dir')
  await logStore.open()
  for (let index = 3; index <= 6; index++) {
    await logStore.write({ entries: [command(index, set('large', 'x'.repeat(700_000)))] })
  }
  await logStore.close()
  const all = await dump()
  expect(all.lines).toHaveLength(6)
  expect((await dump({}, false)).lines.length).toBeLessThan(6)
})

describe('entryLine', () => {
  const shown = (what: KvCommand, values = false) => entryLine(command(9, what), values).replace(/^(\S+ ){5}/, '')

  it("'atlasctl log dump' prints a readable description of each type of key-value command", () => {
    const expiring = { ...set('a', 'b'), condition: { index: 7 }, expiry: { inMs: 500 } } as KvCommand
    expect(shown(expiring)).toBe('set "a" (1 bytes) if at index 7 expiring in 500 ms')
    expect(shown({ type: 'increment', key: 'n', by: -2n })).toBe('increment "n" by -2')
    expect(shown({ type: 'expire', key: 'n', time: { atMs: AT }, condition: 'absent' })).toBe(
      'expire "n" at 2026-01-15T10:00:00.000Z if absent',
    )
    expect(shown({ type: 'flush' })).toBe('flush')
    const digest = new Uint8Array(32)
    expect(shown({ type: 'once', digest, command: { type: 'delete', keys: ['a'] } })).toBe('once: delete "a"')
    const keys = Array.from({ length: 10 }, (_, i) => String(i))
    expect(shown({ type: 'delete', keys })).toBe('delete "0" "1" "2" "3" "4" "5" "6" "7" and 2 more')
    const pairs = [['a', Buffer.from('1')] as const]
    expect(shown({ type: 'setMany', pairs })).toBe('set "a"')
    expect(shown({ type: 'setMany', pairs }, true)).toBe('set "a" "1"')
  })

  it("'atlasctl log dump' escapes special characters in keys so that each log entry stays on one line", () => {
    expect(shown(set('a\nb', ''))).toBe('set "a\\nb" (0 bytes)')
    expect(shown(set('\xff\x00', ''))).toBe('set 0xff00 (0 bytes)')
    expect(shown(set(Buffer.from('é').toString('latin1'), ''))).toBe('set "é" (0 bytes)')
  })

  it("'atlasctl log dump' decodes client session entries, and prints a note instead of failing on another application's command", () => {
    const facts = { id: 'me', openedAt: 4 }
    const inner = kvCommandCodec.encode(set('a', 'b'))
    const step = encodeSessionEntry({ type: 'command', ...facts, sequence: 5, acknowledged: 4, command: inner })
    expect(entryLine(entry(9, 'session', step), false)).toMatch(/ session "me" 5: set "a" \(1 bytes\)$/)
    expect(entryLine(entry(9, 'session', encodeSessionEntry({ type: 'close', ...facts })), false)).toMatch(
      /"me" close$/,
    )
    expect(entryLine(entry(9, 'command', Buffer.from('other')), false)).toMatch(/ 5 \(not a command of Atlas KV\)$/)
    expect(entryLine(entry(9, 'noop', new Uint8Array()), false)).toBe('9 3 noop 2026-01-15T10:00:00.009Z 0')
  })
})

it("the progress reporter of atlasctl's log commands prints the number of entries processed only after two seconds have passed", () => {
  let now = 0
  const said: string[] = []
  const progress = new Progress(
    10,
    () => now,
    (line) => said.push(line),
  )
  for (let count = 1; count <= 5; count++) {
    now += 900
    progress.reached(count)
  }
  expect(said).toEqual(['3 of 10 entries\n'])
})
