import { expect, it } from 'vitest'
import { CatchUpWatch } from '../../../src/admin/catch-up-watch.js'

function watched() {
  const status = { currentTerm: 1, peers: [] as object[] }
  const watch = new CatchUpWatch({ status: () => status } as never, 'd')
  const record = (matchIndex: number, snapshotOffset = 0) =>
    watch.record({ id: 'd', matchIndex, lastIndex: 100, snapshotOffset })
  const prepare = (encodingSteps: number | null) => {
    const snapshotTransfer =
      encodingSteps === null ? undefined : { activity: 'preparing', doneBytes: 28, encodingSteps }
    status.peers = [{ id: 'd', snapshotTransfer }]
    return watch.hasPreparedMore()
  }
  return { status, record, prepare }
}

it('a report counts as progress only if its match index is higher than all before', () => {
  const { record } = watched()
  expect([0, 5, 5, 0, 5, 6].map((matchIndex) => record(matchIndex))).toEqual([false, true, false, false, false, true])
})

it('a snapshot that is sent again counts as progress only beyond its earlier offset', () => {
  const { record } = watched()
  expect([10, 20, 0, 10, 20, 21].map((offset) => record(0, offset))).toEqual([true, true, false, false, false, true])
})

it('the snapshot that follows an installed one, or comes from a new leader, counts from its beginning', () => {
  const { status, record } = watched()
  expect([record(0, 50), record(7), record(7, 10), record(7, 20)]).toEqual([true, true, true, true])
  status.currentTerm = 2
  expect([record(0), record(7), record(7, 10)]).toEqual([false, false, true])
})

it("the leader's writing of a snapshot counts as progress, but not again until the member has advanced", () => {
  const { record, prepare } = watched()
  expect([null, 1, 1, 2, null, 1, 2].map(prepare)).toEqual([false, true, false, true, true, false, false])
  record(7)
  expect(prepare(3)).toBe(true)
})

it('once the member has the log, only the entries that it applies count as progress', () => {
  const watch = new CatchUpWatch({ status: () => ({ currentTerm: 1 }) } as never, 'd')
  const record = (lastApplied: number, at: number) =>
    watch.record({ id: 'd', matchIndex: 100 + at, lastIndex: 100 + at, lastApplied })
  expect([0, 5, 5, 0, 6].map(record)).toEqual([false, true, false, false, true])
})
