// The one ranking of successors, as the core's own handovers and a requested transfer use it.
import { describe, expect, it } from 'vitest'
import { heartbeatResponse, SoloCore } from '../../support/solo-core.js'

type Disks = Record<string, 'ok' | 'reserve' | 'full'>

/** Returns the leader of term 1, whose followers have stored entry 2. All else being equal, `b` succeeds it. */
function leaderOf(): SoloCore {
  const leader = new SoloCore()
  leader.becomeLeader()
  leader.applies = 'later'
  leader.propose('x')
  for (const peer of ['b', 'c']) leader.acknowledge(peer, 2)
  return leader
}

/** Advances time while the followers in `disks` answer heartbeats, and report their disks. */
function pass(leader: SoloCore, ms: number, disks: Disks): void {
  for (let passed = 0; passed < ms; passed += 10) {
    leader.tick(10)
    for (const [peer, level] of Object.entries(disks)) {
      leader.receive(peer, heartbeatResponse({ term: 1, sentMs: leader.clock, echoMs: leader.clock }))
      const spareBytes = level === 'ok' ? 1 : 0
      leader.receive(peer, {
        type: 'spaceReport',
        term: 1,
        isAnnouncement: false,
        isFull: level === 'full',
        spareBytes,
      })
    }
  }
}

function requestTransfer(leader: SoloCore): string | undefined {
  leader.step({ type: 'transfer', now: leader.clock, id: 1, to: null })
  return leader.state.transfer?.to
}

describe('a transfer without a target', () => {
  it.each([
    { b: 'ok', c: 'ok', successor: 'b' },
    { b: 'reserve', c: 'ok', successor: 'c' },
    { b: 'full', c: 'reserve', successor: 'c' },
    { b: 'full', c: 'full', successor: 'b' },
  ] as const)('with the disks $b and $c, a transfer goes to $successor', ({ successor, ...disks }) => {
    const leader = leaderOf()
    pass(leader, 50, disks)
    expect(requestTransfer(leader)).toBe(successor)
  })

  it('a voter whose report of a short disk has expired is a successor again', () => {
    const leader = leaderOf()
    pass(leader, 50, { b: 'reserve', c: 'ok' })
    for (let passed = 0; passed < 400; passed += 10) {
      leader.tick(10)
      for (const peer of ['b', 'c']) leader.receive(peer, heartbeatResponse({ term: 1, sentMs: leader.clock }))
    }
    expect(requestTransfer(leader)).toBe('b')
  })

  it('a voter with space goes first, although the latest entry is still on its way to it', () => {
    const leader = leaderOf()
    pass(leader, 50, { b: 'reserve', c: 'ok' })
    leader.propose('y')
    leader.acknowledge('b', 3)
    expect(requestTransfer(leader)).toBe('c')
  })

  it.each(['reserve', 'full'] as const)(
    'a voter whose disk is at %s goes before one that lags, although it makes progress',
    (b) => {
      const leader = leaderOf()
      for (let count = 0; count < 20; count++) leader.propose('y')
      leader.acknowledge('b', 22)
      for (let index = 3; index < 12; index++) {
        pass(leader, 10, { b, c: 'ok' })
        leader.acknowledge('c', index)
      }
      expect(requestTransfer(leader)).toBe('b')
    },
  )

  it('a voter inside its reserve goes before one that has missed two heartbeats', () => {
    const leader = leaderOf()
    pass(leader, 50, { b: 'reserve', c: 'ok' })
    pass(leader, 60, { b: 'reserve' })
    expect(requestTransfer(leader)).toBe('b')
  })

  it('a voter inside its reserve goes before one whose connection has just closed', () => {
    const leader = leaderOf()
    pass(leader, 50, { b: 'reserve', c: 'ok' })
    leader.peerStatus('c', 'closed')
    expect(requestTransfer(leader)).toBe('b')
  })

  it('a voter with space goes first, although its answer to the latest heartbeat is in flight', () => {
    const leader = leaderOf()
    pass(leader, 50, { b: 'reserve', c: 'ok' })
    pass(leader, 30, { b: 'reserve' })
    expect(requestTransfer(leader)).toBe('c')
  })

  it('with enough space, the longest log goes first, although its answer to a heartbeat is in flight', () => {
    const leader = leaderOf()
    pass(leader, 50, { b: 'ok', c: 'ok' })
    pass(leader, 30, { c: 'ok' })
    for (let count = 0; count < 20; count++) leader.propose('y')
    leader.acknowledge('b', 22)
    leader.acknowledge('c', 3)
    expect(requestTransfer(leader)).toBe('b')
  })
})

describe("the core's own handovers", () => {
  it('a leader with an apply backlog offers leadership to a voter inside its reserve, but not to a full one', () => {
    const leader = leaderOf()
    const disks = { b: 'full', c: 'reserve' } as const
    leader.step({ type: 'applied', now: leader.clock, index: 1, backlogMs: 1_000 })
    pass(leader, 1_500, disks)
    expect(leader.take('timeoutNow').map(({ to }) => to)).toEqual(['c'])
  })

  it.each([
    { b: 'reserve', c: 'ok', offers: ['c', 'b'] },
    { b: 'full', c: 'reserve', offers: ['c', 'b'] },
  ] as const)('with the disks $b and $c, a stalled state machine causes offers to $offers', ({ offers, ...disks }) => {
    const leader = leaderOf()
    pass(leader, 1_000, disks)
    leader.step({ type: 'applyStalled', now: leader.clock, tookMs: 1_000, limitMs: 1_000 })
    pass(leader, 400, disks)
    expect(leader.take('timeoutNow').map(({ to }) => to)).toEqual(offers)
  })

  it.each([
    { b: 'reserve', c: 'ok', successor: 'c' },
    { b: 'full', c: 'reserve', successor: 'c' },
    { b: 'full', c: 'full', successor: 'b' },
  ] as const)('with the disks $b and $c, a hung disk causes a transfer to $successor', ({ successor, ...disks }) => {
    const leader = leaderOf()
    leader.persistence = 'later'
    leader.propose('y')
    for (const peer of ['b', 'c']) leader.acknowledge(peer, 3)
    pass(leader, 200, disks)
    leader.step({ type: 'storageStalled', now: leader.clock, tookMs: 200, limitMs: 200 })
    expect(leader.state.transfer?.to).toBe(successor)
  })
})
