// Every comparison of states obeys the option `digest`, and recommends it if only the bytes of snapshots differ.
import { json } from 'node:stream/consumers'
import { createStateMachine } from 'helios-raft'
import { SimulatedCluster } from 'helios-raft/testing'
import { expect, it } from 'vitest'
import { caseOutcome, proposals, simulationOutcome } from './harness.js'

const ADVICE = 'pass the option `digest`'
const SLOW = { tags: 'slow' } as const

/** Like a database file, its snapshot has a header that isn't state. */
class Paged {
  state = { total: 0 }
  header = 0
  apply(by: number): void {
    this.state.total += by
  }
  snapshot(): Uint8Array {
    return Buffer.from(JSON.stringify([this.header, this.state]))
  }
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const [header, state] = (await json(chunks)) as [number, Paged['state']]
    this.header = header + 1
    this.state = state
  }
}

const createPaged = () => new Paged()
const digest = ({ state }: Paged) => state
const restart = ['snapshot', 'crash', 'restart'].map((type, at) => ({ atMs: 150 + 300 * at, type, node: 'n2' }))
const snapshots = ['n1', 'n2'].map((node) => ({ atMs: 4_000, type: 'snapshot', node }))
const withRead = [...proposals(1), { atMs: 500, client: 0, on: 'n1', action: { type: 'read', query: 'all' } }]

it.each(['all nodes hold', 'a snapshot of any moment'])(
  'the case "%s" recommends a digest if only bytes differ, and passes with one',
  async (name) => {
    expect(await caseOutcome(name, createPaged)).toContain(ADVICE)
    expect(await caseOutcome(name, createPaged, { digest })).toBe('passed')
  },
)

it('testStateMachine recommends a digest for a stored constant, but not for states that differ', SLOW, async () => {
  const constant = Object.freeze({ sort: 'name' })
  let count = 0
  const storing = (valueOf: () => unknown) => () =>
    createStateMachine({ initialState: { items: [] as unknown[] }, apply: ({ items }) => items.push(valueOf()) })
  expect(
    await caseOutcome(
      'all nodes hold',
      storing(() => constant),
    ),
  ).toContain(ADVICE)
  const failure = await caseOutcome(
    'two instances',
    storing(() => count++),
  )
  expect(failure).toContain('`state.items`')
  expect(failure).not.toContain(ADVICE)
})

it('simulate recommends no digest for a query that reorders a Map, as an LRU cache does', SLOW, async () => {
  const create = () =>
    createStateMachine({
      initialState: { recent: new Map<number, boolean>() },
      apply: ({ recent }) => recent.set(recent.size, true).size,
    })
  const query = ({ state }: ReturnType<typeof create>) => state.recent.delete(0) && state.recent.set(0, true).size
  const workload = [...proposals(1), { atMs: 1_000, client: 0, on: 'n1', action: { type: 'read', query: 0 } }]
  const failure = await simulationOutcome(create, { workload, query })
  expect(failure).toContain('changes the state')
  expect(failure).not.toContain(ADVICE)
})

it.each([
  ['at the end of the run', { faults: { faults: restart } }],
  ['during the run', { faults: { faults: [...restart, ...snapshots] } }],
  ['after a query', { workload: withRead, query: (paged: Paged) => void paged.header++ }],
])('simulate recommends a digest if only bytes differ %s, and passes with one', SLOW, async (_, options) => {
  expect(await simulationOutcome(createPaged, options)).toContain(ADVICE)
  expect(await simulationOutcome(createPaged, { ...options, digest })).toBe('passed')
  expect(await simulationOutcome(createPaged, { ...options, digest: async (paged: Paged) => digest(paged) })).toBe(
    'passed',
  )
})

it('simulate names a query that changes the digest, even if that is a view of the state', SLOW, async () => {
  const query = ({ state }: Paged) => state.total++
  expect(await simulationOutcome(createPaged, { workload: withRead, query, digest })).toMatch(
    /changes the state.+`digest.total` was 4 and is 5/,
  )
})

it("simulate shows how the nodes' digests differ at the end of the run", SLOW, async () => {
  let count = 0
  const invariant = ({ state }: Paged) => void (state.total = count++)
  expect(await simulationOutcome(createPaged, { invariant, digest })).toMatch(
    /differ: `digest.total` is \d+ on one node/,
  )
})

it('SimulatedCluster accepts different snapshots only while their digests are equal', SLOW, async () => {
  const cluster = new SimulatedCluster({ stateMachine: createPaged, digest, seed: 1 })
  const takeSnapshots = async () => {
    await cluster.settle(cluster.leader!.propose(1))
    await cluster.settleAll()
    for (const node of cluster.nodes.values()) await cluster.settle(node.takeSnapshot())
  }
  await cluster.advance(3_000)
  const paged = cluster.stateMachines.get('n2')!
  paged.header += 1
  await takeSnapshots()
  paged.state.total += 1
  await expect(takeSnapshots()).rejects.toThrow('has other content')
  await cluster[Symbol.asyncDispose]()
})
