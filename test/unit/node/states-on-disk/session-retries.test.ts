// A retried session command for which `beforePropose` throws must not be reported as rejected, because an earlier
// attempt may have run.
import { RaftError } from 'helios-raft'
import { expect, it } from 'vitest'
import { Counter, DiskCluster } from './disk-cluster.js'

it('a session retry after the node has stopped and closed its states on disk fails with RAFT_STOPPED and an unknown outcome', async () => {
  const cluster = new DiskCluster()
  const a = await cluster.start()
  const session = await cluster.settled(a.node.openSession())
  const attempt = () => cluster.settled(session.propose({ part: 'x', command: 1 }, { sequence: 1 }))
  await attempt()
  await cluster.stop(a)
  await expect(attempt()).rejects.toMatchObject({ code: 'RAFT_STOPPED', outcome: 'unknown' })
})

it("a retryable error from beforePropose has the outcome 'rejected' for a new session command, and 'unknown' for a retried command", async () => {
  const cluster = new DiskCluster()
  const beforePropose = (): never => {
    throw new RaftError('RAFT_VERSION', 'not yet', { retryable: true })
  }
  const { node } = await cluster.start('a', { stateMachine: Object.assign(new Counter(), { beforePropose }) })
  const session = await cluster.settled(node.openSession())
  await expect(session.propose(1)).rejects.toMatchObject({ code: 'RAFT_VERSION', outcome: 'rejected', retryable: true })
  const retry = session.propose(1, { sequence: 1 })
  await expect(retry).rejects.toMatchObject({ code: 'RAFT_VERSION', outcome: 'unknown', sequence: 1 })
})
