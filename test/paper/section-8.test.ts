// §8, client interaction, as far as it concerns the core: reads without log writes, and the routing of commands.
// ReadIndex is tested in detail in test/unit/core/read-index.test.ts.
import { describe, expect, it } from 'vitest'
import { CoreCluster } from '../support/core-cluster.js'
import { heartbeat, heartbeatResponse, SoloCore } from '../support/solo-core.js'

describe('§8: client interaction', () => {
  it('a read writes nothing to the log', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    cluster.read('a')
    cluster.read('b')
    cluster.settle()
    expect(cluster.node('a').state.log.lastIndex).toBe(1)
    expect(cluster.node('a').reads.concat(cluster.node('b').reads)).toMatchObject([{ readIndex: 1 }, { readIndex: 1 }])
  })

  it("a new leader serves reads at the index of its term's committed no-op", () => {
    const cluster = new CoreCluster()
    cluster.elect('a').propose('x')
    cluster.settle()
    cluster.crash('a')
    for (const id of ['b', 'c']) (cluster.pass(0), cluster.node(id).tick(0))
    cluster.run(600)
    const id = cluster.read(cluster.leader?.id ?? '')
    cluster.settle()
    expect(cluster.leader?.reads).toEqual([{ type: 'ready', id, readIndex: 3 }])
  })

  it('a deposed leader does not serve a read, because no quorum confirms its leadership', () => {
    const cluster = new CoreCluster({ checkFreshness: false })
    cluster.elect('a')
    cluster.partition(['a'], ['b', 'c'])
    for (const id of ['b', 'c']) cluster.node(id).clock += 100
    cluster.elect('b').propose('x')
    cluster.settle()
    const id = cluster.read('a')
    cluster.settle()
    expect(cluster.node('a').reads).toEqual([])
    cluster.node('a').tick(100)
    expect(cluster.node('a').reads).toEqual([{ type: 'retry', id }])
  })

  it('a follower forwards a proposal to the leader', () => {
    const cluster = new CoreCluster()
    cluster.elect('a')
    const id = cluster.node('c').propose('x')
    cluster.settle()
    expect(cluster.node('c').results).toEqual([
      { type: 'forwarded', id, number: 1, term: 1 },
      { type: 'accepted', number: 1, firstIndex: 2, term: 1 },
    ])
  })

  it('a node that knows no leader rejects a proposal with noLeader', () => {
    const node = new SoloCore()
    const id = node.propose('x')
    expect(node.results).toEqual([{ type: 'noLeader', id }])
    node.receive('b', heartbeat({ term: 1 }))
    node.timeOut()
    const second = node.propose('y')
    expect(node.results.at(-1)).toEqual({ type: 'noLeader', id: second })
  })

  it('H38: a stale leader that sees a higher term while confirming a read steps down and asks for a retry', () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    leader.acknowledge('b', 1)
    leader.read()
    leader.receive('b', heartbeatResponse({ term: 2, round: leader.state.readRound }))
    expect(leader.state.role).toBe('follower')
    expect(leader.reads).toMatchObject([{ type: 'retry' }])
  })
})
