// Tests how the cluster's state stores the versions that each process announces.
import { expect, it } from 'vitest'
import { Announcements, MAX_ANNOUNCEMENTS } from '../../../../src/cluster/state/announcements.js'
import { ClusterState } from '../../../../src/cluster/state/cluster-state.js'

const supports = { parts: { cluster: 3 }, boot: 1 }

function hello(state: ClusterState, fields: object): void {
  const command = { type: 'hello', id: 'a', after: 0, aliveMs: 1_000, foundingId: 'first', ...fields } as const
  state.apply(['processes', command], { index: 1, term: 1, timestamp: 1, version: 1 })
}

it.each([-1, 0, 1])(
  'the oldest version announcement is evicted only when there are more than MAX_ANNOUNCEMENTS (MAX_ANNOUNCEMENTS + %i recorded)',
  (excess) => {
    const announcements = new Announcements()
    for (let at = 0; at < MAX_ANNOUNCEMENTS + excess; at++) announcements.record(`n${at}`, supports, at)
    expect(announcements.of('n0') === undefined).toBe(excess > 0)
  },
)

it('a version announcement does not change the state digest, because a stored snapshot may lack it', () => {
  const newer = new ClusterState()
  const older = new ClusterState()
  hello(newer, { supports })
  hello(older, {})
  expect([newer.processes.announcements.of('a')?.parts, newer.digest()]).toEqual([supports.parts, older.digest()])
})

it('version announcements from a backup are dropped when the restored cluster starts', () => {
  const state = new ClusterState()
  hello(state, { supports })
  hello(state, { id: 'b', foundingId: 'second', supports })
  expect(['a', 'b'].filter((id) => state.processes.announcements.of(id) !== undefined)).toEqual(['b'])
})

it.each([0, 1, 2, 3])(
  'a replica that is restored from a snapshot after %i heartbeats saves the same version announcements as a replica that is never restored',
  (cut) => {
    const saved = [cut, null].map((restoreAt) => {
      let announcements = new Announcements()
      for (const [at, support] of [undefined, supports, undefined, supports].entries()) {
        if (at === restoreAt) {
          const snapshot = announcements.save()
          announcements = new Announcements()
          announcements.load(snapshot)
        }
        announcements.record(`n${at}`, support, at + 1)
        announcements.recordHeartbeat(`n${at}`, at + 1)
      }
      return JSON.stringify(announcements.save())
    })
    expect(saved[0]).toBe(saved[1])
  },
)

it('the placeholder with an empty id in a stored snapshot is not taken for a process', () => {
  const announcements = new Announcements()
  announcements.load([
    { ...supports, id: 'a', index: 1, heardAt: 5 },
    { id: '', parts: {}, boot: 0, index: 0, heardAt: 5 },
  ])
  expect(announcements.heardAfter(0)).toEqual(['a'])
})
