// `diagnose`, the status page and the gauge name a divergence once, and blame nothing else for it. No short text gives
// repair steps: a restart before the manual's snapshot destroys the right state.
// @module-tag slow
import { createStateMachine, diagnose, type Finding, type RaftStatus } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { NODE_READINGS } from '../../../../src/prometheus/gauges.js'
import { SupervisedCluster } from '../../../support/supervised-cluster.js'
import { read } from '../../docs/references.js'
import { renderPage } from '../../status-page/page-client.js'

const GUIDE = 'docs/how-to/repair-a-divergence.md'
const COMPARED_MS = 35_000

const ledger = (rate: number) =>
  createStateMachine({ initialState: { cents: 0 }, apply: (state, price: number) => (state.cents += rate * price) })

/** Starts a cluster that 'a' leads, in which each member multiplies a price by its rate, and applies one price. */
async function charge(rates: Record<string, number>, onDivergence?: 'report'): Promise<SupervisedCluster> {
  const optionsOf = (id: string) => ({ onDivergence, stateMachine: ledger(rates[id] ?? 1) })
  const cluster = await new SupervisedCluster(undefined, optionsOf).create()
  if (cluster.leader.id !== 'a') await cluster.clock.settle(cluster.leader.transferLeadership('a'))
  await cluster.clock.settle(cluster.node('a').propose(1_000))
  await cluster.pass(COMPARED_MS)
  return cluster
}

const statusesOf = (cluster: SupervisedCluster, ids: string): RaftStatus[] =>
  [...ids].map((id) => cluster.node(id).status())

