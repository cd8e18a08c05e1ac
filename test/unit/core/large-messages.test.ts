// H132: links that deliver heartbeats but drop large messages. Tests when the leader transfers leadership because of
// that, and when it must not.
import type { NodeId } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { peersWithoutEntries } from '../../../src/core/large-messages.js'
import { CoreCluster, type Match, ofType } from '../../support/core-cluster.js'

const LARGE = 'x'.repeat(5_000)

const isLarge: Match = ({ message }) => {
  if (message.type === 'appendEntries') return message.entries.some(({ data }) => data.length > 1_000)
  return message.type === 'proposeRequest' && message.commands.some(({ length }) => length > 1_000)
}
const largeAt =
  (...ids: readonly NodeId[]): Match =>
  (packet) =>
    isLarge(packet) && (ids.includes(packet.from) || ids.includes(packet.to))
const BULK = ofType('appendEntries', 'proposeRequest')

/** Creates a cluster led by a, with an election timeout of 100 ms. */
function ledByA(voters = ['a', 'b', 'c']): CoreCluster {
  const cluster = new CoreCluster({ voters })
  cluster.elect('a')
  return cluster
}

function run(cluster: CoreCluster, ms: number, { lost, held }: { lost?: Match; held?: Match }): void {
  for (let passed = 0; passed < ms; passed += 10) {
    do if (lost !== undefined) cluster.drop(lost)
    while (cluster.deliver((packet) => held?.(packet) !== true && lost?.(packet) !== true) > 0)
    cluster.advance(10)
  }
}

const termOf = (cluster: CoreCluster): number | undefined => cluster.leader?.state.currentTerm
const cutOff = (cluster: CoreCluster): readonly NodeId[] => peersWithoutEntries(cluster.node('a').state, 100)

describe('a leader whose large messages are lost', () => {
  it.each([[['a', 'b', 'c']], [['a', 'b', 'c', 'd', 'e']]])(
    'a leader whose large messages are lost transfers leadership after two election timeouts (voters %j)',
    (voters) => {
      const cluster = ledByA(voters)
      cluster.node('a').propose(LARGE)
      run(cluster, 200, { lost: largeAt('a') })
      expect(cluster.leader?.id).toBe('a')
      run(cluster, 200, { lost: largeAt('a') })
      expect(termOf(cluster)).toBe(2)
      expect(cluster.leader?.id).not.toBe('a')
      cluster.leader?.propose(LARGE)
      run(cluster, 5_000, { lost: largeAt('a') })
      expect([termOf(cluster), cluster.checks.committedIndex]).toEqual([2, 3])
    },
  )

  it('a leader whose large messages are delayed on open connections keeps leading, and transfers leadership only after those connections close', () => {
    const cluster = ledByA()
    cluster.node('a').propose(LARGE)
    run(cluster, 6_000, { held: BULK })
    expect(termOf(cluster)).toBe(1)
    cluster.drop(BULK)
    for (const peer of ['b', 'c']) cluster.node('a').peerStatus(peer, 'closed')
    run(cluster, 100, { lost: largeAt('a') })
    expect(termOf(cluster)).toBe(2)
  })

  it('a leader whose large messages are dropped by the network transfers leadership to the voter with the longest log', () => {
    const cluster = ledByA()
    cluster.node('a').propose(LARGE)
    run(cluster, 10, { lost: (packet) => isLarge(packet) && packet.to === 'b' })
    cluster.node('a').propose(LARGE)
    run(cluster, 500, { lost: largeAt('a') })
    expect([cluster.leader?.id, termOf(cluster)]).toEqual(['c', 2])
  })

  it.each([
    { full: ['b'], successor: 'c' },
    { full: ['c'], successor: 'b' },
    { full: ['b', 'c'], successor: 'b' },
  ])(
    'with full disks on $full, a leader whose large messages are lost hands over to $successor',
    ({ full, successor }) => {
      const cluster = ledByA()
      const leader = cluster.node('a')
      leader.propose(LARGE)
      run(cluster, 100, { lost: largeAt('a') })
      for (const id of full) {
        leader.receive(id, { type: 'spaceReport', term: 1, isAnnouncement: false, isFull: true, spareBytes: 0 })
      }
      run(cluster, 300, { lost: largeAt('a') })
      expect(cluster.leader?.id).toBe(successor)
    },
  )

  it('a leader whose large messages are dropped reports the affected follower but keeps leading if the other nodes cannot form a quorum', () => {
    const cluster = ledByA()
    cluster.crash('c')
    cluster.node('a').propose(LARGE)
    run(cluster, 3_000, { lost: largeAt('a') })
    expect([termOf(cluster), cluster.node('a').transfers, cutOff(cluster)]).toEqual([1, [], ['b']])
  })

  it('if the network drops large messages to only one follower, the leader keeps leading and flags that follower until it receives entries again', () => {
    const cluster = ledByA()
    cluster.node('a').propose(LARGE)
    run(cluster, 3_000, { lost: largeAt('c') })
    expect([termOf(cluster), cluster.checks.committedIndex, cutOff(cluster)]).toEqual([1, 2, ['c']])
    cluster.run(100)
    expect(cutOff(cluster)).toEqual([])
  })

  it('if all links lose large messages, leadership transfers back off to once a minute', { tags: 'slow' }, () => {
    const cluster = ledByA()
    const terms = [0, 1, 2, 3, 4, 5].map(() => {
      const before = termOf(cluster) ?? 0
      for (let step = 0; step < 120; step++) {
        const { leader } = cluster
        if (leader?.state.commitIndex === leader?.state.log.lastIndex) leader?.propose(LARGE)
        run(cluster, 500, { lost: isLarge })
      }
      return (termOf(cluster) ?? 0) - before
    })
    expect(terms[0]).toBeGreaterThan(3)
    expect(terms[0]).toBeLessThanOrEqual(15)
    expect(Math.max(...terms.slice(4))).toBe(1)
  })
})

