// Conformance cases for LogStore, one per rule of its contract. Each failure message states what was expected of the
// store. Sources: interfaces/log-store.ts, hazards H48, H78 to H90, H96, H102.
import type { HardState, LogEntry } from '../../core/types.js'
import type { StoreIdentity } from '../../interfaces/log-store.js'
import { type ConformanceCase, expectEqual, expectRejection, expectThat } from './conformance.js'
import { ALL, command, commands, configurationEntry, type LogFixture } from './log-fixture.js'
import { LOG_POSITION_CASES } from './log-position-cases.js'

const IDENTITY: Required<StoreIdentity> = {
  clusterId: 'clüster',
  nonce: 'nonce',
  storeId: 'store-1',
  bootCount: 3,
  leasePromiseMs: 512.5,
  nodeId: 'node-1',
  bootstrapDigest: 'digest',
}

const EMPTY = {
  hardState: { currentTerm: 0, votedFor: null },
  firstIndex: 1,
  lastIndex: 0,
  previousTerm: 0,
  termRuns: [],
  configurations: [],
  identity: null,
}

type Case = ConformanceCase<LogFixture>

const opening: readonly Case[] = [
  {
    name: 'a new store is empty and begins at index 1',
    body: async (fixture) => {
      expectEqual(await fixture.open(), EMPTY, 'open() of a new store')
      await fixture.expectLog([], 'a new log')
      expectEqual(await fixture.restart(), EMPTY, 'open() after nothing was written')
    },
  },
  {
    name: 'a second open is refused with RAFT_LOCKED, and the first one keeps working', // H85
    body: async (fixture) => {
      await fixture.open()
      await expectRejection(fixture.store.open(), 'open() of an open store', 'RAFT_LOCKED')
      await fixture.store.write({ entries: [command(1, 1)] })
      await fixture.expectLog([command(1, 1)], 'the log after a refused open')
    },
  },
  {
    name: 'close is idempotent',
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.close()
      await fixture.store.close()
    },
  },
  {
    name: 'an empty batch changes nothing',
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ hardState: { currentTerm: 1, votedFor: 'a' }, entries: commands(1, 3, 1) })
      await fixture.store.write({})
      await fixture.store.write({ entries: [] })
      await fixture.expectLog(commands(1, 3, 1), 'the log after empty batches')
      const restored = await fixture.restart()
      expectEqual(restored.hardState, { currentTerm: 1, votedFor: 'a' }, 'the hard state after empty batches')
    },
  },
]

