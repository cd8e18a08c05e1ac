// The metrics that a node reports by itself: what it counts, and what it measures. Each has at most one label of its
// own, with few values.
import { Counter, Histogram } from 'prom-client'
import type { Labels, Shape } from './shape.js'

/** From a tenth of a millisecond, a fast disk, to what a client waits for at most. */
const SECONDS = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]
/** One usually takes less than two seconds. */
const ELECTION_SECONDS = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2, 5, 10, 30, 60]

interface Kind {
  readonly name: string
  readonly help: string
  readonly label?: string
  /** Label values that exist from the start. A sample that appears with its first event has no rate for that event. */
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
    name: 'raft_reads_total',
    help: 'Reads of this node by how fresh they had to be',
    label: 'consistency',
    values: ['linearizable', 'lease', 'local'],
  },
  {
    name: 'raft_peer_rollbacks_total',
    help: 'Times that this node, as the leader, found that the peer had forgotten entries which it had acknowledged',
    label: 'peer',
  },
]

const HISTOGRAMS: readonly Kind[] = [
  {
    name: 'raft_proposal_seconds',
    help: 'From the call of a proposal to its result; one after the other is timed',
  },
  {
    name: 'raft_proposal_stage_seconds',
    help: 'The stages of the same proposals',
    label: 'stage',
    values: ['queue', 'append', 'write', 'commit', 'apply'],
  },
  { name: 'raft_log_write_seconds', help: 'Writes of the log to its disk' },
  {
    name: 'raft_election_seconds',
    help: 'Time from when this node lost its leader until it won the election',
    buckets: ELECTION_SECONDS,
  },
]

interface Told<Metric> {
  readonly metric: Metric
  readonly kind: Kind
  /** Values of the label so far. */
  readonly values: Set<string>
}

export class EventMetrics {
  readonly #counters: ReadonlyMap<string, Told<Counter>>
  readonly #histograms: ReadonlyMap<string, Told<Histogram>>
  /** Of each node, by its key. */
  readonly #peers = new Map<string, readonly string[]>()

  constructor(shapeOf: (name: string, help: string, own: readonly string[]) => Shape) {
    const shape = ({ name, help, label }: Kind): Shape => shapeOf(name, help, label === undefined ? [] : [label])
    const told = <Metric>(kind: Kind, metric: Metric): readonly [string, Told<Metric>] => {
      return [kind.name, { metric, kind, values: new Set(kind.values) }]
    }
    this.#counters = new Map(COUNTERS.map((kind) => told(kind, new Counter(shape(kind)))))
    this.#histograms = new Map(
      HISTOGRAMS.map((kind) => told(kind, new Histogram({ ...shape(kind), buckets: kind.buckets ?? SECONDS }))),
    )
  }

  /** There is a node with these labels. */
  begin(labels: Labels): void {
    for (const { metric, kind } of this.#counters.values()) {
      for (const each of eachOf(labels, kind, kind.values)) metric.inc(each, 0)
    }
    for (const { metric, kind } of this.#histograms.values()) {
      for (const each of eachOf(labels, kind, kind.values)) metric.zero(each)
    }
  }

  /** The node with these labels has these peers now, and no others. */
  setPeers(key: string, labels: Labels, peers: readonly string[]): void {
    this.#peers.set(key, peers)
    const listed = new Set([...this.#peers.values()].flat())
    for (const { metric, kind, values } of this.#counters.values()) {
      if (kind.label !== 'peer') continue
      for (const peer of values) {
        if (!peers.includes(peer)) metric.remove({ ...labels, peer })
        // If processes join under new names all day, the names would pile up.
        if (!listed.has(peer)) values.delete(peer)
      }
      for (const peer of peers) this.count(kind.name, 0, { ...labels, peer })
    }
  }

  /** What this version doesn't know is left out. */
  count(name: string, delta: number, labels: Labels): void {
    const told = this.#counters.get(name)
    if (told === undefined) return
    note(told, labels)
    told.metric.inc(labels, delta)
  }

  observe(name: string, value: number, labels: Labels): void {
    const told = this.#histograms.get(name)
    if (told === undefined) return
    note(told, labels)
    told.metric.observe(labels, value)
  }

  /** The node with these labels is gone. */
  forget(key: string, labels: Labels): void {
    this.#peers.delete(key)
    for (const { metric, kind, values } of [...this.#counters.values(), ...this.#histograms.values()]) {
      for (const each of eachOf(labels, kind, values)) metric.remove(each)
    }
  }
}

function note({ kind: { label }, values }: Told<unknown>, labels: Labels): void {
  if (label !== undefined) values.add(labels[label] ?? '')
}

/** The labels of each sample of a node. */
function eachOf(labels: Labels, { label }: Kind, values: Iterable<string> = []): readonly Labels[] {
  return label === undefined ? [labels] : Array.from(values, (value) => ({ ...labels, [label]: value }))
}
