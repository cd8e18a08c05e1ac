// Conformance cases for the bounds and term runs of a LogStore: truncation, compaction, reset, and the boundaries of
// number encodings. Sources: interfaces/log-store.ts, hazards H83, H84, H102.
import { type ConformanceCase, expectEqual } from './conformance.js'
import { ALL, command, commands, configurationEntry, type LogFixture } from './log-fixture.js'

/** Values at which number encodings change width or lose precision (H83, H102). */
const EDGES: readonly number[] = [255, 256, 65_535, 2 ** 31 - 1, 2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1, 2 ** 48, 2 ** 52]

type Case = ConformanceCase<LogFixture>

const truncation: readonly Case[] = [
  {
    name: 'truncation leaves no stale suffix, in the running store and after a crash', // H84
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ entries: commands(1, 300, 1) })
      await fixture.store.write({ entries: [command(100, 2)] })
      const expected = [...commands(1, 99, 1), command(100, 2)]
      await fixture.expectLog(expected, 'the log after a truncation')
      expectEqual((await fixture.crash()).lastIndex, 100, 'lastIndex after a truncation and a crash')
      await fixture.expectLog(expected, 'the log after a truncation and a crash')
      await fixture.store.write({ entries: commands(101, 103, 3) })
      await fixture.expectLog([...expected, ...commands(101, 103, 3)], 'the log where the old suffix was')
    },
  },
  {
    name: 'truncation to the first index replaces the whole log',
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ entries: [...commands(1, 3, 1), ...commands(4, 6, 2)] })
      await fixture.store.write({ entries: [command(1, 3)] })
      await fixture.expectLog([command(1, 3)], 'the replaced log')
      const restored = await fixture.crash()
      expectEqual(restored.termRuns, [{ first: 1, term: 3 }], 'the term runs of the replaced log')
    },
  },
  {
    name: 'term runs follow appends, truncations and compactions',
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ entries: [...commands(1, 4, 1), ...commands(5, 8, 3), ...commands(9, 12, 4)] })
      await fixture.store.write({ entries: commands(7, 10, 5) })
      await fixture.store.write({ entries: commands(11, 12, 5) })
      await fixture.store.compact(5)
      const restored = await fixture.restart()
      const runs = [
        { first: 6, term: 3 },
        { first: 7, term: 5 },
      ]
      expectEqual(restored.termRuns, runs, 'the term runs')
      const { firstIndex, lastIndex, previousTerm } = restored
      expectEqual(
        { firstIndex, lastIndex, previousTerm },
        { firstIndex: 6, lastIndex: 12, previousTerm: 3 },
        'the ends',
      )
    },
  },
  {
    name: 'open returns the configuration entries, except truncated or compacted ones',
    body: async (fixture) => {
      await fixture.open()
      const all = [1, 3, 5, 8].map((index) => configurationEntry(index, 1))
      const entries = Array.from(
        { length: 8 },
        (_, i) => all.find((entry) => entry.index === i + 1) ?? command(i + 1, 1),
      )
      await fixture.store.write({ entries })
      expectEqual((await fixture.crash()).configurations, all, 'the configurations')
      await fixture.store.write({ entries: [command(6, 2), configurationEntry(7, 2)] })
      await fixture.store.compact(1)
      const expected = [configurationEntry(3, 1), configurationEntry(5, 1), configurationEntry(7, 2)]
      expectEqual(
        (await fixture.crash()).configurations,
        expected,
        'the configurations after truncation and compaction',
      )
      await fixture.store.write({ resetTo: { index: 9, term: 2 } })
      expectEqual((await fixture.crash()).configurations, [], 'the configurations after a reset')
    },
  },
]

