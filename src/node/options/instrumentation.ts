// The `instrumentation` option and its validation. The node class is a type parameter, because RaftNode imports this
// file and importing it back would create a cycle.
import { refuse, show } from '../../base/option-checks.js'

/** A started tracing span, as returned by an instrument's `span` method. */
export interface InstrumentedSpan {
  /**
   * A W3C `traceparent` that is passed as the `carrier` of this span's children, on this node and on others. Omit it for a span that isn't
   * recorded; the node then creates no child spans.
   */
  readonly carrier?: string | undefined
  /** Ends the span, with an error if the operation failed. */
  end(error?: unknown): void
}

/** An instrument that observes a node of class `Node`: see `Instrumentation`. */
export interface InstrumentFor<Node> {
  /** The name used in log lines. */
  readonly name: string
  /** Called once, at the end of the node's constructor. If it returns a function, that function is called once, after `stop`. */
  attach?(node: Node): (() => void) | void
  /**
   * Increments a counter by `delta`. One of the labels is `node`, the id of the node; docs/how-to/watch-a-cluster.md lists the metric names and
   * the other labels. If this throws, the instrument is not called again.
   */
  count?(name: string, delta: number, labels: Readonly<Record<string, string>>): void
  /** Like `count`, but records a measured value. Times are in seconds. */
  observe?(name: string, value: number, labels: Readonly<Record<string, string>>): void
  /** Whether `span` is also called for individual messages. This produces many spans. @defaultValue false */
  readonly perMessage?: boolean | undefined
  /**
   * Starts a span for an operation such as a proposal; docs/how-to/watch-a-cluster.md lists the names and attributes.
   * `carrier` identifies the parent span. It is undefined for a client call, whose parent is the currently active span,
   * and empty for work that the node starts itself. An instrument whose `span` throws is not called again.
   */
  span?(name: string, attributes: Readonly<Record<string, string | number>>, carrier?: string): InstrumentedSpan
}

/** Checks the list, and copies it. @throws RaftError RAFT_INVALID_OPTION */
export function resolveInstrumentation<Node>(
  list: readonly InstrumentFor<Node>[] = [],
): readonly InstrumentFor<Node>[] {
  if (!Array.isArray(list)) refuse(`instrumentation is ${show(list)}: give a list`)
  for (const each of list as readonly unknown[]) {
    const { name, attach } = (typeof each === 'object' && each !== null ? each : {}) as Partial<InstrumentFor<Node>>
    if (typeof name !== 'string') refuse(`instrumentation contains ${show(each)}: give objects with a name and attach`)
    if (attach !== undefined && typeof attach !== 'function') {
      refuse(`attach of '${name}' is ${show(attach)}: give a function`)
    }
  }
  return Object.freeze([...list])
}
