// The state machine's versions in the status, on the status page and in the error of an outdated program.
import { combine, createStateMachine, type RaftStatus } from 'helios-raft'
import { describe, expect, onTestFinished, test } from 'vitest'
import { msgpackCodec } from '../../../src/codec/msgpack.js'
import { TestCluster } from '../../support/test-cluster.js'
import { renderPage } from './page-client.js'

const part = (version: number) => createStateMachine({ initialState: {}, version, apply: () => 0 })
const program = (pages: number) =>
  ({ stateMachine: combine({ pages: part(pages), watchers: part(1) }), codec: msgpackCodec }) as never

async function startCluster() {
  const cluster = new TestCluster({ perNode: { a: program(1), b: program(1), c: program(1) } })
  onTestFinished(() => cluster.stop())
  // Nodes send each other versions only after a handshake, which the test network leaves out.
  const exchangeHellos = () => {
    const locals = cluster.ids.flatMap((id) => cluster.network.local(id) ?? [])
    for (const local of locals) for (const other of locals) if (other !== local) local.accept(other.hello)
  }
  await cluster.start()
  exchangeHellos()
  await cluster.clock.run(300)
  const deploy = async (id: string, pages: number) => {
    await cluster.settled(cluster.node(id).stop())
    await cluster.make(id, program(pages)).start()
    exchangeHellos()
    await cluster.clock.run(1_000)
  }
  return { cluster, deploy }
}

describe('state machine versions in the status', () => {
  test("during an upgrade, the leader's status lists the members that hold it back, including itself and one that is down", {
    tags: 'slow',
  }, async () => {
    const { cluster, deploy } = await startCluster()
    const { leader } = cluster
    const [first, second] = cluster.followers.map(({ id }) => id) as [string, string]
    expect(leader.status().stateVersion?.heldBackBy).toEqual([])
    await deploy(first, 2)
    expect(leader.status().stateVersion?.heldBackBy).toEqual([leader.id, second].sort())
    await deploy(leader.id, 2)
    await cluster.settled(cluster.node(second).stop())
    await cluster.clock.run(1_000)
    // The core forgets the members' answers with each heartbeat, which the status must not show.
    for (let ms = 0; ms < 60; ms++) {
      await cluster.clock.run(1)
      expect(cluster.leader.status().stateVersion?.heldBackBy).toEqual([second])
    }
    await deploy(second, 2)
    expect(cluster.leader.status().stateVersion).toEqual({
      inForce: 4,
      newest: 4,
      parts: [
        { name: 'pages', inForce: 2, newest: 2 },
        { name: 'watchers', inForce: 1, newest: 1 },
      ],
      heldBackBy: [],
    })
  })

  test('the status page shows the version of each part, and the members that hold an upgrade back', async () => {
    const { cluster, deploy } = await startCluster()
    await deploy('b', 2)
    const others = (): RaftStatus[] => [...cluster.nodes.values()].map((node) => node.status())
    const { words } = await renderPage(cluster.node('b'), { others })
    expect(words).toContain('b In force pages 1 watchers 1 Supports pages 2 watchers 1 Upgrade –')
    expect(words).toContain('c In force pages 1 watchers 1 Supports pages 1 watchers 1 Upgrade Holds it back')
  })

  test('an outdated combined program stops with an error that names its parts and their versions', {
    tags: 'slow',
  }, async () => {
    const { cluster, deploy } = await startCluster()
    for (const id of cluster.ids) await deploy(id, 2)
    await deploy('c', 1)
    expect(cluster.node('c').status().explanation).toContain("'pages' up to version 1, 'watchers' up to version 1")
  })
})
