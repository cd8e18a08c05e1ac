// The counters and histograms that a node pushes as events happen. Each has at most one label of its own, with low
// cardinality.
import { Counter, Histogram } from 'prom-client'
import type { Labels, Shape } from './shape.js'

/** Latency buckets, from 0.1 ms (a fast disk) to the longest that a client typically waits. */
const SECONDS = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]
/** Buckets for elections, which usually take less than two seconds. */
const ELECTION_SECONDS = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2, 5, 10, 30, 60]

interface Kind {
  readonly name: string
  readonly help: string
  readonly label?: string
  /** Label values to initialize to zero. A series that first appears with an event shows no rate for that event. */
  readonly values?: readonly string[]
  readonly buckets?: number[]
}

const COUNTERS: readonly Kind[] = [
  {
    name: 'raft_proposals_failed_total',
    help: 'Proposals of this node that ended with an error',
    label: 'code',
    values: ['RAFT_NO_LEADER', 'RAFT_LEADERSHIP_LOST', 'RAFT_TIMEOUT', 'RAFT_OVERLOADED'],
  },
  {
    name: 'raft_unplanned_elections_total',
    help: 'Elections that this node began after a timeout, or caused by giving up its leadership because of a fault',
  },
  { name: 'raft_batched_commands_total', help: 'Applied commands that shared a log entry with an earlier one' },
  {
    name: 'raft_reads_total',
    help: 'Reads on this node, by consistency level',
    label: 'consistency',
    values: ['linearizable', 'lease', 'local'],
  },
  {
    name: 'raft_peer_rollbacks_total',
    help: 'Times that this node, as the leader, found that the peer had lost acknowledged entries',
    label: 'peer',
  },
  { name: 'raft_log_repairs_total', help: 'Times that this node discarded damaged log entries that a snapshot covers' },
]

const HISTOGRAMS: readonly Kind[] = [
  {
    name: 'raft_proposal_seconds',
    help: 'Proposal latency from call to result; sampled one proposal at a time',
  },
  {
    name: 'raft_proposal_stage_seconds',
    help: 'Latency of each stage of the sampled proposals',
    label: 'stage',
    values: ['queue', 'append', 'write', 'commit', 'apply'],
  },
  { name: 'raft_log_write_seconds', help: 'Duration of log writes to disk' },
  {
    name: 'raft_election_seconds',
    help: 'Time from when this node lost its leader until it won the election',
    buckets: ELECTION_SECONDS,
  },
]

interface RegisteredMetric<Metric> {
  readonly metric: Metric
  readonly kind: Kind
  /** The values seen so far for this metric's own label. */
  readonly values: Set<string>
}

export class EventMetrics {
  readonly #counters: ReadonlyMap<string, RegisteredMetric<Counter>>
  readonly #histograms: ReadonlyMap<string, RegisteredMetric<Histogram>>
  /** The current peers of each node, by node key. */
  readonly #peers = new Map<string, readonly string[]>()

  constructor(shapeOf: (name: string, help: string, own: readonly string[]) => Shape) {
    const shape = ({ name, help, label }: Kind): Shape => shapeOf(name, help, label === undefined ? [] : [label])
    const registered = <Metric>(kind: Kind, metric: Metric): readonly [string, RegisteredMetric<Metric>] => {
      return [kind.name, { metric, kind, values: new Set(kind.values) }]
    }
    this.#counters = new Map(COUNTERS.map((kind) => registered(kind, new Counter(shape(kind)))))
    this.#histograms = new Map(
      HISTOGRAMS.map((kind) => registered(kind, new Histogram({ ...shape(kind), buckets: kind.buckets ?? SECONDS }))),
    )
  }

  /** Initializes the series of a new node to zero. */
  begin(labels: Labels): void {
    for (const { metric, kind } of this.#counters.values()) {
      for (const each of eachOf(labels, kind, kind.values)) metric.inc(each, 0)
    }
    for (const { metric, kind } of this.#histograms.values()) {
      for (const each of eachOf(labels, kind, kind.values)) metric.zero(each)
    }
  }

  /** Updates a node's per-peer series, removing those of former peers. */
  setPeers(key: string, labels: Labels, peers: readonly string[]): void {
    this.#peers.set(key, peers)
    const listed = new Set([...this.#peers.values()].flat())
    for (const { metric, kind, values } of this.#counters.values()) {
      if (kind.label !== 'peer') continue
      for (const peer of values) {
        if (!peers.includes(peer)) metric.remove({ ...labels, peer })
        // Drop peer ids that no node lists any more. They would pile up if processes keep joining under new ids.
        if (!listed.has(peer)) values.delete(peer)
      }
      for (const peer of peers) this.count(kind.name, 0, { ...labels, peer })
    }
  }

  /** Increments a counter. Unknown metric names are ignored. */
  count(name: string, delta: number, labels: Labels): void {
    const registered = this.#counters.get(name)
    if (registered === undefined) return
    recordLabelValue(registered, labels)
    registered.metric.inc(labels, delta)
  }

  observe(name: string, value: number, labels: Labels): void {
    const registered = this.#histograms.get(name)
    if (registered === undefined) return
    recordLabelValue(registered, labels)
    registered.metric.observe(labels, value)
  }

  /** Removes all series of a node that has stopped. */
  forget(key: string, labels: Labels): void {
    this.#peers.delete(key)
    for (const { metric, kind, values } of [...this.#counters.values(), ...this.#histograms.values()]) {
      for (const each of eachOf(labels, kind, values)) metric.remove(each)
    }
  }
}

function recordLabelValue({ kind: { label }, values }: RegisteredMetric<unknown>, labels: Labels): void {
  if (label !== undefined) values.add(labels[label] ?? '')
}

/** Returns the label set of each of a node's series for this metric. */
function eachOf(labels: Labels, { label }: Kind, values: Iterable<string> = []): readonly Labels[] {
  return label === undefined ? [labels] : Array.from(values, (value) => ({ ...labels, [label]: value }))
}