describe('a leader whose entries are only delayed', () => {
  it('a leader whose entries are only delayed by a slow link keeps leading, even if its connections close once shortly after the delay begins', {
    tags: 'slow',
  }, () => {
    const cluster = ledByA()
    cluster.node('a').propose(LARGE)
    run(cluster, 150, { held: BULK })
    for (const peer of ['b', 'c']) cluster.node('a').peerStatus(peer, 'closed')
    run(cluster, 20_000, { held: BULK })
    expect(cutOff(cluster)).toEqual([])
    cluster.run(10)
    expect([termOf(cluster), cluster.checks.committedIndex]).toEqual([1, 2])
  })

  it('a leader whose followers have slow disks keeps leading, and reports no network fault when one of them crashes', () => {
    const cluster = ledByA()
    for (const id of ['b', 'c']) cluster.node(id).persistence = 'later'
    cluster.node('a').propose(LARGE)
    cluster.run(3_000)
    cluster.crash('c')
    cluster.pass(1)
    cluster.node('a').peerStatus('c', 'reset')
    expect([termOf(cluster), cutOff(cluster)]).toEqual([1, []])
  })
})

describe('an unanswered large forwarded proposal', () => {
  it("when a follower's large proposal is lost, the leader tests its links with a large no-op entry, and gives up leadership if that is lost too", () => {
    const cluster = ledByA()
    cluster.node('b').propose(LARGE)
    run(cluster, 150, { lost: largeAt('a') })
    expect(cluster.node('a').entry(2)).toMatchObject({ type: 'noop', data: { length: 5_000 } })
    run(cluster, 500, { lost: largeAt('a') })
    expect(termOf(cluster)).toBe(2)
  })

  it("if only one follower's link drops large messages, its lost proposals make the leader test the links once with a large entry, and keep leading", () => {
    const cluster = ledByA()
    for (let round = 0; round < 20; round++) {
      cluster.node('b').propose(LARGE)
      run(cluster, 500, { lost: largeAt('b') })
    }
    expect([termOf(cluster), cluster.checks.committedIndex, cutOff(cluster)]).toEqual([1, 2, ['b']])
  })

  it("when a slow link delays a follower's large proposals, the leader tests its links with at most one 16 KiB entry every five seconds", () => {
    const cluster = ledByA()
    for (let round = 0; round < 18; round++) {
      cluster.node('b').propose('x'.repeat(100_000))
      run(cluster, 500, { held: ofType('proposeRequest') })
    }
    expect(cluster.node('a').log.map(({ data }) => data.length)).toEqual([0, 16_384, 16_384])
    expect(termOf(cluster)).toBe(1)
  })

  it.each([
    ['is small', 'x'.repeat(255), ofType('proposeRequest'), undefined],
    ['is answered', LARGE, () => false, undefined],
    ['is lost while no other node could take over', LARGE, isLarge, 'c'],
  ])(
    'the leader does not append a large no-op entry to test its network links if a proposal forwarded by a follower %s',
    (_, command, lost, down) => {
      const cluster = ledByA()
      if (down !== undefined) cluster.crash(down)
      cluster.run(100)
      cluster.node('b').propose(command)
      run(cluster, 1_000, { lost })
      expect(cluster.node('a').log.filter(({ type }) => type === 'noop')).toHaveLength(1)
    },
  )
})
