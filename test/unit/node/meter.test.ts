// The counters and timings that a node reports to its instrumentation.
import type { Instrumentation } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { bytes, TestCluster } from '../../support/test-cluster.js'
import { createSingleVoter } from './single-voter.js'

type Measurement = readonly [name: string, value: number, labels: object]

function listener(): { readonly told: Measurement[]; readonly instrumentation: readonly Instrumentation[] } {
  const told: Measurement[] = []
  const take = (...args: Measurement): void => void told.push(args)
  return { told, instrumentation: [{ name: 'listener', count: take, observe: take }] }
}

describe('node metrics', () => {
  test('a node times each stage of a proposal, on the leader and on a follower', async () => {
    const { told, instrumentation } = listener()
    const cluster = await new TestCluster({ options: { instrumentation } }).start()
    // Each message takes 1 ms, and writes take no time.
    const ways = [
      [cluster.leader, { queue: 0, append: 0, write: 0, commit: 0.002, apply: 0 }],
      [cluster.followers[0], { queue: 0, append: 0.002, write: 0, commit: 0.002, apply: 0 }],
    ] as const
    for (const [node, expected] of ways) {
      told.length = 0
      const written = node?.propose(bytes(1))
      await cluster.clock.run(200)
      await written
      const ofNode = told.filter(([, , labels]) => 'node' in labels && labels.node === node?.id)
      const stages = ofNode.filter(([name]) => name === 'raft_proposal_stage_seconds')
      const times = Object.fromEntries(stages.map(([, value, labels]) => ['stage' in labels && labels.stage, value]))
      expect(times, node?.id).toEqual(expected)
      const whole = ofNode.filter(([name]) => name === 'raft_proposal_seconds').map(([, value]) => value)
      expect(whole, node?.id).toEqual([Object.values<number>(expected).reduce((sum, value) => sum + value)])
    }
    await cluster.stop()
  })

  test("a node's metrics record the duration of each log write, but the latency of only one of several concurrent proposals", async () => {
    const { told, instrumentation } = listener()
    const { node, clock, logStore } = createSingleVoter({ instrumentation })
    await node.start()
    await clock.run(2_000)
    told.length = 0
    logStore.isHeld = true
    const written = [1, 2, 3].map((value) => node.propose(bytes(value)))
    await clock.run(20)
    logStore.isHeld = false
    logStore.release()
    await clock.run(1)
    await Promise.all(written)
    expect(told.filter(([name]) => name !== 'raft_proposal_stage_seconds')).toEqual([
      ['raft_log_write_seconds', 0.02, { node: 'a' }],
      ['raft_proposal_seconds', 0.02, { node: 'a' }],
    ])
    await node.stop()
  })

  test('metrics record how long a proposal waited for a leader, and the new leader records how long its election took', async () => {
    const { told, instrumentation } = listener()
    const cluster = await new TestCluster({ options: { instrumentation } }).start()
    // The first election after startup isn't measured, because the members may have been started at different times.
    expect(told.filter(([name]) => name === 'raft_election_seconds')).toEqual([])
    const old = cluster.leader.id
    const caller = cluster.followers[0]
    cluster.network.isolate(old)
    const withoutLeader = () => [...cluster.nodes.values()].every(({ id, leader }) => id === old || leader === null)
    await cluster.runUntil(withoutLeader)
    told.length = 0
    const written = caller?.propose(bytes(1))
    await cluster.clock.run(1_000)
    await written
    const elections = told.filter(([name]) => name === 'raft_election_seconds')
    const winner = [...cluster.nodes.values()].find(({ id, isLeader }) => id !== old && isLeader)
    expect(elections.map(([, , labels]) => labels)).toEqual([{ node: winner?.id }])
    // The pre-vote round and the vote round take at least 2 ms each.
    expect(elections[0]?.[1]).toBeGreaterThanOrEqual(0.004)
    const queued = told.find(([, , labels]) => 'stage' in labels && labels.stage === 'queue')
    expect(queued?.[1]).toBeGreaterThan(0)
    await cluster.stop()
  })

  test('a node counts failed proposals by error code', async () => {
    const { told, instrumentation } = listener()
    const { node, clock, logStore } = createSingleVoter({ instrumentation, limits: { commandBytes: 10 } })
    await node.start()
    await expect(node.propose(new Uint8Array(11))).rejects.toMatchObject({ code: 'RAFT_TOO_LARGE' })
    logStore.isHeld = true
    const late = expect(node.propose(bytes(1), { timeoutMs: 1 })).rejects.toMatchObject({ code: 'RAFT_NO_LEADER' })
    await clock.run(20)
    await late
    logStore.isHeld = false
    logStore.release()
    const failed = told.filter(([name]) => name === 'raft_proposals_failed_total')
    expect(failed.map(([, delta, labels]) => [delta, labels])).toEqual([
      [1, { node: 'a', code: 'RAFT_TOO_LARGE' }],
      [1, { node: 'a', code: 'RAFT_NO_LEADER' }],
    ])
    await node.stop()
  })

  test('reads made in the same event loop turn are added to the raft_reads_total metric in one increment per consistency level', async () => {
    const { told, instrumentation } = listener()
    const { node, clock } = createSingleVoter({ instrumentation })
    await node.start()
    await clock.run(2_000)
    told.length = 0
    const reads = (['local', 'linearizable', 'linearizable', 'lease'] as const).map((consistency) =>
      node.read(() => 0, { consistency }),
    )
    await clock.run(10)
    await Promise.all(reads)
    expect(told).toEqual([
      ['raft_reads_total', 2, { node: 'a', consistency: 'linearizable' }],
      ['raft_reads_total', 1, { node: 'a', consistency: 'lease' }],
      ['raft_reads_total', 1, { node: 'a', consistency: 'local' }],
    ])
    await node.stop()
  })

  test("an instrumentation's `count` property is ignored if it is not a function", async () => {
    const old = { name: 'old', count: 0, attach: () => void (old.count += 1) }
    const { node, clock } = createSingleVoter({ instrumentation: [old as unknown as Instrumentation] })
    await node.start()
    await clock.run(2_000)
    const read = node.read(() => 0)
    await clock.run(10)
    await read
    expect(old.count).toBe(1)
    await node.stop()
  })

  test('a node keeps running when an instrumentation throws, and stops calling it', async () => {
    const lines: unknown[] = []
    const nothing = (): void => {}
    const logger = {
      debug: nothing,
      info: nothing,
      warn: nothing,
      error: (_: object, line: string) => lines.push(line),
    }
    let calls = 0
    const observe = (): void => {
      calls += 1
      throw new Error('on purpose')
    }
    const { node, clock } = createSingleVoter({ logger, instrumentation: [{ name: 'bad', observe }] })
    await node.start()
    await clock.run(2_000)
    const written = node.propose(bytes(1))
    await clock.run(1)
    await written
    expect([calls, lines]).toEqual([1, ['Instrumentation failed']])
    await node.stop()
  })
})
