// A follower never retransmits forwarded proposals, so they must never overflow its transport's queue.
import type { Limits } from 'helios-raft'
import { FORWARD_WINDOW } from 'helios-raft/core'
import { describe, expect, it, onTestFinished } from 'vitest'
import { MAX_FORWARD_WINDOW_BYTES } from '../../../../src/node/proposals/forward-window.js'
import { PROBE } from '../../../../src/node/replicated/session-entry.js'
import { errorOf, type Sent, TestCluster } from '../../../support/test-cluster.js'

const ELECTION_TIMEOUT_MS = 150
const FOREVER = { timeoutMs: Number.POSITIVE_INFINITY }

async function started(limits: Limits) {
  const cluster = await new TestCluster({ options: { limits } }).start()
  onTestFinished(() => cluster.stop())
  const follower = cluster.followers[0]!
  const { network } = cluster
  const isForward = ({ from, message }: Sent): boolean => from === follower.id && message.type === 'proposeRequest'
  /** Returns the payload size of each forwarded message so far. */
  const forwards = (): number[] =>
    network.sent
      .filter(isForward)
      .map(({ message }) => (message.type === 'proposeRequest' ? Buffer.concat(message.commands).length : 0))
  /**
   * Holds back the follower's forwarded proposals, like a queue that doesn't drain. Returns a function that delivers
   * them.
   */
  const stall = (): (() => void) => {
    const queued: Sent[] = []
    network.isLost = (sent) => isForward(sent) && queued.push(sent) > 0
    return () => {
      network.heal()
      for (const { from, to, message } of queued) network.inject(from, to, message)
    }
  }
  const burst = (sizes: readonly number[], options: { timeoutMs: number } = FOREVER) =>
    sizes.map((size, at) => {
      const proposed = follower.propose(new Uint8Array(size).fill(at + 1), options)
      proposed.catch(() => {})
      return proposed
    })
  const applied = (): number[] => cluster.machine(follower.id).calls.map(({ value }) => value)
  return { cluster, follower, forwards, stall, burst, applied }
}

