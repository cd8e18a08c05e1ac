// One member bootstraps the cluster, and all others only join it. The configuration records each member's store id.
import type { Member } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { CoreCluster, ofType } from '../../support/core-cluster.js'
import { EMPTY_DISK, type SimulatedNode } from '../../support/core-node.js'

const member = (name: string): Member => {
  const id = name.replace('?', '')
  return { id, address: id, suffrage: name.endsWith('?') ? 'learner' : 'voter', storeId: `store-${id}` }
}
const listed = (...names: string[]): readonly Member[] => names.map(member)
const ALL = listed('a', 'b', 'c')

/** Creates a cluster in which all nodes have empty stores. */
const empty = (...ids: string[]) => new CoreCluster({ voters: [], joiners: ids.length > 0 ? ids : ['a', 'b', 'c'] })
/** Formats each configuration in a node's log as `index voters+learners/outgoing`. */
const history = (node: SimulatedNode) =>
  node.state.log.configurations.map(({ index, configuration: { members, votersOutgoing } }) => {
    const of = (suffrage: string) =>
      members
        .filter((each) => each.suffrage === suffrage)
        .map(({ id }) => id)
        .join('')
    return `${index} ${of('voter')}+${of('learner')}/${votersOutgoing.map(({ id }) => id).join('')}`
  })
const storesOf = (node: SimulatedNode) =>
  node.state.log.configurations
    .at(-1)
    ?.configuration.members.map(({ id, storeId }) => `${id}:${storeId ?? ''}`)
    .join(' ')

describe('a cluster without a configuration', () => {
  it('nodes without a configuration never campaign or grant votes', () => {
    const cluster = empty()
    cluster.run(10_000)
    for (const node of cluster.up) {
      expect(node.state).toMatchObject({ role: 'follower', currentTerm: 0, votedFor: null })
    }
    const vote = { type: 'requestVote', term: 1, lastLogIndex: 9, lastLogTerm: 1, leadershipTransfer: false } as const
    cluster.node('b').receive('a', vote)
    cluster.node('b').receive('a', { ...vote, type: 'preVote', term: 2, round: 1 })
    expect(cluster.network.map(({ message }) => 'voteGranted' in message && message.voteGranted)).toEqual([
      false,
      false,
    ])
    expect(cluster.node('b').state.votedFor).toBeNull()
  })
})

describe('the bootstrap node', () => {
  it('the bootstrap node starts as the only voter, and becomes leader immediately', () => {
    const cluster = empty()
    const bootstrapper = cluster.node('a')
    const output = bootstrapper.found(ALL)
    expect(output.isFounded).toBe(false)
    expect(bootstrapper.state.currentTerm).toBe(1)
    expect(history(bootstrapper)).toEqual(['1 a+bc/'])
    cluster.advance(0)
    expect(bootstrapper.state.role).toBe('leader')
    expect(bootstrapper.committed).toBeGreaterThanOrEqual(2)
    expect(storesOf(bootstrapper)).toBe('a:store-a b:store-b c:store-c')
  })

  it('the node that bootstraps a cluster promotes the other initial members to voters in one membership change, and reports completion once', () => {
    const cluster = empty()
    let foundedBy = ''
    cluster.onOutput = (node, output) => {
      if (output.isFounded) foundedBy += `${node.id}${output.append?.entries.at(-1)?.index ?? ''} `
    }
    cluster.node('a').found(ALL)
    cluster.run(500)
    expect(history(cluster.node('a'))).toEqual(['1 a+bc/', '3 abc+/a', '4 abc+/'])
    expect(foundedBy).toBe('a3 ')
    for (const node of cluster.up) {
      expect(history(node)).toEqual(history(cluster.node('a')))
      expect(storesOf(node)).toBe('a:store-a b:store-b c:store-c')
    }
    cluster.crash('a')
    cluster.run(1_000)
    expect(cluster.leader).not.toBeNull()
  })

  it('cluster bootstrap needs only one log entry if the bootstrapping node is the only voter among the initial members', () => {
    for (const [list, expected] of [
      [listed('a'), '1 a+/'],
      [listed('a', 'b?'), '1 a+b/'],
    ] as const) {
      const cluster = empty('a', 'b')
      cluster.node('a').found(list)
      cluster.run(500)
      expect(cluster.node('a').state.founding).toBeNull()
      expect(history(cluster.node('a'))).toEqual([expected])
      cluster.node('a').propose('x')
      expect(cluster.node('a').results.at(-1)?.type).toBe('appended')
    }
  })

  it('cluster bootstrap promotes a single additional voter without joint consensus, and does not promote members that are listed as learners', () => {
    const cluster = empty()
    cluster.node('a').found(listed('a', 'b', 'c?'))
    cluster.run(500)
    expect(history(cluster.node('c'))).toEqual(['1 a+bc/', '3 ab+c/'])
  })

  it('bootstrap fails an assertion if the store is not empty or the node is not listed as a voter', () => {
    expect(() => empty().node('b').found(listed('a', 'b?'))).toThrow(
      /the node that bootstraps a cluster is one of its voters/,
    )
    const used = empty()
    used.node('a').found(ALL)
    expect(() => used.node('a').found(ALL)).toThrow(/only an empty store creates a cluster/)
    const entry = { index: 1, term: 1, type: 'command', timestamp: 0, data: new Uint8Array(1) } as const
    const disk = { ...EMPTY_DISK, hardState: { currentTerm: 1, votedFor: null }, log: [entry] }
    const other = new CoreCluster({ voters: [], joiners: ['a'], disks: { a: disk } })
    expect(() => other.node('a').found(ALL)).toThrow(/only an empty store creates a cluster/)
  })
})

