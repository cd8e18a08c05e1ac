// When a leader activates the next state machine version: once every member has most recently reported that it supports
// it.
import { describe, expect, it } from 'vitest'
import { encodeConfiguration, largestConfigurationBytes } from '../../../src/core/configuration-codec.js'
import type { AnnouncedVersion } from '../../../src/core/types.js'
import { heartbeatResponse, SoloCore } from '../../support/solo-core.js'
import { DEFAULT_NODE } from '../../support/core-node.js'

const HEARTBEAT_MS = 50

/** Creates the leader of term 1 with support for version 2 and its no-op committed. */
function newLeader(): SoloCore {
  const leader = new SoloCore({ stateVersion: 2 })
  leader.becomeLeader()
  for (const peer of ['b', 'c']) leader.acknowledge(peer, 1)
  leader.sent = []
  return leader
}

/** Advances to the next heartbeat, and answers each version request from `versions`. */
function round(leader: SoloCore, versions: Readonly<Record<string, number>>): void {
  leader.tick(HEARTBEAT_MS)
  leader.receive('b', heartbeatResponse({ term: 1, sentMs: leader.clock }))
  for (const { to, message } of leader.take('stateVersionRequest')) {
    const { term, addedAt } = message
    const version = versions[to]
    if (version !== undefined) leader.receive(to, { type: 'stateVersionResponse', term, addedAt, boot: 1, version })
  }
}

const inForce = ({ state }: SoloCore): number => state.log.configurations.at(-1)?.configuration.stateVersion ?? 1

describe('activating the next state machine version', () => {
  it('the leader activates the next state machine version once every member supports it', () => {
    const leader = newLeader()
    round(leader, { b: 2, c: 1 })
    expect(inForce(leader)).toBe(1)
    round(leader, { b: 2, c: 2 })
    expect(inForce(leader)).toBe(2)
  })

  it('the leader does not activate a state machine version that a member supported earlier but no longer supports', () => {
    const leader = newLeader()
    round(leader, { b: 2, c: 1 })
    round(leader, { b: 1, c: 2 })
    expect(inForce(leader)).toBe(1)
  })

  it.each(['a heartbeat', 'a version request'])(
    'once a restarted member has answered %s, the leader disregards the state machine version that the member supported before the restart',
    (answered) => {
      const leader = newLeader()
      const reportVersion = (peer: string, boot: number, version: number): void => {
        leader.receive(peer, { type: 'stateVersionResponse', term: 1, addedAt: 0, boot, version })
      }
      leader.tick(HEARTBEAT_MS)
      if (answered === 'a heartbeat') {
        reportVersion('b', 1, 2)
        leader.receive('b', heartbeatResponse({ term: 1, sentMs: leader.clock, boot: 2 }))
      } else {
        reportVersion('b', 2, 1)
        reportVersion('b', 1, 2)
      }
      reportVersion('c', 1, 2)
      expect(inForce(leader)).toBe(1)
      reportVersion('b', 2, 2)
      expect(inForce(leader)).toBe(2)
    },
  )

  it('a continuous stream of reads does not prevent the leader from upgrading the cluster to the next state machine version', () => {
    const leader = newLeader()
    for (let passed = 0; passed < 3 * HEARTBEAT_MS; passed += 10) {
      leader.read()
      const { readRound } = leader.state
      leader.receive('b', heartbeatResponse({ term: 1, sentMs: leader.clock, round: readRound }))
      leader.tick(10)
      for (const { to, message } of leader.take('stateVersionRequest')) {
        const { term, addedAt } = message
        leader.receive(to, { type: 'stateVersionResponse', term, addedAt, boot: 1, version: 2 })
      }
    }
    expect(inForce(leader)).toBe(2)
  })

  it("H124: the upper bound on a configuration entry's size includes the bytes for the state machine version", () => {
    const member = { id: 'a', address: 'a', suffrage: 'voter', storeId: 's'.repeat(32), addedAt: 1 } as const
    const configuration = { members: [member], votersOutgoing: [] }
    const raised = encodeConfiguration({ ...configuration, stateVersion: 2 })
    expect(largestConfigurationBytes(configuration)).toBe(raised.length)
  })

  it('the leader delays a state machine upgrade until a removed member that does not support it has learned of its removal', () => {
    const leader = newLeader()
    leader.change('remove', ['c'], true)
    leader.acknowledge('b', 2)
    round(leader, { b: 2, c: 1 })
    expect(leader.state.progress.has('c')).toBe(true)
    expect(inForce(leader)).toBe(1)
    leader.acknowledge('c', 2)
    expect(leader.state.progress.has('c')).toBe(false)
    expect(inForce(leader)).toBe(2)
  })

  it("a membership change does not alter the cluster's active state machine version", () => {
    const leader = newLeader()
    round(leader, { b: 2, c: 2 })
    for (const peer of ['b', 'c']) leader.acknowledge(peer, 2)
    leader.change('add', ['d?'])
    expect(leader.state.quorum.incoming).toHaveLength(3)
    expect(leader.state.log.lastIndex).toBe(3)
    expect(inForce(leader)).toBe(2)
  })
})

describe('announced state machine versions', () => {
  const ELECTION_ROUNDS = 5

  /**
   * Runs a leader that knows `c`'s announced version for over an election timeout, and returns the state machine
   * version that is then active.
   */
  function versionAfter(announced: Partial<AnnouncedVersion>, answerOfC?: number): number {
    const announcedVersions = [{ id: 'c', addedAt: 0, version: 2, endedBoot: 0, ...announced }]
    const leader = newLeader()
    leader.step({ ...DEFAULT_NODE, type: 'reconfigure', now: leader.clock, stateVersion: 2, announcedVersions })
    for (let count = 0; count < ELECTION_ROUNDS; count++) {
      if (answerOfC !== undefined) leader.receive('c', heartbeatResponse({ term: 1, sentMs: leader.clock, boot: 1 }))
      round(leader, answerOfC === undefined ? { b: 2 } : { b: 2, c: answerOfC })
    }
    return inForce(leader)
  }

  it("the leader uses an unresponsive member's announced state machine version to decide on an upgrade", () => {
    expect([versionAfter({}), versionAfter({ version: 1 })]).toEqual([2, 1])
  })

  it('the leader ignores a state machine version announced by an earlier member with the same id', () => {
    expect(versionAfter({ addedAt: 7 })).toBe(1)
  })

  it("the state machine version in a member's response overrides the version that it announced in the log, unless the responding process was declared dead", () => {
    expect([0, 7, 1].map((endedBoot) => versionAfter({ endedBoot }, 1))).toEqual([1, 1, 2])
  })
})

describe('a member that receives a stateVersionRequest', () => {
  it('a member tells the leader the highest state machine version that it supports (1 by default), but ignores a query from an earlier term', () => {
    const question = { type: 'stateVersionRequest', term: 1, addedAt: 4 } as const
    for (const [stateVersion, version] of [
      [3, 3],
      [undefined, 1],
    ] as const) {
      const node = new SoloCore({ currentTerm: 1, stateVersion })
      node.receive('b', question)
      const message = { type: 'stateVersionResponse', term: 1, addedAt: 4, boot: 1, version }
      expect(node.take('stateVersionResponse')).toEqual([{ to: 'b', message }])
      node.receive('b', { ...question, term: 0 })
      expect(node.sent).toEqual([])
    }
  })
})
