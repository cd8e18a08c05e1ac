// Concurrent proposals of different kinds: each kind keeps its call order, and none is lost.
import type { Session } from 'helios-raft'
import { afterEach, describe, expect, it } from 'vitest'
import { bytes, errorOf, TestCluster } from '../../support/test-cluster.js'

let cluster: TestCluster
afterEach(async () => cluster?.stop())

describe('mixed concurrent proposals', () => {
  it.each(['leader', 'follower'])(
    'interleaved plain and session proposals on a %s are all applied, the plain ones in call order',
    async (on) => {
      cluster = await new TestCluster().start()
      const node = on === 'leader' ? cluster.leader : cluster.followers[0]!
      const opening = Array.from({ length: 200 }, () => node.openSession())
      const sessions: readonly Session<Uint8Array, number>[] = await cluster.settled(Promise.all(opening))
      const plain: Promise<{ readonly index: number }>[] = []
      const ofSessions: Promise<unknown>[] = []
      for (const session of sessions) {
        plain.push(node.propose(bytes(1)))
        ofSessions.push(session.propose(bytes(1)))
      }
      const indexes = (await cluster.settled(Promise.all(plain))).map(({ index }) => index)
      await cluster.settled(Promise.all(ofSessions))
      expect(indexes).toEqual([...indexes].sort((one, other) => one - other))
      expect(cluster.machine(node.id).total).toBe(400)
    },
  )

  it('proposals succeed when interleaved with many that are rejected by ifTerm', { tags: 'slow' }, async () => {
    cluster = await new TestCluster().start()
    const calls = Array.from({ length: 4_000 }, (_, at) => {
      const call = cluster.leader.propose(bytes(1), at % 2 === 0 ? {} : { ifTerm: 99 })
      return at % 2 === 0 ? call : errorOf(call)
    })
    const ended = await cluster.settled(Promise.all(calls))
    expect(ended.filter((each) => each instanceof Error)).toHaveLength(2_000)
    expect(cluster.machine(cluster.leader.id).total).toBe(2_000)
  })
})
