// A call that fails for lack of a leader gives the same explanation as the node's status.
import { afterEach, expect, it } from 'vitest'
import { bytes, errorOf, TestCluster } from '../../support/test-cluster.js'

let cluster: TestCluster
afterEach(() => cluster.stop())

it('RAFT_NO_LEADER from a proposal, read, session or backup includes the explanation from status()', async () => {
  cluster = await new TestCluster().start()
  const [node] = cluster.followers
  const session = await cluster.settled(node!.openSession())
  cluster.network.isolate(node!.id)
  await cluster.runUntil(() => node!.status().role === 'preCandidate')
  const options = { timeoutMs: 0 }
  const said = node!.status().explanation
  const failed = [
    node!.propose(bytes(1), options),
    node!.read(() => 1, options),
    session.propose(bytes(1), options),
    node!.backup(options)[Symbol.asyncIterator]().next(),
  ].map((call) => errorOf(call))
  await cluster.clock.run(10)
  for (const error of await Promise.all(failed)) {
    expect(error.code).toBe('RAFT_NO_LEADER')
    expect(error.message).toContain(said)
  }
  expect(said).toMatch(/^No leader is known: this node asks whether it could win/)
})

it('when calls time out on an isolated learner, each error names the unreachable voters, even for a session command that was still queued', async () => {
  cluster = await new TestCluster().start()
  const node = cluster.node('c')
  await cluster.settled(cluster.leader.demote('c'))
  const session = await cluster.settled(node.openSession())
  cluster.network.isolate('c')
  await cluster.clock.run(1_000)
  const options = { timeoutMs: 50 }
  const said = node.status().explanation
  const failed = [
    node.propose(bytes(1), options),
    node.read(() => 1, options),
    session.propose(bytes(1), options),
    node.backup(options)[Symbol.asyncIterator]().next(),
  ].map((call) => errorOf(call))
  await cluster.clock.run(10)
  failed.push(errorOf(session.propose(bytes(2), { timeoutMs: 10 })))
  await cluster.clock.run(100)
  for (const error of await Promise.all(failed)) expect(error.message).toContain(said)
  expect(said).toMatch(/not a voter: it waits for the voters a, b\. It has no connection to 'a' .*, 'b' /)
})
