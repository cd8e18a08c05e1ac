// Raft in four tests, meant to be read in order. Each runs real nodes in simulated time, so it is fast and
// deterministic. Run them with `npx vitest run -t TestRaft`.
import type { StateMachine } from 'helios-raft'
import { SimulatedCluster } from 'helios-raft/testing'
import { expect, test } from 'vitest'

interface SetCommand {
  readonly key: string
  readonly value: string
}

/** The replicated state machine: a key-value map. */
class Store implements StateMachine<SetCommand, string> {
  values = new Map<string, string>()

  readonly apply = ({ key, value }: SetCommand): string => {
    this.values.set(key, value)
    return `${key} is ${value}`
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    yield new TextEncoder().encode(JSON.stringify([...this.values]))
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = ''
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk)
    this.values = new Map(JSON.parse(text) as [string, string][])
  }
}

const start = (voters: number, snapshot = {}) => {
  return new SimulatedCluster({ stateMachine: () => new Store(), cluster: { voters, options: { snapshot } }, seed: 1 })
}

test('TestRaftBasicElection: five nodes elect one leader, and all agree on which node it is', async () => {
  await using cluster = start(5)
  await cluster.advance(5_000)

  const nodes = cluster.inspect()
  const leaders = nodes.filter(({ role }) => role === 'leader')
  expect(leaders).toHaveLength(1)
  expect(nodes.filter(({ role }) => role === 'follower')).toHaveLength(4)
  expect(new Set(nodes.map(({ currentTerm }) => currentTerm)).size).toBe(1)
  for (const node of cluster.nodes.values()) expect(node.leader?.id).toBe(leaders[0]?.id)
})

test('TestRaftLogReplication: a command proposed on one node is replicated to every log and applied everywhere', async () => {
  await using cluster = start(3)
  await cluster.advance(5_000)

  // Any node accepts a command. A follower forwards it to the leader.
  const n2 = cluster.nodes.get('n2')
  const { result, index } = (await cluster.settle(Promise.resolve(n2?.propose({ key: 'colour', value: 'red' }))))!
  expect(result).toBe('colour is red')

  await cluster.settleAll()
  const entries = cluster.inspect().map(({ log }) => log.find((entry) => entry.index === index))
  expect(entries).toHaveLength(3)
  for (const entry of entries) expect(entry).toEqual(entries[0])
  for (const { values } of cluster.stateMachines.values()) expect(values.get('colour')).toBe('red')
})

test('TestRaftLeaderFailover: when the leader crashes, another node takes over and no acknowledged write is lost', async () => {
  await using cluster = start(3)
  await cluster.advance(5_000)
  const first = cluster.leader!
  const { currentTerm } = first.status()
  await cluster.settle(first.propose({ key: 'colour', value: 'red' }))

  await cluster.inject({ type: 'crash', node: first.id })
  await cluster.advance(5_000)
  const second = cluster.leader!
  expect(second.id).not.toBe(first.id)
  expect(second.status().currentTerm).toBeGreaterThan(currentTerm)
  expect(cluster.stateMachines.get(second.id)?.values.get('colour')).toBe('red')

  // The two remaining nodes are a majority of three, so the cluster stays available.
  await cluster.settle(second.propose({ key: 'colour', value: 'blue' }))
  await cluster.inject({ type: 'restart', node: first.id })
  await cluster.advance(5_000)
  expect(cluster.stateMachines.get(first.id)?.values.get('colour')).toBe('blue')
})

test('TestRaftSnapshot: a node that missed 100 writes catches up from a snapshot instead of log entries', async () => {
  await using cluster = start(3, { everyEntries: 20, trailingEntries: 5 })
  await cluster.advance(5_000)
  const leader = cluster.leader!
  const late = [...cluster.nodes.keys()].find((id) => id !== leader.id)!

  await cluster.inject({ type: 'crash', node: late })
  for (let number = 1; number <= 100; number++) {
    await cluster.settle(leader.propose({ key: `key ${number % 10}`, value: String(number) }))
  }
  // The leader no longer retains entries for the crashed node, and has compacted its log.
  await cluster.advance(5_000)
  expect(cluster.inspect().find(({ id }) => id === leader.id)?.firstIndex).toBeGreaterThan(80)

  await cluster.inject({ type: 'restart', node: late })
  await cluster.advance(5_000)
  expect(cluster.nodes.get(late)?.status().snapshotIndex).toBeGreaterThan(0)
  expect(cluster.stateMachines.get(late)?.values).toEqual(cluster.stateMachines.get(leader.id)?.values)
})