const durability: readonly Case[] = [
  {
    name: 'hard state survives a crash as soon as write resolves', // H1
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ hardState: { currentTerm: 7, votedFor: 'node-1' } })
      expectEqual((await fixture.crash()).hardState, { currentTerm: 7, votedFor: 'node-1' }, 'the vote after a crash')
      await fixture.store.write({ hardState: { currentTerm: 2 ** 52, votedFor: null } })
      expectEqual((await fixture.crash()).hardState, { currentTerm: 2 ** 52, votedFor: null }, 'the term after a crash')
    },
  },
  {
    name: 'identity survives a crash, with or without its optional fields, and later writes preserve it',
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ identity: IDENTITY })
      await fixture.store.write({ entries: [command(1, 1)], hardState: { currentTerm: 1, votedFor: null } })
      expectEqual((await fixture.crash()).identity, IDENTITY, 'the identity after a crash')
      const founded: StoreIdentity = { clusterId: '', nonce: '', storeId: 's', bootCount: 0, leasePromiseMs: 0 }
      await fixture.store.write({ identity: founded })
      expectEqual((await fixture.crash()).identity, founded, 'an identity of empty strings after a crash')
    },
  },
  {
    name: 'every part of an acknowledged batch survives a crash together', // H80
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ entries: commands(1, 5, 1) })
      const hardState: Required<HardState> = { currentTerm: 3, votedFor: 'b' }
      const entries = [...commands(4, 5, 2), ...commands(6, 8, 3)]
      await fixture.store.write({ hardState, identity: IDENTITY, entries })
      const restored = await fixture.crash()
      const termRuns = [
        { first: 1, term: 1 },
        { first: 4, term: 2 },
        { first: 6, term: 3 },
      ]
      expectEqual(restored, { ...EMPTY, hardState, identity: IDENTITY, lastIndex: 8, termRuns }, 'open() after a crash')
      await fixture.expectLog([...commands(1, 3, 1), ...entries], 'the log after a crash')
    },
  },
  {
    name: 'entries keep index, term, type, timestamp and every byte',
    body: async (fixture) => {
      await fixture.open()
      const all = Uint8Array.from({ length: 256 }, (_, byte) => byte)
      const entryOfType: Record<LogEntry['type'], Required<LogEntry>> = {
        noop: { index: 1, term: 1, type: 'noop', timestamp: 0, data: new Uint8Array() },
        command: { index: 2, term: 1, type: 'command', timestamp: 1_700_000_000_123.25, data: all },
        configuration: configurationEntry(3, 1),
        session: { index: 4, term: 4, type: 'session', timestamp: Number.MAX_SAFE_INTEGER, data: new Uint8Array(1) },
      }
      const entries = Object.values(entryOfType)
      await fixture.store.write({ entries })
      await fixture.expectLog(entries, 'the entries that were written')
      await fixture.crash()
      await fixture.expectLog(entries, 'the entries after a crash')
    },
  },
  {
    name: 'payloads are copied both ways: the caller may reuse its memory', // H96
    body: async (fixture) => {
      await fixture.open()
      const slab = new Uint8Array(64).fill(7)
      await fixture.store.write({ entries: [{ ...command(1, 1), data: slab.subarray(8, 24) }] })
      slab.fill(255)
      const [read] = await fixture.store.read(1, 1, ALL)
      expectEqual(read?.data, new Uint8Array(16).fill(7), 'a payload whose memory was reused after the write')
      read?.data.fill(1)
      const [again] = await fixture.store.read(1, 1, ALL)
      expectEqual(again?.data, new Uint8Array(16).fill(7), 'a payload that a reader has overwritten')
    },
  },
  {
    name: 'a large entry is stored whole',
    body: async (fixture) => {
      await fixture.open()
      const entries = [command(1, 1, 3_000_001), command(2, 1, 1)]
      await fixture.store.write({ entries })
      await fixture.crash()
      const found = await fixture.store.read(1, 2, ALL)
      expectEqual(
        found.map((entry) => entry.data.byteLength),
        [3_000_001, 1],
        'the sizes of the payloads',
      )
      const same = found[0]?.data.every((byte, at) => byte === entries[0]?.data[at]) ?? false
      expectThat(same, 'a payload of 3 MB was read back with different bytes')
    },
  },
]

