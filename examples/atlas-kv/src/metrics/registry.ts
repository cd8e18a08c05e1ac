// Creates a server's metrics registry with the Raft node and process metrics. Client metrics are added later.
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import type { Instrumentation } from 'helios-raft'
import { collectDefaultMetrics, Registry } from 'prom-client'

/**
 * prom-client gauges with counter-style names, which fail `promtool check metrics`. Other gauges report the same
 * numbers by type.
 */
const MISNAMED = ['nodejs_active_handles_total', 'nodejs_active_requests_total', 'nodejs_active_resources_total']

export interface NodeMetrics {
  readonly register: Registry
  /** Instrumentation to pass to the Raft node. */
  readonly instrumentation: Instrumentation
}

export function nodeMetrics(nodeId: string): NodeMetrics {
  const register = new Registry()
  register.setDefaultLabels({ node: nodeId })
  collectDefaultMetrics({ register })
  for (const name of MISNAMED) register.removeSingleMetric(name)
  return { register, instrumentation: prometheusInstrumentation({ register }) }
}
