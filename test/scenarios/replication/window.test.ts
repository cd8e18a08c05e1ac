// The window of in-flight messages from a leader to a peer (thesis §10.2.1): acknowledgements advance it, heartbeat
// responses trigger a check on it, and a lost connection clears it.
import { describe, expect, it } from 'vitest'
import { acknowledge, becomeProbe, maySend, newProgress, type Progress, sentRange } from '../../../src/core/progress.js'
import { appendResponse, heartbeatResponse, type SoloCore } from '../../support/solo-core.js'
import { answerHeartbeat, progressOf, sentTo, streaming } from './leaders.js'

describe('the in-flight window', () => {
  const WINDOW = 4
  const full = (): SoloCore => {
    const leader = streaming({ inflightMessages: WINDOW })
    for (let count = 0; count < WINDOW; count++) leader.propose(`${count}`)
    expect(sentTo(leader)).toEqual([
      [1, 2],
      [2, 3],
      [3, 4],
      [4, 5],
    ])
    return leader
  }

  // Parity: E SendAppendForProgressReplicate
  it('the leader sends each proposal immediately in its own message while the in-flight window has capacity', () => {
    const leader = streaming()
    for (let index = 2; index < 12; index++) {
      leader.propose('x')
      expect(sentTo(leader)).toEqual([[index - 1, index]])
      expect(progressOf(leader)?.nextIndex).toBe(index + 1)
    }
  })

  // Parity: E MsgAppFlowControlFull
  it('the leader sends no entries while the in-flight window is full', () => {
    const leader = full()
    for (let count = 0; count < 10; count++) {
      leader.propose('more')
      expect(sentTo(leader)).toEqual([])
    }
    expect(progressOf(leader)?.inflight).toEqual([2, 3, 4, 5])
  })

  // Parity: E MsgAppFlowControlMoveForward
  it('an acknowledgement frees the in-flight messages that it covers, and a stale one frees none', () => {
    const leader = full()
    for (const command of ['w', 'x', 'y', 'z']) leader.propose(command)
    leader.sent = []
    // One slot is free, so the next message carries all waiting entries, up to appendEntries.
    leader.acknowledge('b', 2)
    expect(sentTo(leader)).toEqual([[5, 6, 7, 8, 9]])
    for (const old of [1, 2]) leader.acknowledge('b', old)
    leader.propose('later')
    expect(sentTo(leader)).toEqual([])
    expect(progressOf(leader)?.inflight).toEqual([3, 4, 5, 9])
    // An acknowledgement in the middle of the window frees all earlier messages too.
    leader.acknowledge('b', 4)
    expect(sentTo(leader)).toEqual([[9, 10]])
    expect(progressOf(leader)?.inflight).toEqual([5, 9, 10])
  })

  // Parity: E MsgAppFlowControlRecvHeartbeat
  it("when a follower's in-flight window is full, the leader sends it one empty AppendEntries per heartbeat interval and no new entries", () => {
    const leader = full()
    leader.propose('waits')
    for (let beat = 0; beat < 3; beat++) {
      leader.tick(30)
      answerHeartbeat(leader, 'c')
      leader.sent = []
      for (let copy = 0; copy < 4; copy++) answerHeartbeat(leader)
      expect(sentTo(leader)).toEqual([[5]])
      expect(progressOf(leader)?.inflight).toEqual([2, 3, 4, 5])
    }
    // All entries had arrived, so the response to the empty AppendEntries frees the whole window.
    leader.acknowledge('b', 5)
    expect(sentTo(leader)).toEqual([[5, 6]])
  })

  // Parity: E RecvMsgUnreachable
  it("when a follower's connection closes, the leader forgets the messages in flight to it and resets nextIndex to matchIndex + 1", () => {
    const leader = full()
    leader.acknowledge('b', 3)
    leader.peerStatus('b', 'closed')
    expect(progressOf(leader)).toMatchObject({ state: 'probe', matchIndex: 3, nextIndex: 4, inflight: [] })
  })
})

