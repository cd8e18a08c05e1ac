// `atlasctl log verify` and `log dump` on both stores: their output. The library tests how damage is found.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { LogEntry } from 'helios-raft'
import { encodeConfiguration } from 'helios-raft/core'
import { beforeEach, describe, expect, it } from 'vitest'
import type { DumpCommand, VerifyCommand } from '../../src/config/log-options.js'
import { storageFor } from '../../src/node/storage.js'
import type { KvCommand } from '../../src/state-machine/command.js'
import { kvCommandCodec } from '../../src/state-machine/command-codec.js'
import { entryLine } from '../../src/tools/entry-line.js'
import { runLogCommand } from '../../src/tools/log-commands.js'
import { encodeSessionEntry } from '../../../../src/node/replicated/session-entry.js'
import { has } from '../../../../test/support/facilities.js'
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

async function run(wanted: VerifyCommand | DumpCommand, isRead = true) {
  const lines: string[] = []
  const warnings: string[] = []
  const isGood = await runLogCommand(wanted, {
    write: async (text) => {
      lines.push(...text.split('\n').slice(0, -1))
      return isRead
    },
    warn: (line) => warnings.push(line),
  })
  return { lines, warnings, isGood }
}

const dump = (options: Partial<DumpCommand> = {}, isRead = true) =>
  run({ command: 'log dump', directory: data, from: null, to: null, values: false, ...options }, isRead)

describe.each(['wal', 'level'] as const)('a log in the %s store', (store) => {
  it("'atlasctl log verify' accepts either the data directory or the Raft log directory, and gives the same result when run again", async () => {
    await write(store)
    for (const directory of [data, join(data, 'raft'), data]) {
      const { lines, isGood } = await run({ command: 'log verify', directory })
      expect(isGood).toBe(true)
      expect(lines).toEqual([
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

  // Atlas KV promise: log dump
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
    const refusal = expect.stringMatching(/^the log in .* holds the entries 1\.\.6, and none in the requested range$/)
    expect(await dump({ from: 7 })).toEqual({ lines: [], warnings: [refusal], isGood: false })
  })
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
  const cutOff = await dump({}, false)
  expect(cutOff).toMatchObject({ isGood: true, warnings: [] })
  expect(cutOff.lines.length).toBeLessThan(6)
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

it.runIf(has('unixShell'))('atlasctl log dump fails if only a part of its output fits into the file', async () => {
  await write('wal', 60)
  const program = fileURLToPath(new URL('../../dist/atlasctl.js', import.meta.url))
  const script = `trap '' XFSZ; ulimit -f 1; exec "$0" "$1" log dump "$2" > "$2/out"`
  const { status, stderr } = spawnSync('bash', ['-c', script, process.execPath, program, data], { encoding: 'utf8' })
  expect([status, stderr]).toEqual([1, expect.stringContaining('cannot write the output: EFBIG')])
})