describe('the window of forwarded proposals', () => {
  it.each([
    { last: 399, sent: [600, 399] },
    { last: 400, sent: [600, 400] },
    { last: 401, sent: [600] },
  ])(
    'a follower with a forwarding window of 1,000 bytes and 600 in flight has forwarded the sizes $sent after $last more bytes are proposed',
    async ({ last, sent }) => {
      const { cluster, forwards, stall, burst } = await started({ inflightBytes: 1_000, appendBytes: 600 })
      stall()
      void burst([600, last])
      await cluster.clock.run(10)
      expect(forwards()).toEqual(sent)
    },
  )

  it("a burst of proposals that exceeds a follower's forwarding window is applied completely and in call order", async () => {
    const { cluster, forwards, stall, burst, applied } = await started({ inflightBytes: 1_000, appendBytes: 200 })
    const deliver = stall()
    const calls = burst(Array.from({ length: 100 }, () => 100))
    await cluster.clock.run(10)
    expect(forwards()).toEqual([200, 200, 200, 200, 200])
    deliver()
    await cluster.settled(Promise.all(calls), ELECTION_TIMEOUT_MS)
    expect(applied()).toEqual(calls.map((_, at) => at + 1))
  })

  it('a command larger than the forwarding window is forwarded alone, and keeps its position in the order', async () => {
    const { cluster, forwards, burst, applied } = await started({ inflightBytes: 1_000, appendBytes: 500 })
    await cluster.settled(Promise.all(burst([10, 5_000, 10])), ELECTION_TIMEOUT_MS)
    expect([forwards(), applied()]).toEqual([
      [10, 5_000, 10],
      [1, 2, 3],
    ])
  })

  it('a follower has at most 8 MiB of forwarded proposals in flight, even if limits.inflightBytes is larger', async () => {
    const { cluster, forwards, stall, burst } = await started({ inflightBytes: 8 * MAX_FORWARD_WINDOW_BYTES })
    stall()
    void burst(Array.from({ length: 10 }, () => MAX_FORWARD_WINDOW_BYTES / 8))
    await cluster.clock.run(10)
    expect(forwards()).toHaveLength(8)
  })

  it('a proposal that times out after being forwarded still occupies the forwarding window, and a proposal that times out before being forwarded is rejected', {
    tags: 'slow',
  }, async () => {
    const { cluster, forwards, stall, burst, applied } = await started({ inflightBytes: 1_000, appendBytes: 1_000 })
    const deliver = stall()
    const errors = await cluster.settled(Promise.all(burst([1_000, 1_000], { timeoutMs: 20 }).map(errorOf)))
    expect(errors.map((error) => error['outcome'])).toEqual(['unknown', 'rejected'])
    const later = burst([500])
    await cluster.clock.run(20)
    expect(forwards()).toEqual([1_000])
    deliver()
    await cluster.settled(Promise.all(later), 20)
    expect([forwards(), applied().length]).toEqual([[1_000, 500], 2])
  })

  it('a forwarding window that is full of lost proposals reopens after an election timeout', {
    tags: 'slow',
  }, async () => {
    const { cluster, stall, burst, applied } = await started({ inflightBytes: 1_000, appendBytes: 1_000 })
    stall()
    const [, ...later] = burst([1_000, 1_000, 1_000, 1_000])
    await cluster.clock.run(10)
    cluster.network.heal()
    await cluster.settled(Promise.all(later), ELECTION_TIMEOUT_MS + 20)
    expect(applied()).toEqual([2, 3, 4])
  })

  it('a follower whose forwarding window stays full sends one no-op per election timeout, and no proposal', {
    tags: 'slow',
  }, async () => {
    const { cluster, forwards, stall, burst, applied } = await started({ inflightBytes: 1_000, appendBytes: 1_000 })
    const deliver = stall()
    const calls = burst(Array.from({ length: 100 }, () => 100))
    await cluster.clock.run(16.5 * ELECTION_TIMEOUT_MS)
    expect(forwards()).toEqual([1_000, ...Array.from({ length: 16 }, () => PROBE.length)])
    deliver()
    await cluster.settled(Promise.all(calls), ELECTION_TIMEOUT_MS)
    expect(applied()).toEqual(calls.map((_, at) => at + 1))
  })

  it.each([100, 300_000])(
    'proposals of %i bytes that waited through a long outage succeed within an election timeout of its end',
    async (size) => {
      const { cluster, stall, burst, applied } = await started({ inflightBytes: 100, appendBytes: 100 })
      stall()
      const [, ...later] = burst([size, size, size])
      await cluster.clock.run(33 * ELECTION_TIMEOUT_MS)
      cluster.network.heal()
      await cluster.settled(Promise.all(later), ELECTION_TIMEOUT_MS + 20)
      expect(applied()).toEqual([2, 3])
    },
  )

  it('a follower writes again after losing as many forwards as the leader tracks', { tags: 'slow' }, async () => {
    const { cluster, forwards, stall, burst, applied } = await started({ appendBytes: 1 })
    stall()
    void burst(Array.from({ length: FORWARD_WINDOW }, () => 1))
    await cluster.runUntil(() => forwards().length === FORWARD_WINDOW)
    cluster.network.heal()
    await cluster.settled(Promise.all(burst([10])), ELECTION_TIMEOUT_MS + 20)
    expect(applied()).toEqual([1])
  })

  it('proposals that were lost with the connection to the leader no longer occupy the forwarding window', async () => {
    const { cluster, follower, stall, burst, applied } = await started({ inflightBytes: 1_000, appendBytes: 1_000 })
    stall()
    const [, later] = burst([1_000, 1_000])
    await cluster.clock.run(1)
    cluster.network.heal()
    cluster.network.local(follower.id).peerStatus(cluster.leader.id, 'reset')
    await cluster.settled(later!, ELECTION_TIMEOUT_MS - 20)
    expect(applied()).toEqual([2])
  })

  it("a learner's proposals that wait for the forwarding window are sent after its connection to the leader is reset", async () => {
    const { cluster, follower, stall, burst, applied } = await started({ inflightBytes: 1_000, appendBytes: 1_000 })
    const { leader, network } = cluster
    await cluster.settled(leader.demote(follower.id))
    stall()
    const [, later] = burst([1_000, 1_000])
    await cluster.clock.run(1)
    network.heal()
    network.local(follower.id).peerStatus(leader.id, 'reset')
    await cluster.settled(later!, ELECTION_TIMEOUT_MS - 20)
    expect(applied()).toEqual([2])
  })

  it('proposals forwarded to a former leader no longer occupy the forwarding window', async () => {
    const { cluster, stall, burst, applied } = await started({ inflightBytes: 1_000, appendBytes: 1_000 })
    stall()
    const [, later] = burst([1_000, 1_000])
    await cluster.clock.run(1)
    cluster.network.heal()
    await cluster.settled(Promise.all([cluster.leader.transferLeadership(cluster.followers[1]!.id), later]), 100)
    expect(applied()).toEqual([2])
  })
})