describe('the in-flight window after a busy response', () => {
  const WINDOW = 8
  const HEARTBEAT_MS = 30
  /** Creates a leader with a full window and a backlog, which has just received a busy response from b. */
  const busyOnce = (): SoloCore => {
    const leader = streaming({ inflightMessages: WINDOW, appendEntries: 1 })
    for (let count = 0; count < 40; count++) leader.propose(`${count}`)
    expect(sentTo(leader)).toHaveLength(WINDOW)
    leader.receive('b', appendResponse({ term: 1, outcome: 'busy', index: 1 }))
    return leader
  }
  const acknowledgeAll = (leader: SoloCore): void => {
    leader.acknowledge('b', (progressOf(leader)?.nextIndex ?? 0) - 1)
  }

  it("after a follower responds 'busy', the leader allows one AppendEntries in flight, and doubles that limit every heartbeat interval", () => {
    const leader = busyOnce()
    expect(sentTo(leader)).toEqual([])
    leader.tick(HEARTBEAT_MS)
    answerHeartbeat(leader)
    expect(sentTo(leader)).toEqual([[1, 2]])
    const widths: number[] = []
    leader.acknowledge('b', 2)
    widths.push(sentTo(leader).length)
    for (let interval = 0; interval < 3; interval++) {
      leader.tick(HEARTBEAT_MS)
      acknowledgeAll(leader)
      widths.push(sentTo(leader).length)
    }
    expect(widths).toEqual([2, 4, 8, 8])
  })

  it("if a follower responds 'busy' again after the leader has raised its limit on in-flight messages, the limit drops back to one", () => {
    const leader = busyOnce()
    leader.tick(HEARTBEAT_MS)
    answerHeartbeat(leader)
    leader.tick(HEARTBEAT_MS)
    leader.acknowledge('b', 2)
    expect(sentTo(leader)).toHaveLength(5)
    leader.receive('b', appendResponse({ term: 1, outcome: 'busy', index: 2 }))
    leader.receive('b', heartbeatResponse({ term: 1 }))
    leader.acknowledge('b', 2)
    expect(sentTo(leader)).toEqual([[2, 3]])
    leader.acknowledge('b', 3)
    expect(sentTo(leader)).toEqual([[3, 4]])
  })
})

describe('the backoff after a busy response', () => {
  const HEARTBEAT_MS = 30
  const busyAfter = (elapsedMs: number): SoloCore => {
    const leader = streaming({ appendEntries: 1 })
    leader.propose('1')
    leader.tick(elapsedMs)
    leader.sent = []
    leader.receive('b', appendResponse({ term: 1, outcome: 'busy', index: 1 }))
    return leader
  }

  it("after a follower responds 'busy', the leader resumes sending entries on the next heartbeat response, without waiting a full interval", () => {
    const leader = busyAfter(5)
    leader.tick(HEARTBEAT_MS - 4)
    answerHeartbeat(leader)
    expect(sentTo(leader)).toEqual([[1, 2]])
  })

  it("after a follower responds 'busy', the leader sends it no entries for half a heartbeat interval, even if heartbeat responses arrive sooner", () => {
    const leader = busyAfter(0)
    for (let elapsed = 1; elapsed < HEARTBEAT_MS / 2; elapsed++) {
      leader.tick(1)
      leader.receive('b', heartbeatResponse({ term: 1 }))
    }
    expect(sentTo(leader)).toEqual([])
    leader.tick(1)
    leader.receive('b', heartbeatResponse({ term: 1 }))
    expect(sentTo(leader)).toEqual([[1, 2]])
  })
})

describe('Progress.inflight', () => {
  const hasRoom = (progress: Progress, inflightMessages: number): boolean => {
    return maySend(progress, 0, { inflightMessages, heartbeatIntervalMs: 30 })
  }
  const window = (size: number, ...lasts: readonly number[]) => {
    const progress = newProgress(0, 0)
    acknowledge(progress, 0)
    for (const last of lasts) {
      expect(hasRoom(progress, size)).toBe(true)
      sentRange(progress, last, false)
    }
    return progress
  }

  // Parity: E inflights unit tests
  it("the leader's flow control check (maySend) blocks sending to a follower exactly when the limit on in-flight messages is reached", () => {
    expect(hasRoom(window(3, 1, 2), 3)).toBe(true)
    expect(hasRoom(window(3, 1, 2, 3), 3)).toBe(false)
    expect(hasRoom(window(1, 9), 1)).toBe(false)
  })

  // Parity: E inflights unit tests
  it.each([
    { acknowledged: 0, left: [2, 5, 7, 9] },
    { acknowledged: 1, left: [2, 5, 7, 9] },
    { acknowledged: 2, left: [5, 7, 9] },
    { acknowledged: 6, left: [7, 9] },
    { acknowledged: 7, left: [9] },
    { acknowledged: 9, left: [] },
    { acknowledged: 20, left: [] },
  ])(
    'when a follower acknowledges index $acknowledged, the leader still counts the AppendEntries that end at indexes $left as in flight',
    ({ acknowledged, left }) => {
      const progress = window(4, 2, 5, 7, 9)
      acknowledge(progress, acknowledged)
      expect(progress.inflight).toEqual(left)
      expect(progress.nextIndex).toBe(Math.max(10, acknowledged + 1))
    },
  )

  // Parity: E inflights unit tests
  it('entries that are merged into the previous AppendEntries take no additional slot in the in-flight window', () => {
    const progress = window(2, 3)
    sentRange(progress, 6, true)
    expect(progress.inflight).toEqual([6])
    expect(hasRoom(progress, 2)).toBe(true)
  })

  it("resetting a follower's replication progress to the probe state clears its in-flight messages and keeps nextIndex above matchIndex", () => {
    const progress = window(4, 2, 5)
    acknowledge(progress, 2)
    becomeProbe(progress, 1)
    expect(progress).toMatchObject({ state: 'probe', nextIndex: 3, inflight: [], probeSent: false })
  })
})
