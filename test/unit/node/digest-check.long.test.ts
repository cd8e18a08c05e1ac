// Divergence detection: members whose states differ after applying the same entries are reported, with the log index.
import { afterEach, describe, expect, it } from 'vitest'
import { consoleLogger, MemoryNetwork, type RaftNodeOptions, type RaftStatus } from '../../../src/index.js'
import { Adder, bytes, TestCluster } from '../../support/test-cluster.js'

let cluster: TestCluster
let network: MemoryNetwork
afterEach(() => cluster.stop())

/** A state machine with a digest. Setting `excess` makes it diverge by adding that much on every apply. */
class DigestAdder extends Adder {
  excess = 0
  override onApply = (): void => void (this.total += this.excess)
  digest = (): string => `total ${this.total}`
}

async function start(options: Partial<RaftNodeOptions<Uint8Array, number>> = {}) {
  const ids = ['a', 'b', 'c']
  const machines = ids.map(() => new DigestAdder())
  // Unlike the test cluster's transport, these exchange hellos, which announce the features that a node supports.
  network = new MemoryNetwork()
  const perNode = Object.fromEntries(
    ids.map((id, at) => [
      id,
      { stateMachine: machines[at] as DigestAdder, transport: network.transport(id), ...options },
    ]),
  )
  cluster = new TestCluster({ perNode })
  const diverged: RaftStatus['divergence'][] = []
  for (const node of cluster.nodes.values()) node.on('diverged', (divergence) => void diverged.push(divergence))
  await cluster.start()
  const leaderId = cluster.leader.id
  const [wrong = '', right = ''] = ids.filter((id) => id !== leaderId)
  return { machines: new Map(ids.map((id, at) => [id, machines[at] as DigestAdder])), diverged, leaderId, wrong, right }
}

describe('state divergence', () => {
  it('a node whose state had diverged stays up after restarting with a correct state machine, and its later removal triggers no new divergence report', async () => {
    const { machines, diverged, wrong } = await start({ onDivergence: 'stop', logger: consoleLogger('silent') })
    ;(machines.get(wrong) as DigestAdder).excess = 1
    await cluster.settled(cluster.leader.propose(bytes(5)))
    await cluster.runUntil(() => diverged.length > 0, 10_000)
    // Restart the node with a correct state machine, which replays the log.
    await cluster.settled(cluster.node(wrong).stop({ transferMs: 0 }))
    const mended = cluster.make(wrong, { stateMachine: new DigestAdder(), transport: network.transport(wrong) })
    await mended.start()
    await cluster.runUntil(() => cluster.leader.status().divergence === null, 20_000)
    expect(mended.status().role).toBe('follower')
    await cluster.settled(mended.stop({ transferMs: 0 }))
    await cluster.settled(cluster.leader.removeMember(wrong))
    await cluster.clock.run(10_000)
    expect(cluster.leader.status().divergence).toBeNull()
    expect(diverged).toHaveLength(1)
  })

  it.each([
    ['throws', (): string => JSON.parse('{'), /JSON/],
    ['returns a number', () => 5 as unknown as string, /must return a string/],
    ['never resolves', () => new Promise(() => {}) as unknown as string, /more than 2 election timeouts/],
    ['is too long', () => 'x'.repeat(257), /at most 256 characters/],
  ])('a node whose digest %s logs that its state is not compared', async (_, digest, reason) => {
    const warnings: object[] = []
    const warn = (fields: object, text: string) => void (text.startsWith('Digest failed') && warnings.push(fields))
    const { machines, wrong } = await start({ logger: { ...consoleLogger('silent'), warn } })
    ;(machines.get(wrong) as DigestAdder).digest = digest
    await cluster.runUntil(() => warnings.length > 0, 10_000)
    expect(warnings).toMatchObject([{ node: wrong, reason: expect.stringMatching(reason) }])
  })

  it("under 'report', divergence is reported once, with the last agreed index, and clears when the states match again", async () => {
    const { machines, diverged, leaderId, wrong, right } = await start({ onDivergence: 'report' })
    await cluster.clock.run(10_000)
    expect(cluster.leader.status()).toMatchObject({ divergence: null, explanation: null })
    const agreedIndex = cluster.leader.status().lastIndex
    const machine = machines.get(wrong) as DigestAdder
    machine.excess = 1
    const { index } = await cluster.settled(cluster.leader.propose(bytes(5)))
    await cluster.runUntil(() => diverged.length > 0, 10_000)
    expect(diverged).toEqual([{ index, agreedIndex, groups: [[leaderId, right].toSorted(), [wrong]] }])
    expect(cluster.leader.status().divergence).toEqual(diverged[0])
    await cluster.runUntil(() => cluster.node(wrong).status().explanation !== null, 10_000)
    expect(cluster.leader.status().explanation).toMatch(
      new RegExp(`differ at index ${index}, and agreed at index ${agreedIndex}: .* \\| ${wrong}\\.`),
    )
    expect(cluster.node(wrong).status().explanation).toMatch(
      `At index ${index} a majority had a different state from '${wrong}'`,
    )
    expect(cluster.node(wrong).status().ready).toBe(true)

    machine.total -= 1
    await cluster.runUntil(() => cluster.leader.status().divergence === null, 10_000)
    await cluster.runUntil(() => cluster.node(wrong).status().explanation === null, 10_000)
    expect(diverged).toHaveLength(1)
  })

  it('by default, the diverged node stops while the majority keeps committing', async () => {
    const { machines, wrong } = await start()
    const ended = new Promise((resolve) => cluster.node(wrong).on('fatal', resolve))
    ;(machines.get(wrong) as DigestAdder).excess = 1
    await cluster.settled(cluster.leader.propose(bytes(5)))
    await cluster.runUntil(() => cluster.node(wrong).status().role === 'failed', 20_000)
    expect(await ended).toMatchObject({
      code: 'RAFT_DIVERGED',
      message: expect.stringContaining("its state differs from the majority's in its digest"),
    })
    await cluster.settled(cluster.leader.propose(bytes(5)))
  })
})

it('divergence is detected under continuous write load', async () => {
  const { machines, diverged, wrong } = await start()
  ;(machines.get(wrong) as DigestAdder).excess = 1
  while (diverged.length === 0 && cluster.clock.now() < 20_000) {
    void cluster.leader.propose(bytes(1)).catch(() => undefined)
    await cluster.clock.run(1)
  }
  expect(diverged[0]?.groups.at(-1)).toEqual([wrong])
})
