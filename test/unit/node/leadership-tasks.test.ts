// Leadership tasks, which run while a node is the leader.
import type { Leadership } from 'helios-raft'
import { afterEach, describe, expect, it } from 'vitest'
import { bytes, errorOf, settle, TestCluster } from '../../support/test-cluster.js'
import { createSingleVoter } from './single-voter.js'

let cluster: TestCluster
afterEach(async () => cluster?.stop())

/** Records when a leadership task starts and ends on each node. Each task runs until its signal aborts. */
function watch(): string[] {
  const seen: string[] = []
  for (const [id, node] of cluster.nodes) {
    node.onLeadership(({ term, signal }) => {
      seen.push(`${id} begins ${term} at ${cluster.machine(id).total}`)
      return new Promise((resolve) => {
        signal.addEventListener('abort', () => {
          seen.push(`${id} ends ${term}`)
          resolve()
        })
      })
    })
  }
  return seen
}

describe('onLeadership', () => {
  it('an onLeadership task starts once the new leader has applied all previously committed entries, and ends when leadership is lost', async () => {
    cluster = new TestCluster()
    const seen = watch()
    await cluster.start()
    const { leader } = cluster
    const term = leader.status().currentTerm
    await cluster.settled(leader.propose(bytes(7)))
    expect(seen).toEqual([`${leader.id} begins ${term} at 0`])
    const [heir] = cluster.followers
    await cluster.settled(leader.transferLeadership(heir!.id))
    await cluster.runUntil(() => seen.length === 3)
    expect(seen.slice(1).sort()).toEqual([`${heir!.id} begins ${term + 1} at 7`, `${leader.id} ends ${term}`].sort())
  })

  it('a task registered with onLeadership on the current leader runs once, and unregistering the finished task does not abort its signal', async () => {
    cluster = await new TestCluster().start()
    const seen: Leadership[] = []
    const end = cluster.leader.onLeadership((leadership) => void seen.push(leadership))
    expect(seen).toEqual([])
    await settle()
    expect(seen).toHaveLength(1)
    await cluster.clock.run(500)
    end()
    expect(seen).toHaveLength(1)
    expect(seen[0]?.signal.aborted).toBe(false)
  })

  it('a running leadership task is aborted when it is unregistered or the node stops', async () => {
    cluster = await new TestCluster().start()
    const signals: AbortSignal[] = []
    const wait = ({ signal }: Leadership): Promise<void> => {
      signals.push(signal)
      return new Promise(() => undefined)
    }
    const end = cluster.leader.onLeadership(wait)
    cluster.leader.onLeadership(wait)
    await settle()
    end()
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, false])
    await cluster.leader.stop({ transferMs: 0 })
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true])
  })

  it('a leadership task does not start for a new term until its previous run has finished', async () => {
    const { node, clock, network } = createSingleVoter()
    cluster = { stop: () => node.stop() } as unknown as TestCluster
    let release = (): void => undefined
    const begun: number[] = []
    node.onLeadership(({ term }) => {
      begun.push(term)
      return new Promise((resolve) => {
        release = resolve
      })
    })
    await node.start()
    await clock.run(2_000)
    expect(begun).toHaveLength(1)
    const { currentTerm } = node.status()
    // A higher term deposes the node. As the only voter, it is re-elected immediately.
    network.inject('x', 'a', {
      type: 'requestVote',
      term: currentTerm + 5,
      lastLogIndex: 0,
      lastLogTerm: 0,
      leadershipTransfer: true,
    })
    await clock.run(2_000)
    expect(node.status().currentTerm).toBeGreaterThan(currentTerm)
    expect(begun).toHaveLength(1)
    release()
    await settle()
    expect(begun).toEqual([currentTerm, node.status().currentTerm])
    release()
  })

  it('an error from a leadership task is logged and the node keeps running', async () => {
    const lines: unknown[] = []
    const silent = () => undefined
    const error = (fields: object, message: string): void => void lines.push({ ...fields, message })
    cluster = await new TestCluster({
      options: { logger: { debug: silent, info: silent, warn: silent, error } },
    }).start()
    cluster.leader.onLeadership(() => {
      throw new Error('no cron')
    })
    cluster.leader.onLeadership(async () => Promise.reject(new Error('no luck')))
    await settle()
    expect(lines).toEqual([
      expect.objectContaining({ reason: 'no cron', message: 'A leadership task failed' }),
      expect.objectContaining({ reason: 'no luck', message: 'A leadership task failed' }),
    ])
    await cluster.settled(cluster.leader.propose(bytes(1)))
    expect(() => cluster.leader.onLeadership(5 as never)).toThrow(/takes a function, not 5/)
  })
})

describe('ifTerm', () => {
  it('a proposal with ifTerm is appended only in that term, on the leader or forwarded by a follower', async () => {
    cluster = await new TestCluster().start()
    const { leader } = cluster
    const term = leader.status().currentTerm
    for (const node of [leader, cluster.followers[0]!]) {
      await cluster.settled(node.propose(bytes(1), { ifTerm: term }))
      const error = await errorOf(cluster.settled(node.propose(bytes(1), { ifTerm: term + 1 })))
      expect(error).toMatchObject({ code: 'RAFT_LEADERSHIP_LOST', outcome: 'rejected', retryable: false })
      await errorOf(cluster.settled(node.proposeMany([bytes(1), bytes(1)], { ifTerm: term - 1 })))
    }
    await cluster.settled(leader.transferLeadership(cluster.followers[0]!.id))
    const late = errorOf(cluster.settled(leader.propose(bytes(1), { ifTerm: term })))
    expect(await late).toMatchObject({ code: 'RAFT_LEADERSHIP_LOST' })
    expect(cluster.machine(cluster.leader.id).total).toBe(2)
  })
})
