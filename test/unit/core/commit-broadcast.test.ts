// When followers learn of a commit (H30): immediately in an idle cluster, and without extra messages in a busy one.
import { describe, expect, it } from 'vitest'
import { between, CoreCluster, ofType, to } from '../../support/core-cluster.js'

/** Creates an idle cluster led by a, well before its next heartbeat. Entry 1 is committed on all nodes. */
function idleCluster(): { cluster: CoreCluster; heartbeats: () => number; commits: () => number[] } {
  const cluster = new CoreCluster({ learners: ['d'] })
  cluster.elect('a')
  cluster.run(2)
  let count = 0
  cluster.onDeliver = ({ message }) => void (count += message.type === 'heartbeat' ? 1 : 0)
  const commits = (): number[] => ['b', 'c', 'd'].map((id) => cluster.node(id).state.commitIndex)
  return { cluster, heartbeats: () => count, commits }
}

function write(cluster: CoreCluster, count = 1): void {
  cluster.node('a').propose(...Array.from({ length: count }, () => 'x'))
  cluster.settle()
}

const ENTRIES = ofType('appendEntries', 'appendEntriesResponse')

describe('the commit broadcast', () => {
  it('in an idle cluster, every follower learns of a commit with one extra heartbeat', () => {
    const { cluster, heartbeats, commits } = idleCluster()
    cluster.node('a').propose('x')
    cluster.settle(ENTRIES)
    expect(commits()).toEqual([1, 1, 1])
    cluster.deliver()
    expect(commits()).toEqual([2, 2, 2])
    cluster.run(10)
    expect(heartbeats()).toBe(3)
  })

  it("followers don't respond to a heartbeat that only announces the commit index", () => {
    const { cluster, commits } = idleCluster()
    const types: string[] = []
    cluster.node('a').propose('x')
    cluster.settle(ENTRIES)
    cluster.onDeliver = ({ message }) => void types.push(message.type)
    cluster.settle()
    expect(types).toEqual(['heartbeat', 'heartbeat', 'heartbeat'])
    expect(commits()).toEqual([2, 2, 2])
  })

  it('a follower that lacks an entry announced as committed responds, so that the leader resends the entry', () => {
    const { cluster } = idleCluster()
    const { durable } = cluster.node('d')
    cluster.node('a').propose('x')
    cluster.settle(ENTRIES)
    cluster.crash('d')
    cluster.node('d').durable = durable
    cluster.restart('d')
    cluster.deliver(to('d'))
    expect(cluster.network.filter(to('a'))).toMatchObject([{ message: { type: 'heartbeatResponse', index: -1 } }])
  })

  it('a follower in a later term responds to a commit announcement, so that the stale leader steps down', () => {
    const { cluster } = idleCluster()
    cluster.node('a').propose('x')
    cluster.settle(ENTRIES)
    const { message } = cluster.network.find(to('d'))!
    cluster.node('d').receive('b', { ...message, term: 2 })
    cluster.drop(to('b'))
    cluster.settle()
    expect(cluster.node('a').state).toMatchObject({ role: 'follower', currentTerm: 2 })
  })

  it('a heartbeat that announces the commit index still requests a response if it replaces a ReadIndex heartbeat in the same Output', () => {
    const { cluster } = idleCluster()
    const leader = cluster.node('a')
    leader.propose('x')
    cluster.deliver()
    const { message } = cluster.network.find(between('b', 'a'))!
    const at = { now: leader.clock, wallTime: leader.wallTime }
    const output = leader.core!.step({ type: 'read', ...at, id: 1, byLease: false })
    leader.core!.step({ type: 'receive', ...at, from: 'b', message, budgetBytes: leader.budgetBytes }, output)
    expect(output.messages.filter((envelope) => envelope.to === 'b')).toMatchObject([
      { message: { type: 'heartbeat', leaderCommit: 2, round: leader.state.readRound, leaseMs: 0 } },
    ])
  })

  it('a slower follower learns of a commit as soon as it has acknowledged the entry', () => {
    const { cluster, commits } = idleCluster()
    cluster.node('a').propose('x')
    cluster.settle(to('a', 'b', 'd'))
    expect(commits()).toEqual([2, 1, 2])
    cluster.settle()
    expect(commits()).toEqual([2, 2, 2])
  })

  it('followers learn of a commit from the next heartbeat if the commit broadcast was lost', () => {
    const { cluster, commits } = idleCluster()
    cluster.node('a').propose('x')
    cluster.settle(ENTRIES)
    cluster.drop()
    cluster.run(30)
    expect(commits()).toEqual([2, 2, 2])
  })

  it.each([
    [3, 4],
    [4, 5],
    [5, 1],
  ])(
    'right after a batch of %i entries is replicated, followers have commitIndex %i, and 5 ms later they know the whole batch is committed',
    (count, at) => {
      const { cluster, commits } = idleCluster()
      write(cluster, count)
      expect(commits()).toEqual([at, at, at])
      cluster.run(5)
      expect(commits()).toEqual([count + 1, count + 1, count + 1])
    },
  )

  // Parity: R skip_bcast_commit
  it.each([
    ['a caller that writes in a loop', 1, 4 * 3],
    ['64 callers', 64, 0],
  ])(
    'under continuous writes from %s, the leader soon stops sending extra heartbeats just to announce commits',
    (_, count, expected) => {
      const { cluster, heartbeats, commits } = idleCluster()
      for (let round = 0; round < 50; round++) {
        write(cluster, count)
        cluster.run(0.25)
      }
      expect(heartbeats()).toBe(expected)
      cluster.run(5)
      expect(commits()).toEqual([0, 0, 0].fill(50 * count + 1))
    },
  )

  it('after a pause in writes, the leader again notifies followers of each commit immediately', () => {
    const { cluster, commits } = idleCluster()
    write(cluster, 64)
    cluster.run(2)
    write(cluster)
    expect(commits()).toEqual([66, 66, 66])
  })

  it('the leader immediately notifies a follower when a proposal that the follower forwarded commits, even if other followers are notified later', () => {
    const { cluster, commits } = idleCluster()
    write(cluster, 64)
    cluster.node('b').propose('x')
    cluster.settle()
    expect(commits()).toEqual([66, 65, 65])
  })
})
