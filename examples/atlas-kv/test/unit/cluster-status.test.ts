// What `atlasctl status` concludes from the members' answers.
import { expect, it } from 'vitest'
import type { AdminClient } from '../../src/tools/admin-client.js'
import { clusterState } from '../../src/tools/cluster-status.js'

const MEMBER = { id: 'node-1', address: '127.0.0.1:1', suffrage: 'voter', http: '127.0.0.1:2', resp: null }
const NODES = { leader: 'node-1', seenBy: 'node-1', nodes: [{ ...MEMBER, isLeader: true, lastContactMs: 0 }] }
const STATUS = { role: 'leader', ready: true, quorumOk: true, commitIndex: 1, lastApplied: 1 }
const DIVERGED = "the states of members differ: run 'atlasctl doctor', and see docs/how-to/repair-a-divergence.md"

it.each([
  [{}, []],
  [{ otherClusterPeers: ['node-2'] }, ['node-1 has met another cluster with the same id: see its log']],
  [{ ready: false, comparison: 'contradicted' }, [DIVERGED]],
  [{ ready: false, role: 'failed', failure: { code: 'RAFT_DIVERGED' } }, [DIVERGED]],
])('atlasctl status of a healthy leader whose status also has %j lists the problems %j', async (fields, problems) => {
  const client = { ask: async () => NODES, glance: async () => ({ answer: { ...STATUS, ...fields } }) }
  expect(await clusterState(client as unknown as AdminClient)).toMatchObject({ problems })
})
