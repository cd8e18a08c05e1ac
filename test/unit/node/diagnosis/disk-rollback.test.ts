// What the log, status, findings, metrics and status page report when one of three disks is rolled back.
import { diagnose, type Logger, type RaftStatus } from 'helios-raft'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { afterEach, describe, expect, test } from 'vitest'
import { samplesIn } from '../../../support/samples.js'
import { renderPage } from '../../status-page/page-client.js'
import { bytes, errorOf, type Sent, type TestCluster } from '../../../support/test-cluster.js'
import { startCluster, stopAllClusters, findingsOf, nodesOf } from './clusters.js'

afterEach(stopAllClusters)

/** 'a' leads, and entry 1 is the first of its term. */
async function watched() {
  const lines: { node: unknown; line: string }[] = []
  const note = (level: string) => (fields: { node?: unknown }, message: string) =>
    void lines.push({ node: fields.node, line: `${level} ${message}` })
  const logger: Logger = { debug: () => {}, info: note('info'), warn: note('warn'), error: note('error') }
  const register = new Registry()
  const cluster = await startCluster({
    options: { logger, instrumentation: [prometheusInstrumentation({ register })] },
  })
  return {
    cluster,
    said: (id: string, pattern: RegExp) =>
      lines.filter(({ node, line }) => node === id && pattern.test(line)).map(({ line }) => line),
    standstillAt: async (id: string) => samplesIn(await register.metrics()).get(`raft_standstill{node="${id}"}`),
    metric: async (name: string, peer: string) =>
      samplesIn(await register.metrics()).get(`raft_peer_${name}{node="a",peer="${peer}"}`),
  }
}

async function write(cluster: TestCluster, count: number): Promise<void> {
  await cluster.settled(cluster.node('a').proposeMany(Array.from({ length: count }, () => bytes(1))))
  await cluster.clock.run(100)
}

/** Copies the disk of 'b'. The function that it returns restarts 'b' on that copy. */
function copyDisk(cluster: TestCluster): () => Promise<void> {
  const { entries, hardState, identity } = cluster.store('b')
  const copy = structuredClone({ entries, hardState, identity })
  return async () => {
    await cluster.node('b').stop({ transferMs: 0 })
    Object.assign(cluster.store('b'), copy)
    await cluster.make('b').start()
  }
}

const bringsEntriesTo =
  (id: string) =>
  ({ to, message }: Sent): boolean =>
    to === id && message.type === 'appendEntries' && message.entries.length > 0

const lossOf = (cluster: TestCluster, peer: string) =>
  cluster
    .node('a')
    .status()
    .peers.find(({ id }) => id === peer)?.lostEntries

describe('a member with a rolled-back disk', () => {
  const LOSS = "'b' has lost entries 4 to 8, which it had acknowledged: its disk was rolled back or loses writes"

  /** Returns a cluster whose leader has detected the loss, with the repair messages being dropped. */
  async function underRepair() {
    const setup = await watched()
    const { cluster } = setup
    await write(cluster, 2)
    const putBack = copyDisk(cluster)
    await write(cluster, 5)
    // Longer than a member may lag before it is reported as too slow.
    await cluster.clock.run(31_000)
    await putBack()
    const isEntryFour = ({ message }: Sent) => message.type === 'appendEntries' && message.prevLogIndex <= 3
    cluster.network.isLost = (sent) => bringsEntriesTo('b')(sent) && isEntryFour(sent)
    await cluster.clock.run(500)
    return setup
  }

  test('a member whose disk was rolled back is reported as having lost entries, not as slow, while the leader repairs it', {
    tags: 'slow',
  }, async () => {
    const { cluster, said, metric } = await underRepair()
    expect(said('a', /forgotten|repaired/)).toEqual([`warn ${LOSS}. It is being repaired`])
    expect(lossOf(cluster, 'b')).toEqual({ firstIndex: 4, lastIndex: 8, isRepaired: false })
    expect(lossOf(cluster, 'c')).toBeNull()
    expect(cluster.node('b').status().explanation).toContain('it has applied 3 of 8 entries')
    expect(findingsOf(cluster.node('a'))).toMatchObject([
      { kind: 'lostEntries', severity: 'warning', cause: `${LOSS}.`, members: ['b'] },
    ])
    expect([await metric('lost_entries', 'b'), await metric('rollbacks_total', 'b')]).toEqual([5, 1])
    expect([await metric('lost_entries', 'c'), await metric('rollbacks_total', 'c')]).toEqual([0, 0])
    expect((await renderPage(cluster.node('a'))).words).toMatch(/ b b:1 State Being repaired voter /)
  })

  test('after the leader has restored the entries that a member lost in a disk rollback, diagnose() reports the incident only as advice', {
    tags: 'slow',
  }, async () => {
    const { cluster, said, metric } = await underRepair()
    cluster.network.heal()
    await cluster.clock.run(500)
    expect(said('a', /forgotten|repaired/).slice(1)).toEqual(["info 'b' is repaired: it has entries 4 to 8 again"])
    expect(lossOf(cluster, 'b')).toEqual({ firstIndex: 4, lastIndex: 8, isRepaired: true })
    expect(findingsOf(...nodesOf(cluster))).toMatchObject([{ kind: 'lostEntries', severity: 'advice', members: ['b'] }])
    expect([await metric('lost_entries', 'b'), await metric('rollbacks_total', 'b')]).toEqual([0, 1])
    const { words } = await renderPage(cluster.node('a'))
    expect(words).toContain('The cluster is healthy')
    expect(words).toContain("Advice: 'b' had lost entries 4 to 8 and is repaired")
  })

  test("a member's rollback counter is dropped from the metrics when the member is removed", {
    tags: 'slow',
  }, async () => {
    const { cluster, metric } = await underRepair()
    await cluster.settled(cluster.node('a').removeMember('b'))
    expect([await metric('rollbacks_total', 'b'), await metric('rollbacks_total', 'c')]).toEqual([undefined, 0])
  })
})

