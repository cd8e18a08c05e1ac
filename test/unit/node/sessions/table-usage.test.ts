// A session table that fills with idempotency keys: what the status, the metrics, `diagnose` and the error show.
import { createStateMachine, diagnose, type RaftStatus } from 'helios-raft'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { expect, test } from 'vitest'
import { samplesIn } from '../../../support/samples.js'
import { membersOf, SupervisedCluster } from '../../../support/supervised-cluster.js'
import { errorOf } from '../../../support/test-cluster.js'
import { renderPage } from '../../status-page/page-client.js'

const MIB = 1024 * 1024
const TTL_MS = 60_000

/** A single node whose command is the size of its result, in MiB. */
async function startNode() {
  const register = new Registry()
  const cluster = await new SupervisedCluster(membersOf('a'), () => ({
    stateMachine: createStateMachine({ initialState: {}, apply: (_, size: number) => new Uint8Array(size * MIB) }),
    instrumentation: [prometheusInstrumentation({ register })],
  })).create()
  const node = cluster.node('a')
  const open = (id: string) => cluster.clock.settle(node.openSession({ id, ttlMs: TTL_MS }))
  let keys = 0
  const addKeys = async (count: number, size: number): Promise<void> => {
    for (let added = 0; added < count; added++) {
      await cluster.clock.settle((await open(`key:${keys++}`)).propose(size, { sequence: 1 }))
    }
  }
  const sample = async (name: string) => samplesIn(await register.metrics()).get(name)
  return { cluster, node, open, addKeys, sample }
}

const RATIO = 'raft_session_table_used_ratio{node="a"}'

test('a filling session table is a warning before it refuses writes, and an error once it does', {
  tags: 'slow',
}, async () => {
  const { cluster, node, open, addKeys, sample } = await startNode()
  const early = await open('early')
  await addKeys(6, 8)
  expect(await sample(RATIO)).toBeCloseTo(0.75)
  expect(cluster.findings).toEqual([])

  await addKeys(1, 8)
  expect(node.status().sessionTable).toMatchObject({ limitBytes: 64 * MIB })
  expect(cluster.findings).toMatchObject([
    { kind: 'sessionLimit', severity: 'warning', cause: expect.stringContaining('88% full') },
  ])

  await addKeys(1, 8)
  const errors = [await errorOf(open('late')), await cluster.clock.settle(errorOf(early.propose(0)))]
  const message = expect.stringMatching(
    /retry, since each attempt clears .* shorter ttlMs .* close a session only if it isn't an idempotency key/,
  )
  expect(errors).toMatchObject(Array(2).fill({ code: 'RAFT_OVERLOADED', message }))
  expect(await sample('raft_proposals_failed_total{code="RAFT_OVERLOADED",node="a"}')).toBe(2)
  expect(cluster.findings).toMatchObject([{ kind: 'sessionLimit', severity: 'error' }])
  expect((await renderPage(node)).words).toMatch(/needs attention .* The session table is 100% full/)
})

test('a full session table stops being reported when its sessions expire, even if nothing is written', {
  tags: 'slow',
}, async () => {
  const { cluster, open, addKeys, sample } = await startNode()
  await addKeys(8, 8)
  await cluster.pass(TTL_MS - 2_000)
  expect(await sample(RATIO)).toBeCloseTo(1)
  await cluster.pass(4_000)
  expect([await sample(RATIO), cluster.findings]).toEqual([0, []])
  await expect(open('next')).resolves.toMatchObject({ id: 'next' })
})

test('a command of an expired session counts as a failed proposal', async () => {
  const { cluster, open, sample } = await startNode()
  const session = await open('idle')
  await cluster.pass(TTL_MS + 1_000)
  await cluster.clock.settle(errorOf(session.propose(0)))
  expect(await sample('raft_proposals_failed_total{code="RAFT_SESSION_EXPIRED",node="a"}')).toBe(1)
})

test('diagnose reports the session table once from 80%', { tags: 'slow' }, async () => {
  const cluster = await new SupervisedCluster().create()
  const findingsAt = (usedBytes: number) =>
    diagnose(
      [...cluster.nodes.values()].map((node): RaftStatus => {
        return { ...node.status(), sessionTable: { usedBytes, limitBytes: 100 } }
      }),
    ).map(({ severity }) => severity)
  expect([79, 80, 99, 100].map(findingsAt)).toEqual([[], ['warning'], ['warning'], ['error']])
})