describe('during bootstrap', () => {
  const begun = () => {
    const cluster = empty()
    cluster.node('a').found(ALL)
    cluster.advance(0)
    // All nodes follow a, but none has caught up.
    cluster.deliver(ofType('heartbeat'))
    expect(cluster.node('b').state.leaderId).toBe('a')
    return cluster
  }

  it('the leader rejects local and forwarded proposals until bootstrap completes', () => {
    const cluster = begun()
    cluster.drop()
    const bootstrapper = cluster.node('a')
    const other = cluster.node('b')
    const { lastIndex } = bootstrapper.state.log
    const own = bootstrapper.propose('x')
    expect(bootstrapper.results.at(-1)).toEqual({ type: 'transferring', id: own })
    other.propose('y')
    cluster.settle(ofType('proposeRequest', 'proposeResponse'))
    expect(other.results.at(-1)).toMatchObject({ type: 'refused', refusal: 'transferring' })
    expect(bootstrapper.state.log.lastIndex).toBe(lastIndex)
    cluster.run(500)
    bootstrapper.propose('x')
    expect(bootstrapper.results.at(-1)?.type).toBe('appended')
  })

  it('a membership change requested during cluster bootstrap fails as retryable, and succeeds when retried after bootstrap', () => {
    const cluster = begun()
    const bootstrapper = cluster.node('a')
    const first = bootstrapper.change('remove', ['c'])
    expect(bootstrapper.changes).toEqual([{ type: 'retry', id: first }])
    const other = cluster.node('b')
    const passedOn = other.change('demote', ['c'])
    cluster.run(1_000)
    expect(other.changes).toEqual([{ type: 'retry', id: passedOn }])
    expect(bootstrapper.voters).toBe('abc/')
    const again = other.change('demote', ['c'])
    cluster.run(300)
    expect(other.changes.at(-1)).toMatchObject({ type: 'done', id: again })
    expect(bootstrapper.voters).toBe('ab/')
    expect(history(bootstrapper).slice(0, 3)).toEqual(['1 a+bc/', '3 abc+/a', '4 abc+/'])
  })

  it('a bootstrap that resumes after a crash completes although the first entry has metadata that the list lacks', () => {
    const cluster = empty()
    const bootstrapper = cluster.node('a')
    bootstrapper.found(ALL.map((each) => ({ ...each, metadata: { 'helios.parts': each.id } })))
    cluster.crash('a')
    cluster.drop()
    bootstrapper.start(0, ALL)
    cluster.run(2_000)
    expect([bootstrapper.voters, bootstrapper.state.founding]).toEqual(['abc/', null])
  })

  it('bootstrap completes if the bootstrap node crashes and restarts at any step', { tags: 'slow' }, () => {
    for (let delivered = 0; delivered < 55; delivered++) {
      const cluster = empty()
      cluster.node('a').persistence = 'later'
      cluster.node('a').found(ALL)
      let isFounded = false
      cluster.onOutput = (node, output) => void (isFounded ||= node.id === 'a' && output.isFounded)
      // Each step completes one write or delivers one message.
      for (let step = 0; step < delivered; step++) {
        if (cluster.node('a').persist(1) === 0 && cluster.network[0] !== undefined) {
          cluster.deliverPacket(cluster.network[0])
        }
        if (step % 7 === 6) cluster.advance(30)
      }
      cluster.crash('a')
      cluster.run(300)
      const { log } = cluster.node('a').durable
      const held = log.filter(({ type }) => type === 'configuration').length
      cluster.node('a').persistence = 'now'
      // Like the driver, use the log to decide whether bootstrap is still in progress.
      cluster.node('a').start(0, held === 1 ? ALL : undefined)
      // Nothing was durable, so all stores are still empty and the driver bootstraps again.
      if (held === 0) cluster.node('a').found(ALL)
      cluster.run(1_500)
      expect(history(cluster.node('b')).at(-1), `after ${delivered} steps`).toMatch(/ abc\+\/$/)
      cluster.leader?.propose('x')
      expect(cluster.leader?.results.at(-1)?.type).toBe('appended')
      if (held === 1) expect(isFounded).toBe(true)
    }
  })
})