describe('a voter that lacks committed entries', () => {
  const WAITS = /Entries up to 6 were committed, and this node lacks some of them/

  /** 'c' learns that entries 2 to 6 are committed, but receives none of them. */
  async function lagging() {
    const setup = await watched()
    const putBack = copyDisk(setup.cluster)
    setup.cluster.network.isLost = bringsEntriesTo('c')
    await write(setup.cluster, 5)
    return { ...setup, putBack }
  }

  /** Only 'a' has the committed entries, and 'a' is down. */
  async function standingStill() {
    const setup = await lagging()
    await setup.cluster.node('a').stop({ transferMs: 0 })
    await setup.putBack()
    setup.cluster.network.heal()
    await setup.cluster.clock.run(3_000)
    return setup
  }

  test('a voter that is missing committed entries reports this in its log, status and error messages until a node with those entries restarts', async () => {
    const { cluster, said, standstillAt } = await standingStill()
    const c = cluster.node('c')
    expect(said('c', WAITS)).toEqual([expect.stringMatching(/^warn .* Start or reconnect 'a', .* Don't restart this/)])
    expect(c.status()).toMatchObject({ standstill: { commitIndex: 6, toldBy: 'a' } })
    expect(c.status().explanation).toMatch(WAITS)
    expect(c.status().explanation).toContain('accept the loss with helios-raft recover.')
    expect(cluster.node('b').status().standstill).toBeNull()
    expect([await standstillAt('b'), await standstillAt('c')]).toEqual([0, 1])
    const error = await cluster.settled(errorOf(c.propose(bytes(1), { timeoutMs: 10 })))
    expect(error.message).toMatch(WAITS)

    await cluster.make('a').start()
    await cluster.runUntil(() => nodesOf(cluster).every((node) => node.status().ready))
    expect(c.status()).toMatchObject({ standstill: null, explanation: null })
  })

  test("diagnose() reports a single 'standstill' error when no leader can be elected because every running voter is missing committed entries", {
    tags: 'slow',
  }, async () => {
    const { cluster } = await standingStill()
    const b = cluster.node('b').status()
    const c = cluster.node('c').status()
    const connected = [
      { ...b, connected: ['c'] },
      { ...c, connected: ['b'] },
    ]
    for (const statuses of [[b, c], connected]) {
      expect(diagnose(statuses)).toMatchObject([
        {
          kind: 'standstill',
          severity: 'error',
          cause:
            "There is no leader: entries up to 6 were committed, 'b' and 'c' lack some of them, and no node can be elected without them.",
          fix: expect.stringMatching(/^Start or reconnect 'a', .* Don't restart 'c' meanwhile/),
        },
      ])
    }
    expect(diagnose(connected)[0]!.fix).toContain('accept the loss with helios-raft recover.')
    const { words } = await renderPage(cluster.node('b'), { others: (): RaftStatus[] => [c] })
    expect(words).toMatch(/ c c:1 State Waiting for a leader voter /)
  })

  test('a lagging voter does not warn of missing committed entries during an ordinary election', async () => {
    const { cluster, said } = await lagging()
    await cluster.node('a').stop({ transferMs: 0 })
    await cluster.runUntil(() => cluster.node('c').status().leader?.id === 'b')
    expect(said('c', /No leader is known/)).not.toEqual([])
    expect(said('c', WAITS)).toEqual([])
  })

  test('diagnose() reports a network partition rather than data loss when an isolated voter is missing entries that another running node has', async () => {
    const { cluster, said } = await lagging()
    cluster.network.isolate('c')
    await cluster.clock.run(2_000)
    expect(said('c', WAITS)).toHaveLength(1)
    expect(findingsOf(...nodesOf(cluster)).map(({ kind }) => kind)).toEqual(['partition'])
    cluster.network.isolate('a', 'b', 'c')
    await cluster.clock.run(2_000)
    expect(findingsOf(...nodesOf(cluster)).map(({ kind }) => kind)).toEqual(['partition'])
    expect(cluster.node('b').status().standstill).toBeNull()
  })
})

test("'Vote granted' is logged only for a requested vote, not when a node records its leader as votedFor", async () => {
  const { cluster, said } = await watched()
  cluster.network.isLost = ({ to, message }) => to === 'c' && message.type === 'requestVote'
  const before = ['a', 'c'].map((id) => said(id, /Vote granted/).length)
  await cluster.settled(cluster.node('a').transferLeadership('b'))
  await cluster.clock.run(100)
  expect(cluster.node('c').status()).toMatchObject({ currentTerm: 2, votedFor: 'b' })
  expect(['a', 'c'].map((id) => said(id, /Vote granted/).length)).toEqual([before[0]! + 1, before[1]])
})
