// A difference is always reported, whether or not it stops a node.
import * as raft from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { bank, Cluster, TIMEOUT_MS } from './bank-cluster.js'

const REPORT = { onDivergence: 'report' }

/** Restarts the lone node after a graceful stop, and lets it replay its log. */
async function restart(cluster: Cluster, options: object) {
  await cluster.settled(cluster.nodes['a']!.stop())
  const node = await cluster.start('a', options)
  await cluster.clock.run(4 * TIMEOUT_MS)
  return node
}

it('the leader emits diverged for the default comparison', async () => {
  const cluster = await new Cluster().startAll()
  const events: unknown[] = []
  cluster.nodes['a']!.on('diverged', (divergence) => events.push(divergence))

  await cluster.split()

  expect(events).toMatchObject([{ groups: [['a'], ['b'], ['c']], fields: ['cents'] }])
})

describe("the replay check under onDivergence: 'report'", () => {
  it.each([
    ['stop', {}],
    ['report', REPORT],
  ])(
    "the replay check reports a change since a run under '%s' until the next restart, and the node serves",
    async (_, before) => {
      const cluster = await new Cluster(['a']).startAll(() => before)

      const node = await restart(cluster, { ...REPORT, stateMachine: bank(2) })
      await cluster.compare()

      expect(node.status()).toMatchObject({ ready: true, divergence: { groups: [['a']], fields: ['cents'] } })
      expect(cluster.lines).toEqual(['a: Replaying the log gave another state than the majority had'])
      expect(raft.diagnose([node.status()]).filter(({ severity }) => severity === 'error')).toMatchObject([
        { kind: 'diverged', members: ['a'], cause: expect.stringMatching(/^Replaying the log of 'a'/) },
      ])
      expect((await restart(cluster, { ...REPORT, stateMachine: bank(2) })).status().divergence).toBeNull()
    },
  )

  it('the replay check covers the writes just before a graceful stop', async () => {
    const cluster = await new Cluster(['a']).startAll(() => REPORT)
    await cluster.passEarlyComparisons()
    await cluster.settled(cluster.nodes['a']!.propose(-5))
    const apply = (state: { cents: number }, cents: number) => (state.cents += Math.abs(cents))

    const stateMachine = raft.createStateMachine({ initialState: { cents: 0 }, apply })
    const node = await restart(cluster, { ...REPORT, stateMachine })

    expect(node.status().divergence).not.toBeNull()
  })

  it('the replay check reports nothing if the program is unchanged', async () => {
    const cluster = await new Cluster(['a']).startAll()

    const node = await restart(cluster, REPORT)

    expect(node.status().divergence).toBeNull()
    expect(cluster.lines).toEqual([])
  })

  it("the replay check leaves no answer that could stop the node once 'report' is removed", async () => {
    const cluster = await new Cluster(['a']).startAll()
    await restart(cluster, { ...REPORT, stateMachine: bank(2) })
    await cluster.compare()

    const node = await restart(cluster, { stateMachine: bank(3) })

    expect(node.status()).toMatchObject({ ready: true, divergence: null })
  })
})

it.each([
  [['a'], true],
  [['a', 'b', 'c'], false],
])('a failed replay check among %j names the ways out during development: %s', async (ids, isNamed) => {
  const cluster = await new Cluster(ids).startAll()

  const node = await restart(cluster, { stateMachine: bank(2) })

  const { code, message } = await node.ready().then(
    () => expect.unreachable(),
    (error) => error.cause,
  )
  expect(code).toBe('RAFT_DIVERGED')
  expect(/delete its directory.*onDivergence: 'report'/.test(message)).toBe(isNamed)
})
