// Loads the Prometheus alert rules and Grafana dashboards from `examples/atlas-kv/deploy/monitoring`.
import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { parse } from 'yaml'
import type { DashboardFile } from './grafana-dashboard.js'

export const MONITORING: string = fileURLToPath(new URL('../../../deploy/monitoring/', import.meta.url))
const DASHBOARDS = `${MONITORING}grafana/dashboards/`

export interface Rule {
  readonly alert: string
  readonly expr: string
  readonly annotations: Readonly<Record<string, string>>
}

/** Dashboards by file name, without the extension. */
export const dashboards: ReadonlyMap<string, DashboardFile> = new Map(
  readdirSync(DASHBOARDS)
    .filter((name) => name.endsWith('.json'))
    .map((name) => [name.replace('.json', ''), JSON.parse(readFileSync(DASHBOARDS + name, 'utf8'))]),
)

const { groups } = parse(readFileSync(`${MONITORING}alerts.yml`, 'utf8')) as { groups: { rules: Rule[] }[] }
export const rules: readonly Rule[] = groups.flatMap((group) => group.rules)

/** Every PromQL expression, with the panel or alert that contains it. */
export const expressions: readonly (readonly [where: string, expression: string])[] = [
  ...[...dashboards].flatMap(([name, { panels }]) =>
    panels.flatMap(({ title, targets }) =>
      targets.map(({ refId, expr }) => [`${name}: ${title}, ${refId}`, expr] as const),
    ),
  ),
  ...rules.map(({ alert, expr }) => [`alert ${alert}`, expr] as const),
]
