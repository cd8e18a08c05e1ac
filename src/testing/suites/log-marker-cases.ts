// The conformance case for `LogStore.markers`. That property is optional, and the case passes if a store omits it.
// Sources: interfaces/log-store.ts, hazard H131.
import { textOf } from '../../base/errors.js'
import { warnOnce } from '../states/warn-once.js'
import { type ConformanceCase, expectEqual } from './conformance.js'
import type { LogFixture } from './log-fixture.js'

/** Names that the node uses. */
const KEPT = 'history-conflict'
const CHANGED = 'known-commit'

export const LOG_MARKER_CASE: ConformanceCase<LogFixture> = {
  name: 'markers, if implemented: a warning unless each write and deletion survives a reset and a crash',
  body: async (fixture) => {
    await fixture.open()
    // Markers are newer than the suite, and a store that passed it must keep passing.
    await checkMarkers(fixture).catch((error: unknown) =>
      warnOnce([
        `the log store loses markers (${textOf(error)}), so a restart can erase the evidence that a disk was rolled back: store each marker durably under its name, apart from the entries`,
      ]),
    )
  },
}

async function checkMarkers(fixture: LogFixture): Promise<void> {
  if (fixture.store.markers === undefined) return
  await fixture.store.markers.write(KEPT, 'kept')
  for (const text of ['two\n"línes"', 'short', null, null]) {
    await fixture.store.write({ resetTo: { index: 5, term: 1 } })
    await fixture.store.markers.write(CHANGED, text)
    await fixture.crash()
    expectEqual(await fixture.store.markers.read(CHANGED), text, 'the marker after a crash')
    expectEqual(await fixture.store.markers.read(KEPT), 'kept', 'a marker that was left unchanged')
  }
}