const reading: readonly Case[] = [
  {
    name: 'read returns first..last, and [] where first is compacted or beyond the end',
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ entries: commands(1, 20, 1) })
      await fixture.store.compact(5)
      const { store } = fixture
      expectEqual(await store.read(7, 9, ALL), commands(7, 9, 1), 'read(7, 9)')
      expectEqual(await store.read(6, 6, ALL), commands(6, 6, 1), 'read of the first entry')
      expectEqual(await store.read(20, 20, ALL), commands(20, 20, 1), 'read of the last entry')
      expectEqual(await store.read(18, 99, ALL), commands(18, 20, 1), 'read beyond the end')
      expectEqual(await store.read(5, 9, ALL), [], 'read from the compacted index')
      expectEqual(await store.read(1, 9, ALL), [], 'read from far before the beginning')
      expectEqual(await store.read(21, 30, ALL), [], 'read past the end')
    },
  },
  {
    name: 'read stops early past maxBytes of payload, after at least one entry, and for no other reason', // H34
    body: async (fixture) => {
      await fixture.open()
      const entries = commands(1, 400, 1, 100)
      await fixture.store.write({ entries })
      for (const maxBytes of [0, 1, 99, 100, 101, 199, 200, 201, 1050, 25_600, 39_999, 40_000, ALL]) {
        const found = await fixture.store.read(1, 400, maxBytes)
        expectEqual(found, entries.slice(0, found.length), `read(1, 400, ${maxBytes})`)
        expectThat(found.length >= 1, `read(1, 400, ${maxBytes}) returned no entry`)
        const before = (found.length - 1) * 100
        expectThat(
          found.length === 1 || before <= maxBytes,
          `read(1, 400, ${maxBytes}) returned ${found.length} entries of 100 bytes`,
        )
        const next = (found.length + 1) * 100
        expectThat(
          found.length === 400 || next > maxBytes,
          `read(1, 400, ${maxBytes}) stopped after ${found.length} entries`,
        )
      }
    },
  },
  {
    name: 'a read concurrent with a write sees either the old log or the new one, never a mixture',
    body: async (fixture) => {
      await fixture.open()
      let before: readonly LogEntry[] = commands(1, 40, 1)
      await fixture.store.write({ entries: before })
      for (let round = 0; round < 30; round++) {
        const from = 10 + ((round * 7) % (before.length - 8))
        const suffix = commands(from, from + ((round * 11) % 25), round + 2)
        const after = [...before.slice(0, from - 1), ...suffix]
        const [, long, short] = await Promise.all([
          fixture.store.write({ entries: suffix }),
          fixture.store.read(5, 100, ALL),
          fixture.store.read(from, from + 2, ALL),
        ])
        const options = (first: number, last: number) => [before.slice(first - 1, last), after.slice(first - 1, last)]
        expectOneOf(long, options(5, 100), `read(5, 100) during write ${round}`)
        expectOneOf(short, options(from, from + 2), `read(${from}, ${from + 2}) during write ${round}`)
        before = after
      }
    },
  },
  {
    name: 'a read during a reset sees the old log or the new one',
    body: async (fixture) => {
      await fixture.open()
      for (let round = 0; round < 20; round++) {
        const base = round * 100
        const old = commands(base + 1, base + 50, 1)
        await fixture.store.write({ resetTo: { index: base, term: 1 }, entries: old })
        const next = commands(base + 31, base + 33, 2)
        const [, low, high] = await Promise.all([
          fixture.store.write({ resetTo: { index: base + 30, term: 2 }, entries: next }),
          fixture.store.read(base + 1, base + 50, ALL),
          fixture.store.read(base + 32, base + 50, ALL),
        ])
        expectOneOf(low, [old, []], 'a read below the new position')
        expectOneOf(high, [old.slice(31), next.slice(1)], 'a read above the new position')
      }
    },
  },
  {
    name: 'compaction during writes and reads loses nothing',
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ entries: commands(1, 2500, 1) })
      const writes: LogEntry[] = []
      const writing = async () => {
        for (let index = 2501; index <= 2520; index++) {
          await fixture.store.write({ entries: [command(index, 2)] })
          writes.push(command(index, 2))
          const found = await fixture.store.read(2450, 3000, ALL)
          expectEqual(found, [...commands(2450, 2500, 1), ...writes], 'a read during a compaction')
        }
      }
      await Promise.all([fixture.store.compact(2400), writing()])
      await fixture.expectLog([...commands(2401, 2500, 1), ...writes], 'the log after the compaction')
      expectEqual((await fixture.crash()).firstIndex, 2401, 'firstIndex after the compaction')
    },
  },
]

function expectOneOf(found: readonly LogEntry[], options: readonly (readonly LogEntry[])[], what: string): void {
  const terms = (entries: readonly LogEntry[]) => entries.map((entry) => `${entry.index}/${entry.term}`).join(' ')
  const wanted = options.map(terms)
  expectThat(wanted.includes(terms(found)), `${what}: found ${terms(found)}, expected one of ${wanted.join(' | ')}`)
  const match = options.find((option) => terms(option) === terms(found)) ?? []
  expectEqual(found, match, what)
}

/** All LogStore conformance cases except the randomized one in log-store-random.ts. */
export const LOG_STORE_CASES: readonly Case[] = [...opening, ...durability, ...LOG_POSITION_CASES, ...reading]
