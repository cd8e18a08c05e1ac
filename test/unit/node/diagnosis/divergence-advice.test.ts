// No short text gives repair steps for a divergence: a restart before the manual's snapshot destroys the right state.
import { createStateMachine, diagnose, type RaftError } from 'helios-raft'
import { expect, test } from 'vitest'
import { SupervisedCluster } from '../../../support/supervised-cluster.js'
import { read } from '../../docs/references.js'

function expectOnlyReferral(text: string | undefined): void {
  expect(text).toMatch(/Keep a copy of each member's data, and restart nothing.*state-machine\.md#detect-divergence/s)
  expect(text).not.toMatch(/same program|compact|empty|\b(remove|replace|add|start)\b/i)
}

/** 'c' applies another rule than the others. */
async function diverge(onDivergence: 'report' | 'stop'): Promise<{ cluster: SupervisedCluster; errors: RaftError[] }> {
  const cluster = await new SupervisedCluster(undefined, (id) => ({
    onDivergence,
    stateMachine: createStateMachine({
      initialState: { cents: 0 },
      apply: (state, price: number) => (state.cents += id === 'c' ? 0.9 * price : price),
      digest: ({ cents }) => String(cents),
    }),
  })).create()
  const errors: RaftError[] = []
  cluster.node('c').on('fatal', (error) => errors.push(error))
  await cluster.clock.settle(cluster.leader.propose(1_000))
  await cluster.pass(35_000)
  return { cluster, errors }
}

test('the finding for a divergence only says to keep a copy, restart nothing and follow the manual', async () => {
  const { cluster } = await diverge('report')
  expectOnlyReferral(cluster.findings.find(({ kind }) => kind === 'diverged')?.fix)
})

test('while a divergence is reported, diagnose does not advise starting or replacing a member that is down', async () => {
  const { cluster } = await diverge('report')
  await cluster.kill('c')
  await cluster.pass(2_000)
  expectOnlyReferral(cluster.findings.find(({ kind }) => kind === 'down')?.fix)
})

test("the error of onDivergence: 'stop' gives no repair steps, and the finding for that node defers to it", async () => {
  const { cluster, errors } = await diverge('stop')
  expectOnlyReferral(errors[0]?.message)
  expect(cluster.findings.find(({ kind }) => kind === 'failed')).toMatchObject({
    cause: expect.stringContaining('restart nothing'),
    fix: "Do what the error says before you start 'c' again.",
  })
})

test("the finding for a member that has stopped unseen by the new leader says not to start it after the error of 'stop'", async () => {
  const { cluster, errors } = await diverge('stop')
  const others = ['a', 'b'].map((id) => ({ ...cluster.node(id).status(), divergence: null }))
  expect(errors[0]?.message).toContain('had a different state')
  expect(diagnose(others).find(({ kind }) => kind === 'down')?.fix).toMatch(
    /had a different state, don't start or replace it.*#detect-divergence/,
  )
})

test('the troubleshooting table and the alert for a divergence link to the repair steps', () => {
  const row = /^\| `diverged` .*/m.exec(read('docs/how-to/find-what-is-wrong.md'))?.[0]
  expect(row).toContain('state-machine.md#detect-divergence')
  const alerts = read('examples/atlas-kv/deploy/monitoring/alerts.yml')
  expectOnlyReferral(/alert: RaftDiverged.*?page: \S+/s.exec(alerts)?.[0])
})