const positions: readonly Case[] = [
  {
    name: 'compaction discards the prefix and retains its last term',
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ entries: [...commands(1, 10, 1), ...commands(11, 20, 2)] })
      await fixture.store.compact(10)
      await fixture.expectLog(commands(11, 20, 2), 'the log after compaction')
      expectEqual(await fixture.store.read(10, 20, ALL), [], 'a read that begins in the compacted part')
      await fixture.store.compact(10)
      await fixture.store.compact(4)
      const restored = await fixture.restart()
      const { firstIndex, lastIndex, previousTerm } = restored
      expectEqual(
        { firstIndex, lastIndex, previousTerm },
        { firstIndex: 11, lastIndex: 20, previousTerm: 1 },
        'the ends',
      )
      await fixture.expectLog(commands(11, 20, 2), 'the log after compaction and a restart')
    },
  },
  {
    name: 'compaction is clamped to the last entry, and the log continues from there',
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ entries: [...commands(1, 3, 1), command(4, 2)] })
      await fixture.store.compact(1000)
      const { firstIndex, lastIndex, previousTerm, termRuns } = await fixture.restart()
      const found = { firstIndex, lastIndex, previousTerm, termRuns }
      expectEqual(found, { firstIndex: 5, lastIndex: 4, previousTerm: 2, termRuns: [] }, 'a wholly compacted log')
      await fixture.store.write({ entries: commands(5, 6, 2) })
      await fixture.expectLog(commands(5, 6, 2), 'the continued log')
    },
  },
  {
    name: 'a long prefix is compacted completely',
    body: async (fixture) => {
      await fixture.open()
      for (let first = 1; first <= 5000; first += 1000) {
        await fixture.store.write({ entries: commands(first, first + 999, 1) })
      }
      await fixture.store.compact(4990)
      await fixture.expectLog(commands(4991, 5000, 1), 'the log after a long compaction')
      expectEqual((await fixture.restart()).firstIndex, 4991, 'firstIndex after a long compaction')
      await fixture.expectLog(commands(4991, 5000, 1), 'the log after a long compaction and a restart')
    },
  },
  {
    name: 'resetTo discards the whole log and moves its base forward or backward',
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ entries: commands(1, 10, 1) })
      await fixture.store.write({ resetTo: { index: 100, term: 4 } })
      await fixture.expectLog([], 'the log after a reset')
      const { firstIndex, lastIndex, previousTerm, termRuns } = await fixture.crash()
      const found = { firstIndex, lastIndex, previousTerm, termRuns }
      expectEqual(found, { firstIndex: 101, lastIndex: 100, previousTerm: 4, termRuns: [] }, 'open() after a reset')
      expectEqual(await fixture.store.read(1, 200, ALL), [], 'a read of the replaced log')
      await fixture.store.write({ entries: commands(101, 110, 5) })
      await fixture.store.compact(105)
      await fixture.store.write({ resetTo: { index: 103, term: 5 } })
      const restored = await fixture.crash()
      expectEqual([restored.firstIndex, restored.lastIndex], [104, 103], 'the ends after a reset backward')
      await fixture.store.write({ entries: [command(104, 6)] })
      await fixture.expectLog([command(104, 6)], 'the log after a reset backward')
      expectEqual((await fixture.crash()).lastIndex, 104, 'lastIndex after a reset backward')
    },
  },
  {
    name: 'a batch applies resetTo before its entries, and stores the hard state with both',
    body: async (fixture) => {
      await fixture.open()
      await fixture.store.write({ entries: commands(1, 60, 1) })
      const hardState = { currentTerm: 9, votedFor: 'c' }
      await fixture.store.write({ hardState, resetTo: { index: 50, term: 8 }, entries: commands(51, 53, 9) })
      await fixture.expectLog(commands(51, 53, 9), 'the log after a reset with entries')
      const restored = await fixture.crash()
      const termRuns = [{ first: 51, term: 9 }]
      const position = { firstIndex: 51, lastIndex: 53, previousTerm: 8, termRuns }
      const expected = { hardState, ...position, configurations: [], identity: null }
      expectEqual(restored, expected, 'open() after a reset with entries')
    },
  },
  ...EDGES.map(
    (edge): Case => ({
      name: `indexes and terms around ${edge} keep their order and value`, // H83, H102
      body: async (fixture) => {
        await fixture.open()
        const first = edge - 2
        await fixture.store.write({ resetTo: { index: first - 1, term: edge - 1 } })
        await fixture.store.write({
          entries: [...commands(first, edge, edge - 1), ...commands(edge + 1, edge + 3, edge)],
        })
        await fixture.store.write({ entries: [command(edge + 2, edge + 1)] })
        await fixture.store.compact(edge - 1)
        const expected = [command(edge, edge - 1), command(edge + 1, edge), command(edge + 2, edge + 1)]
        await fixture.expectLog(expected, `the log around ${edge}`)
        const { firstIndex, lastIndex, previousTerm } = await fixture.crash()
        const found = { firstIndex, lastIndex, previousTerm }
        expectEqual(found, { firstIndex: edge, lastIndex: edge + 2, previousTerm: edge - 1 }, `the ends around ${edge}`)
        await fixture.expectLog(expected, `the log around ${edge} after a crash`)
      },
    }),
  ),
]

/** LogStore conformance cases for truncation, compaction and reset. */
export const LOG_POSITION_CASES: readonly Case[] = [...truncation, ...positions]
