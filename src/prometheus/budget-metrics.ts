// The metrics of a cluster's budgets, which limit how much data of each kind it stores. A node that wasn't started by
// `openCluster` has no samples. Their only label is the name of the budget, so no text of the application or its users
// reaches Prometheus.
import { Counter, Gauge } from 'prom-client'
import { type BudgetReading, usageOfNode } from '../node/reporting/budget-usage.js'
import type { Labels, Shape } from './shape.js'

interface Source {
  readonly node: object
  readonly labels: Labels
}

const METRICS: readonly (readonly [name: string, field: keyof BudgetReading, help: string])[] = [
  ['raft_budget_used_ratio', 'ratio', 'The used share of the closest limit of a budget'],
  ['raft_budget_used_bytes', 'bytes', 'Bytes that a budget holds'],
  ['raft_budget_limit_bytes', 'maxBytes', 'Bytes that a budget may hold'],
  ['raft_budget_used_items', 'items', 'Keys, counters, jobs or names that a budget holds'],
  ['raft_budget_limit_items', 'maxItems', 'Items that a budget may hold'],
  ['raft_budget_evicted_total', 'evicted', 'Items that a budget has evicted since this process joined'],
  ['raft_budget_refused_total', 'refused', 'Items that a budget has refused since this process joined'],
]

/**
 * Creates the budget metrics.
 * @param shapeOf - returns the configuration of a metric, given its name, its help text and its extra labels
 */
export function makeBudgetMetrics(
  shapeOf: (name: string, help: string, own: readonly string[]) => Shape,
  sources: () => Iterable<Source>,
): void {
  // Prefix the label `budget` with `raft_` if the application already uses a label of that name.
  const label = shapeOf('', '', []).labelNames.includes('budget') ? 'raft_budget' : 'budget'
  for (const [name, field, help] of METRICS) {
    function collect(this: Counter | Gauge): void {
      this.reset()
      for (const { node, labels } of sources()) {
        for (const [budget, { [field]: value }] of Object.entries(usageOfNode.get(node)?.() ?? {})) {
          if (value !== null) this.inc({ ...labels, [label]: budget }, value)
        }
      }
    }
    const shape = { ...shapeOf(name, help, [label]), collect }
    if (name.endsWith('_total')) new Counter(shape)
    else new Gauge(shape)
  }
}
