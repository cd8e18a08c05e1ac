// helios-raft/prometheus: exports a node's metrics to a registry of prom-client, which the user installs.
import { type OpenMetricsContentType, type Registry, register as globalRegistry } from 'prom-client'
import type { Instrumentation } from '../node/raft-node.js'
import { INTERNALS } from '../node/runtime/internals.js'
import { checkGivenKeys, checkMethods, checkObject, refuse, show } from '../base/option-checks.js'
import { processWide } from '../base/process-wide.js'
import { RaftMetrics } from './raft-metrics.js'
import { type AnyRegistry, type Labels, type NodeParts, OWN_LABELS } from './shape.js'

/** Options of `prometheusInstrumentation`. */
export interface PrometheusOptions {
  /** The registry for the metrics. Several nodes may share one. @defaultValue the global registry of prom-client */
  register?: Registry | Registry<OpenMetricsContentType> | undefined
  /** Extra labels for each sample. Nodes that share a registry need the same label names. @defaultValue none */
  labels?: Readonly<Record<string, string>> | undefined
}

const KEYS = ['register', 'labels']
/** Names that begin with two underscores belong to Prometheus. */
const LABEL_NAME = /^(?!__)[a-zA-Z_][a-zA-Z0-9_]*$/
const metricsOf = processWide('metrics', () => new WeakMap<AnyRegistry, RaftMetrics>())

/**
 * Registers a node's `raft_…` metrics in a prom-client registry, each with a `node` label. Add it to the
 * `instrumentation` of one or more nodes. docs/how-to/watch-a-cluster.md lists the metrics.
 * @throws RaftError RAFT_INVALID_OPTION; Error when the registry has other metrics with these names
 */
export function prometheusInstrumentation(options: PrometheusOptions = {}): Instrumentation {
  checkObject('the argument of prometheusInstrumentation', options, '{ register, labels }')
  checkGivenKeys(options, KEYS, 'option of prometheusInstrumentation')
  const { register = globalRegistry, labels = {} } = options
  checkMethods('register', register, ['registerMetric', 'getSingleMetric'])
  const own = checkLabels(labels)
  const metrics = metricsIn(register, Object.keys(own).sort())
  // The `[INTERNALS]` hook receives a node's parts right after `attach`, so they belong to the node attached last.
  let attached: NodeParts = {}
  const instrumentation: Instrumentation & { readonly [INTERNALS]: (parts: NodeParts) => void } = {
    name: 'prometheus',
    attach: (node) => {
      const parts: NodeParts = {}
      attached = parts
      return metrics.watch(node, { node: node.id, ...own }, () => countsOf(parts.transport), parts)
    },
    [INTERNALS]: (parts) => {
      Object.assign(attached, parts)
    },
    count: (name, delta, labels) => metrics.told.count(name, delta, { ...labels, ...own }),
    observe: (name, value, labels) => metrics.told.observe(name, value, { ...labels, ...own }),
  }
  return instrumentation
}

/** Returns the transport's `counters`, if it has any, as TcpTransport does. */
function countsOf(transport: object | undefined): Readonly<Record<string, number>> {
  const { counters } = (transport ?? {}) as { readonly counters?: unknown }
  if (typeof counters !== 'object' || counters === null) return {}
  return Object.fromEntries(Object.entries(counters).filter(([, count]) => Number.isSafeInteger(count) && count >= 0))
}

function checkLabels(labels: unknown): Labels {
  const given = checkObject('labels', labels, "an object such as { cluster: 'orders' }")
  for (const [name, value] of Object.entries(given)) {
    if (!LABEL_NAME.test(name)) refuse(`labels has the name ${show(name)}: use letters, digits and _`)
    if (OWN_LABELS.includes(name)) refuse(`labels has '${name}', which the metrics have already: use another name`)
    if (typeof value !== 'string') refuse(`labels.${name} is ${show(value)}: use a string`)
  }
  return { ...given } as Labels
}

function metricsIn(register: AnyRegistry, labelNames: readonly string[]): RaftMetrics {
  const held = metricsOf.get(register)
  // Register the metrics again if the registry was cleared.
  if (held === undefined || register.getSingleMetric('raft_term_current') === undefined) {
    const made = new RaftMetrics(register, labelNames)
    metricsOf.set(register, made)
    return made
  }
  if (held.labelNames.join() !== labelNames.join()) {
    const [known, given] = [held.labelNames, labelNames].map((names) => names.join(', ') || 'none')
    refuse(`labels are ${given}, and on this registry ${known}: give each node the same names, or its own registry`)
  }
  return held
}
