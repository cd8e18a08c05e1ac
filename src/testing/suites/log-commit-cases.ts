// Conformance cases for `noteCommitted`. The method is optional, and the cases pass if a LogStore omits it. Sources:
// interfaces/log-store.ts, hazard H102.
import type { LogPosition } from '../../interfaces/log-store.js'
import { type ConformanceCase, expectEqual, expectThat } from './conformance.js'
import { commands, type LogFixture } from './log-fixture.js'

type NoteCommitted = (position: Required<LogPosition>) => Promise<void>

/** Creates a conformance case for `noteCommitted`, on a store that already holds entries 1 to 5 of term 2. */
function commitCase(
  name: string,
  body: (fixture: LogFixture, note: NoteCommitted) => Promise<void>,
): ConformanceCase<LogFixture> {
  return {
    name: `noteCommitted, if implemented: ${name}`,
    body: async (fixture) => {
      await fixture.open()
      if (fixture.store.noteCommitted === undefined) return
      await fixture.store.write({ hardState: { currentTerm: 2, votedFor: 'a' }, entries: commands(1, 5, 2) })
      await body(fixture, async (position) => await fixture.store.noteCommitted?.(position))
    },
  }
}

export const LOG_COMMIT_CASES: readonly ConformanceCase<LogFixture>[] = [
  commitCase('the last recorded position survives a restart, and nothing else changes', async (fixture, note) => {
    const before = await fixture.restart()
    expectEqual(before.committed, undefined, 'committed before any noteCommitted')
    await note({ index: 2, term: 2 })
    await note({ index: 4, term: 2 })
    const noted = { ...before, committed: { index: 4, term: 2 } }
    expectEqual(await fixture.restart(), noted, 'open() after two notes')
    expectEqual(await fixture.restart(), noted, 'open() after a run without noteCommitted')
    await fixture.expectLog(commands(1, 5, 2), 'the log after notes')
  }),
  commitCase('a lower position replaces a higher one', async (fixture, note) => {
    await note({ index: 4, term: 2 })
    await fixture.restart()
    await note({ index: 0, term: 0 })
    expectEqual((await fixture.restart()).committed?.index ?? 0, 0, 'the index of a position that was lowered')
  }),
  commitCase(
    'it may overlap a write, and the position survives later writes and a compaction',
    async (fixture, note) => {
      await Promise.all([fixture.store.write({ entries: commands(6, 8, 2) }), note({ index: 5, term: 2 })])
      await fixture.store.write({ entries: commands(7, 9, 2) })
      await fixture.store.compact(3)
      expectEqual((await fixture.restart()).committed, { index: 5, term: 2 }, 'committed')
      expectEqual(
        await fixture.store.read(4, 9, 1_000),
        commands(4, 9, 2),
        'the log after noteCommitted during a write',
      )
    },
  ),
  commitCase('a crash leaves one of the recorded positions or none, never a mixture', async (fixture, note) => {
    const far = 2 ** 40
    await note({ index: 4, term: 2 })
    await fixture.store.write({ hardState: { currentTerm: far, votedFor: null }, resetTo: { index: far, term: far } })
    await note({ index: far, term: far })
    const { index, term } = (await fixture.crash()).committed ?? { index: 0, term: 0 }
    const wasNoted = ['0 0', '4 2', `${far} ${far}`].includes(`${index} ${term}`)
    expectThat(wasNoted, `after a crash committed is entry ${index} of term ${term}, which was never recorded`)
  }),
]
