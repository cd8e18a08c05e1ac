// Monitors three nodes with TLS and passwords under load, using a real Prometheus, before and after the leader is
// killed.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, expect, it, onTestFailed } from 'vitest'
import { promtool } from '../support/prometheus-tools.js'
import { dashboards, MONITORING } from '../unit/monitoring/files.js'
import { has } from '../../../../test/support/facilities.js'
import { AtlasLoad } from './load.js'
import { AtlasCluster, cleanUp, poll, createSecuritySettings } from './atlas-process.js'
import { Prometheus } from './prometheus-process.js'

const ends: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end()
  await cleanUp()
})

async function underLoad() {
  const by = await createSecuritySettings()
  const cluster = await AtlasCluster.start([], by)
  const load = new AtlasLoad({
    clients: 4,
    ports: () => [...cluster.processes.keys()].map((id) => cluster.node(id).resp),
    connect: (port) => cluster.connect(port),
  })
  ends.push(() => load.end())
  await load.waitForMore(100)
  return { by, cluster, load }
}

/** Substitutes dashboard variables as Grafana does, for a scrape interval of one second. */
function filled(expression: string, node: string): string {
  const values: Readonly<Record<string, string>> = { $job: 'atlas', $node: node, $__rate_interval: '4s' }
  return expression.replaceAll(/\$\w+/g, (name) => {
    const value = values[name]
    if (value === undefined) throw new Error(`${expression} has ${name}, which this test doesn't know`)
    return value
  })
}

it.runIf(has('prometheus'))(
  'every dashboard panel has data under load after the leader is killed',
  { timeout: 540_000 },
  async () => {
    const { by, cluster, load } = await underLoad()
    const ports = cluster.nodes.map(({ http }) => http)
    const prometheus = await Prometheus.start(ports, by, join(MONITORING, 'alerts.yml'))
    ends.push(() => prometheus.stop())
    const leaders = async () => (await prometheus.query('raft_state == 2')).map(({ metric }) => metric['node'])
    const old = await cluster.leader()
    await poll(async () => (await leaders()).includes(old))
    await cluster.kill(old)
    await load.waitForMore(100)
    const leader = await cluster.leader()
    await poll(async () => (await leaders()).join() === leader)

    const panels = [...dashboards.values()].flatMap((dashboard) => dashboard.panels)
    const expressions = panels.flatMap(({ targets }) => targets.map(({ expr }) => filled(expr, leader)))
    let without = expressions
    onTestFailed(() => console.error('without data:', without))
    await poll(async () => {
      const answers = await Promise.all(without.map(async (each) => [each, await prometheus.query(each)] as const))
      without = answers
        .filter(([, series]) => !series.some(({ value }) => Number.isFinite(Number(value[1]))))
        .map(([each]) => each)
      return without.length === 0
    })
    expect(expressions.length).toBeGreaterThan(50)

    // The certificates of the nodes last a day here.
    const firing = await prometheus.query('ALERTS{alertstate="firing",alertname="AtlasCertificateEnds"}')
    expect(new Set(firing.map(({ metric }) => metric['file']))).toEqual(new Set(['tls-cert']))
  },
)

it.runIf(has('prometheus'))("every node's metrics pass promtool check under load", { timeout: 180_000 }, async () => {
  const { by, cluster } = await underLoad()
  for (const { http } of cluster.nodes) {
    const flags = ['-sf', '--cacert', join(by.directory, 'ca.crt'), '--user', `default:${by.password}`]
    const { stdout } = await promisify(execFile)('curl', [...flags, `https://127.0.0.1:${http}/metrics`])
    expect(stdout).toContain('raft_commits_total')
    expect(promtool(['check', 'metrics'], stdout)).toEqual({ status: 0, said: '' })
  }
})