describe("a member's store id", () => {
  const grown = () => {
    const cluster = empty('a', 'd')
    cluster.node('a').found(listed('a'))
    cluster.run(100)
    return cluster
  }

  it("the leader records the id of a new member's data store when the member connects, and ignores a different id that is reported later", () => {
    const cluster = grown()
    const leader = cluster.node('a')
    leader.change('add', ['d'])
    leader.peerStatus('d', 'up', 'store-d')
    cluster.run(300)
    expect(storesOf(leader)).toBe('a:store-a d:store-d')
    expect(leader.voters).toBe('ad/')
    const { lastIndex } = leader.state.log
    leader.peerStatus('d', 'up', 'another')
    cluster.run(300)
    expect(storesOf(leader)).toBe('a:store-a d:store-d')
    expect(leader.state.log.lastIndex).toBe(lastIndex)
  })

  it("the leader adds the id of a member's data store to the configuration even if the id becomes known only after the member became a voter", () => {
    const cluster = grown()
    const leader = cluster.node('a')
    leader.change('add', ['d'])
    cluster.run(300)
    expect(storesOf(leader)).toBe('a:store-a d:')
    leader.peerStatus('d', 'up', 'store-d')
    leader.propose('what it then acknowledges')
    cluster.run(300)
    expect(storesOf(leader)).toBe('a:store-a d:store-d')
    expect(storesOf(cluster.node('d'))).toBe('a:store-a d:store-d')
  })

  it("a new leader writes to the configuration the id of a member's data store that it learned while it was still a follower", () => {
    const cluster = empty('a', 'b', 'd')
    cluster.node('a').found(listed('a', 'b'))
    cluster.run(300)
    cluster.node('a').change('add', ['d'])
    cluster.node('b').peerStatus('d', 'up', 'store-d')
    cluster.run(300)
    expect(storesOf(cluster.node('b'))).toBe('a:store-a b:store-b d:')
    cluster.crash('a')
    cluster.run(1_000)
    while (cluster.leader?.id !== 'b') {
      cluster.leader?.transfer('b')
      cluster.run(300)
    }
    expect(storesOf(cluster.node('b'))).toBe('a:store-a b:store-b d:store-d')
  })

  it("when a node that is already connected is added as a member, the leader records the id of that node's data store (H19)", () => {
    const cluster = grown()
    const leader = cluster.node('a')
    leader.peerStatus('d', 'up', 'store-d')
    leader.change('add', ['d'])
    cluster.run(300)
    expect(storesOf(leader)).toBe('a:store-a d:store-d')
  })

  it('when a removed, disconnected member is added again, the leader records the id of its new data store instead of reusing the old id', () => {
    for (const status of ['closed', 'reset'] as const) {
      const cluster = grown()
      const leader = cluster.node('a')
      leader.peerStatus('d', 'up', 'store-d')
      leader.change('add', ['d'])
      cluster.run(300)
      leader.change('remove', ['d'])
      cluster.run(300)
      leader.peerStatus('d', status)
      leader.change('add', ['d'])
      expect(storesOf(leader), status).toBe('a:store-a d:')
      leader.peerStatus('d', 'up', 'new')
      cluster.run(300)
      expect(storesOf(leader), status).toBe('a:store-a d:new')
    }
  })

  it('H19: a node remembers the data store ids of all cluster members and of the 1024 most recently connected peers', () => {
    const cluster = grown()
    const leader = cluster.node('a')
    leader.change('add', ['d'])
    cluster.run(300)
    for (let peer = 1; peer <= 1_023; peer++) leader.peerStatus(`p${peer}`, 'up', `s${peer}`)
    expect(leader.state.peerStoreIds.has('p1023')).toBe(true)
    leader.peerStatus('p1024', 'up', 's1024')
    leader.peerStatus('p1025', 'up', 's1025')
    const isKnown = (peer: string) => leader.state.peerStoreIds.has(peer)
    expect([leader.state.peerStoreIds.size, isKnown('p1'), isKnown('p1025')]).toEqual([1_024, false, true])
    leader.peerStatus('d', 'up', 'store-d')
    for (let peer = 2_000; peer < 4_000; peer++) leader.peerStatus(`p${peer}`, 'up', 'another')
    leader.propose('what it then acknowledges')
    cluster.run(300)
    expect(storesOf(leader)).toBe('a:store-a d:store-d')
  })

  it("when a node that reconnected with a different data store is added as a member, the leader records the newer store's id", () => {
    const cluster = grown()
    const leader = cluster.node('a')
    leader.peerStatus('d', 'up', 'old')
    leader.peerStatus('d', 'reset')
    leader.peerStatus('d', 'up', 'new')
    leader.change('add', ['d'])
    cluster.run(300)
    expect(storesOf(leader)).toBe('a:store-a d:new')
  })
})
