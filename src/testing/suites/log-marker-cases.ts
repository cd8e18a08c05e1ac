// The conformance case for `LogStore.markers`. That property is optional, and the case passes if a store omits it.
// Sources: interfaces/log-store.ts, hazard H131.
import { type ConformanceCase, expectEqual } from './conformance.js'
import type { LogFixture } from './log-fixture.js'

/** Names that the node uses. */
const KEPT = 'history-conflict'
const CHANGED = 'known-commit'

export const LOG_MARKER_CASE: ConformanceCase<LogFixture> = {
  name: 'markers, if implemented: writing, replacing and deleting one survives a reset and a crash, and affects no other',
  body: async (fixture) => {
    await fixture.open()
    if (fixture.store.markers === undefined) return
    await fixture.store.markers.write(KEPT, 'kept')
    for (const text of ['two\n"línes"', 'short', null, null]) {
      await fixture.store.write({ resetTo: { index: 5, term: 1 } })
      await fixture.store.markers.write(CHANGED, text)
      await fixture.crash()
      expectEqual(await fixture.store.markers.read(CHANGED), text, 'the marker after a crash')
      expectEqual(await fixture.store.markers.read(KEPT), 'kept', 'a marker that was left unchanged')
    }
  },
}