function expectOnlyReferral(text: string | undefined): void {
  expect(text).toMatch(/keep a copy of each member's data, and restart nothing.*repair-a-divergence\.md/s)
  expect(text).not.toMatch(/same program|compact|empty|recover|\b(remove|replace|add|start)\b/i)
}

function expectOnlyDivergence(findings: readonly Finding[], cause: RegExp): void {
  expect(findings).toMatchObject([{ kind: 'diverged', severity: 'error', cause: expect.stringMatching(cause) }])
  expectOnlyReferral(findings[0]!.fix)
}

/** The page of the first of these members, which asks the others. */
async function pageOf(cluster: SupervisedCluster, ids: string): Promise<string> {
  const others = () => Promise.resolve(statusesOf(cluster, ids.slice(1)))
  return (await renderPage(cluster.node(ids[0]!), { others })).words
}

function gaugesOf(cluster: SupervisedCluster): (number | null)[] {
  const gauge = NODE_READINGS.find(({ name }) => name === 'raft_diverged')!
  return statusesOf(cluster, 'abc').map((status) => gauge.read(status, {} as never))
}

describe('an outvoted member', () => {
  it('an outvoted member is one finding, whether it still answers or not', async () => {
    const cluster = await charge({ c: 0.9 })
    expectOnlyDivergence(cluster.findings, /differ in 'cents'.*a, b \| c.*'c' has stopped for that reason/)
    expectOnlyDivergence(diagnose(statusesOf(cluster, 'ab')), /'c' is outvoted and silent/)
    expectOnlyDivergence(diagnose(statusesOf(cluster, 'b')), /a, b \| c/)
    expectOnlyDivergence(diagnose(statusesOf(cluster, 'c')), /'c' has stopped, because states differ.*'cents'/)
    expect(await pageOf(cluster, 'abc')).toMatch(/working, but needs attention.*Stopped: state differs/)
    expect(await pageOf(cluster, 'ab')).toContain('Outvoted')
    expect(await pageOf(cluster, 'c')).toContain('States differ: this node has stopped')
    expect(gaugesOf(cluster)).toEqual([1, 1, 1])
  })

  it('an outvoted member is still explained by a new leader that has restarted since', async () => {
    const cluster = await charge({ c: 0.9 })
    await cluster.stop('a')
    await cluster.start('a')
    await cluster.pass(COMPARED_MS)
    if (cluster.leader.id !== 'a') await cluster.clock.settle(cluster.leader.transferLeadership('a'))
    await cluster.pass(3_000)
    expectOnlyDivergence(diagnose(statusesOf(cluster, 'a')), /'c' is outvoted and silent/)
  })

  it('an outvoted member is explained by its successor if it was the leader', async () => {
    const cluster = await charge({ a: 0.9 })
    expectOnlyDivergence(diagnose(statusesOf(cluster, 'bc')), /b, c \| a.*'a' is outvoted and silent/)
  })

  it('an outvoted member is not to be started or recovered from when another member goes down', async () => {
    const cluster = await charge({ c: 0.9 })
    await cluster.kill('b')
    await cluster.pass(5_000)
    const [diverged, noLeader, ...rest] = diagnose(statusesOf(cluster, 'a'))
    expect([diverged?.kind, rest]).toEqual(['diverged', []])
    expect(noLeader?.cause).toBe(
      "There is no leader, because a difference of states has stopped 'c', and 'b' is silent.",
    )
    expectOnlyReferral(noLeader?.fix)
    expect(cluster.node('a').status().explanation).toMatch(
      /no connection to .*states of members differ.*restart nothing/,
    )
  })

  it("an outvoted member is one finding under 'report', where it keeps running and only the leader knows", async () => {
    const cluster = await charge({ c: 0.9 }, 'report')
    expectOnlyDivergence(cluster.findings, /a, b \| c/)
    await cluster.kill('b')
    await cluster.pass(2_000)
    expectOnlyReferral(cluster.findings.find(({ kind }) => kind === 'down')?.fix)
  })
})

describe('a failed replay check', () => {
  async function rollOut(ids: string): Promise<SupervisedCluster> {
    const cluster = await charge({})
    for (const id of ids) await cluster.kill(id)
    for (const id of ids) await cluster.start(id, { stateMachine: ledger(0.9) })
    await cluster.pass(5_000)
    return cluster
  }

  it('a failed replay check is explained by the member itself, and the others advise reading its log', async () => {
    const cluster = await rollOut('c')
    expectOnlyDivergence(cluster.findings, /'c' has stopped.*replaying its log.*'cents'.*program that it ran before/)
    expect(diagnose(statusesOf(cluster, 'ab'))).toMatchObject([
      { kind: 'down', fix: expect.stringContaining(`(RAFT_DIVERGED), don't start or replace it, but follow ${GUIDE}`) },
    ])
    expect(gaugesOf(cluster)).toEqual([0, 0, 1])
  })

  it.each([
    ['bc', /^'b' and 'c' have stopped/],
    ['abc', /^'a', 'b' and 'c' have stopped/],
  ])('of %s is one finding, and no lost quorum', async (ids, cause) => {
    const cluster = await rollOut(ids)
    expectOnlyDivergence(cluster.findings, cause)
    expect(await pageOf(cluster, 'abc')).toContain('States differ: writes are refused')
  })

  it('may be why a majority is silent, so its logs come before a recovery', async () => {
    const [down] = diagnose(statusesOf(await rollOut('bc'), 'a'))
    expect(down?.fix).toMatch(/RAFT_DIVERGED.*repair-a-divergence\.md.*helios-raft recover/)
  })
})

describe('members that refuse calls', () => {
  it('members that refuse calls are one finding in a split', async () => {
    const cluster = await charge({ b: 0.8, c: 0.9 })
    expectOnlyDivergence(cluster.findings, /a \| b \| c.*'a', 'b' and 'c' refuse proposals/)
    expectOnlyDivergence(diagnose(statusesOf(cluster, 'b')), /'b' refuses proposals/)
    expect(await pageOf(cluster, 'bac')).toMatch(/States differ: writes are refused.*Leader, refusing calls/)
    expect(gaugesOf(cluster)).toEqual([1, 1, 1])
  })

  it('members that refuse calls are told apart from a member that is down, if one starts with another state', async () => {
    const cluster = await charge({})
    await cluster.kill('c')
    // A start under 'report' deletes the stored answer, so that only a comparison can find the difference.
    await cluster.kill('b')
    await cluster.start('b', { onDivergence: 'report' })
    await cluster.kill('b')
    await cluster.start('b', { stateMachine: ledger(0.9) })
    await cluster.pass(COMPARED_MS)
    const [diverged, down, ...rest] = cluster.findings
    expect(diverged?.cause).toMatch(/a \| b.* 'b' refuses proposals/)
    expect([down?.kind, down?.members, rest]).toEqual(['down', ['c'], []])
    expectOnlyReferral(down?.fix)
    expect(await pageOf(cluster, 'ba')).toContain('States differ: this node refuses writes')
  })
})

it('a member whose comparison is pending says so, and is no divergence', async () => {
  const cluster = await charge({})
  await cluster.kill('c')
  const node = await cluster.start('c')
  const seen: RaftStatus[] = []
  await cluster.clock.settle(node.waitFor((status) => seen.push(status) > 0 && status.ready))
  const pending = seen.findLast(({ comparison }) => comparison === 'pending')!
  expect(diagnose([...statusesOf(cluster, 'ab'), pending])).toMatchObject([
    { kind: 'waiting', severity: 'warning', cause: expect.stringContaining('until its state has been compared') },
  ])
  const others = () => Promise.resolve([cluster.node('b').status(), pending])
  expect((await renderPage(cluster.node('a'), { others })).words).toContain('Not compared yet')
})

it('the troubleshooting table and the alert for a divergence link to the repair steps', () => {
  const row = /^\| `diverged` .*/m.exec(read('docs/how-to/find-what-is-wrong.md'))?.[0]
  expect(row).toContain('repair-a-divergence.md')
  const alerts = read('examples/atlas-kv/deploy/monitoring/alerts.yml')
  expectOnlyReferral(/alert: RaftDiverged.*?page: \S+/s.exec(alerts)?.[0])
})
