// Tests which voters a leader counts as stalled or alive when it decides whether to hand over before a snapshot.
import { expect, test, vi } from 'vitest'
import { newProgress } from '../../../../src/core/progress.js'
import type { NodeRuntime } from '../../../../src/node/runtime/runtime.js'
import { BlockingSnapshots } from '../../../../src/node/snapshots/blocking-snapshots.js'
import { SILENT } from '../../../support/fake-runtime.js'

/** Returns the leader `a` of three voters, elected at time 0, with an election timeout of 1 s. */
function newLeader() {
  const progress = new Map(['b', 'c'].map((id) => [id, newProgress(0, 0)]))
  const state = {
    role: 'leader',
    now: 0,
    quorumCheckSince: 0,
    quorum: { incoming: ['a', 'b', 'c'], outgoing: [] },
    progress,
  }
  const runtime = {
    state,
    clock: { now: () => state.now },
    options: { id: 'a', logger: SILENT },
    settings: { electionTimeoutMs: 1_000 },
  }
  const offer = vi.fn(() => new Promise<never>(() => {}))
  const blocking = new BlockingSnapshots(runtime as unknown as NodeRuntime, { offer })
  const answer = (id: string, peerBoot = 1): void => {
    Object.assign(progress.get(id)!, { contactAt: state.now, confirmedAt: state.now, peerSentMs: state.now, peerBoot })
  }
  return { state, blocking, offer, answer }
}

test.each<[string, boolean, (leader: ReturnType<typeof newLeader>) => unknown]>([
  ['answers again', true, ({ answer }) => answer('b')],
  ['answers after a restart', false, ({ answer }) => answer('b', 2)],
  ['stays down', false, () => {}],
  ['stays down during a configuration change', false, ({ state }) => (state.quorumCheckSince = state.now)],
  [
    'reports a restart before it answers',
    false,
    ({ state, blocking, answer }) => {
      Object.assign(state.progress.get('b')!, { peerBoot: 2, peerSentMs: -1 })
      blocking.watchVoters()
      answer('b', 2)
    },
  ],
])('a silent voter that %s makes the leader expect a blocking snapshot: %s', (_, isExpected, act) => {
  const leader = newLeader()
  leader.answer('b')
  leader.state.now = 1_000
  leader.blocking.watchVoters()
  act(leader)
  leader.blocking.watchVoters()
  expect(leader.blocking.isBlockingLeader).toBe(isExpected)
})

test('just after a configuration entry, a leader with one dead voter of three snapshots without a handover', () => {
  const { state, blocking, offer, answer } = newLeader()
  blocking.blockedMs = 2_000
  answer('c')
  state.now = 60_000
  state.quorumCheckSince = state.now
  answer('b')
  expect(blocking.mayBegin()).toBe(true)
  expect(offer).not.toHaveBeenCalled()
})

test.each([
  { voters: ['b', 'c'], afterMs: 10, offerCount: 1 },
  { voters: ['b'], afterMs: 1_000, offerCount: 0 },
])(
  'a new leader whose snapshots block awaits its voters, and makes $offerCount offers if $voters answer',
  ({ voters, afterMs, offerCount }) => {
    const { state, blocking, offer, answer } = newLeader()
    blocking.blockedMs = 2_000
    expect(blocking.mayBegin()).toBe(false)
    expect(offer).not.toHaveBeenCalled()
    state.now = afterMs
    for (const id of voters) answer(id)
    expect(blocking.mayBegin()).toBe(offerCount === 0)
    expect(offer).toHaveBeenCalledTimes(offerCount)
  },
)
