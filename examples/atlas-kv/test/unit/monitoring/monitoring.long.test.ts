// Checks dashboards and alerts against what exists: the metrics, Grafana's types, and the pages that alerts link to.
import { existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { parseEnv } from 'node:util'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { resolveAtlasOptions } from '../../../src/config/options.js'
import { addAtlasMetrics } from '../../../src/metrics/atlas-metrics.js'
import { nodeMetrics } from '../../../src/metrics/registry.js'
import { promtool } from '../../support/prometheus-tools.js'
import { has } from '../../../../../test/support/facilities.js'
import { namesIn, tableWith } from '../../../../../test/unit/docs/pages.js'
import { dashboards, expressions, MONITORING, rules } from './files.js'

/** Metrics that Prometheus itself provides. */
const OWN = ['up', 'ALERTS']

function metricNames(): ReadonlySet<string> {
  const { register } = nodeMetrics('n1')
  addAtlasMetrics(register, { version: '1' } as never)
  const names = register.getMetricsAsArray().flatMap((metric) => {
    // A metric's TypeScript type doesn't expose its metric type.
    const isHistogram = 'buckets' in metric
    return isHistogram ? ['_bucket', '_sum', '_count'].map((ending) => metric.name + ending) : [metric.name]
  })
  return new Set([...names, ...OWN])
}

/** Returns the metric names in an expression: everything that isn't a function, operator, label, string or duration. */
function metricsIn(expression: string): readonly string[] {
  const rest = expression
    .replaceAll(/"[^"]*"|\{[^}]*\}|\[[^\]]*\]/g, ' ')
    .replaceAll(/\b(by|without|on|ignoring) *\([^)]*\)/g, ' ')
  return [...rest.matchAll(/\b([a-zA-Z_]\w*)\b(?! *\()/g)]
    .map(([, name = '']) => name)
    .filter((name) => !['and', 'or', 'unless', 'bool', 'offset'].includes(name))
}

describe('dashboards and alerts', () => {
  const names = metricNames()

  it.each(expressions)('%s queries only metrics that exist', (_, expression) => {
    const asked = metricsIn(expression)
    expect(asked.filter((name) => !names.has(name))).toEqual([])
    expect(asked).not.toEqual([])
  })

  it('the dashboard check extracts every metric name from a PromQL expression, including names of metrics that the server does not export', () => {
    const expression = 'sum by (job) (rate(raft_gone_total{node="n"}[5m])) / on(job) raft_state and up == bool 1'
    expect(metricsIn(expression)).toEqual(['raft_gone_total', 'raft_state', 'up'])
    expect(names.has('raft_gone_total')).toBe(false)
  })
})

describe('dashboards', () => {
  it("each dashboard's uid matches its file name, so it opens at /d/NAME", () => {
    expect([...dashboards.keys()].sort()).toEqual(['raft-cluster', 'raft-node', 'raft-performance'])
    for (const [name, { uid }] of dashboards) expect(uid).toBe(name)
  })
})

describe('docker-compose', () => {
  const read = (file: string) => readFileSync(MONITORING + file, 'utf8')
  const { services } = parse(read('../docker-compose.yml'), { merge: true }) as {
    services: Record<string, { profiles?: readonly string[]; env_file?: string; ports?: readonly string[] }>
  }
  const nodes = Object.keys(services).filter((name) => name.startsWith('helios-'))

  it("in the Docker Compose setup, Prometheus scrapes every node and Grafana's data sources point to services that exist", () => {
    const { scrape_configs: jobs } = parse(read('prometheus.yml')) as {
      scrape_configs: { job_name: string; static_configs: { targets: string[] }[] }[]
    }
    const [
      {
        job_name: name,
        static_configs: [{ targets } = { targets: [] }],
      } = { job_name: '', static_configs: [] },
    ] = jobs
    expect([name, targets]).toEqual(['atlas', nodes.map((node) => `${node}:8080`)])
    const { datasources } = parse(read('grafana/datasources/datasources.yml')) as { datasources: { url: string }[] }
    for (const { url } of datasources) expect(services[new URL(url).hostname]?.profiles).toEqual(['monitoring'])
  })

  it("the Docker Compose nodes export OpenTelemetry traces only when the 'monitoring' profile is enabled", () => {
    for (const node of nodes) {
      const file = services[node]?.env_file ?? ''
      const given = (profile: string) => parseEnv(read(`../${file.replace('${COMPOSE_PROFILES:-alone}', profile)}`))
      expect(given('alone')).toEqual({})
      const { OTEL_EXPORTER_OTLP_ENDPOINT: collector = '', ...settings } = given('monitoring')
      expect(services[new URL(collector).hostname]?.ports).toEqual(['127.0.0.1:16686:16686'])
      expect(resolveAtlasOptions([], settings)).toMatchObject({ tracesMessages: true })
    }
  })
})

describe('alerts', () => {
  it('every alert has a summary, a fix and a link to an existing docs section', () => {
    for (const { alert, annotations } of rules) {
      const { summary = '', fix = '', page = '' } = annotations
      expect([alert, summary.length > 30, fix.length > 30]).toEqual([alert, true, true])
      const [file = '', heading = ''] = page.split('#')
      const path = fileURLToPath(new URL(`../../../../../${file}`, import.meta.url))
      expect([page, existsSync(path)]).toEqual([page, true])
      const headings = [...readFileSync(path, 'utf8').matchAll(/^#+ (.+)$/gm)].map(([, text = '']) => slugOf(text))
      if (heading !== '') expect(headings).toContain(heading)
    }
  })

  it('every metric that the monitoring guide says to alert on is used by an alert rule', () => {
    // The alerts are the page's first table that has this metric.
    const alerts = tableWith('docs/how-to/watch-a-cluster.md', 'raft_diverged')
    const metrics = alerts.flatMap(([condition]) => namesIn(condition)).filter((name) => name.startsWith('raft_'))
    expect(metrics.filter((name) => !rules.some(({ expr }) => expr.includes(name)))).toEqual([])
  })

  it.runIf(has('prometheus'))('every alert fires and resolves in its promtool unit tests', () => {
    const { status, said } = promtool(['test', 'rules', `${MONITORING}alerts.test.yml`])
    expect([status, said]).toEqual([0, expect.stringContaining('SUCCESS')])
    const tests = readFileSync(`${MONITORING}alerts.test.yml`, 'utf8')
    for (const { alert } of rules) {
      expect(tests).toMatch(new RegExp(`alertname: ${alert}\n +exp_alerts:\n`))
      expect(tests).toMatch(new RegExp(`alertname: ${alert}\n +exp_alerts: \\[\\]\n`))
    }
  })
})

/** Returns a heading's anchor as GitHub generates it. */
function slugOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\w\- ]/g, '')
    .replaceAll(' ', '-')
}
