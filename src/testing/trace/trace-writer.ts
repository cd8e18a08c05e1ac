// Writes the full trace of a simulation: a header, then one line for each core step, each sent message and each process
// event, in order. Created only when a trace is requested.
import type { CoreEvent, CoreView, Message, NodeId, Output } from '../../core/index.js'
import type { CoreStart } from '../../node/runtime/internals.js'
import { encodeEvent, encodeMessage } from './event-codec.js'
import { StepDescriber } from './step-describer.js'
import { type StepBody, type TraceFields, type TraceHeader, WORLD } from './format.js'

/**
 * Kinds of events that get no generic trace line: they either have a more detailed line of their own, or carry no
 * information, such as process wake-ups.
 */
const OMITTED_KINDS: ReadonlySet<string> = new Set([
  'step',
  'send',
  'receive',
  'peerStatus',
  'timer',
  'message',
  'disk',
  'call',
])

export class TraceWriter {
  readonly #sink: (line: string) => void
  /** For each running node, the `StepDescriber` that turns its core's steps into trace lines. */
  readonly #cores = new Map<NodeId, StepDescriber>()
  #number = 1

  /** @param sink - receives each line, without the line feed */
  constructor(sink: (line: string) => void, header: TraceHeader) {
    this.#sink = sink
    sink(JSON.stringify(header))
  }

  /** Records the creation of a core. */
  init(atMs: number, node: NodeId, start: CoreStart, state: CoreView): void {
    const core = new StepDescriber()
    this.#cores.set(node, core)
    for (const body of core.init(start, state)) this.#write(atMs, node, body)
  }

  /** Writes the trace lines for one event that a node's core has processed. */
  step(atMs: number, node: NodeId, event: CoreEvent, output: Output, state: CoreView): void {
    const bodies = this.#cores.get(node)?.step(event, output, state) ?? []
    for (const body of bodies) this.#write(atMs, node, body)
  }

  /** Records an event on which a core assertion failed. The core's state afterwards is unreliable. */
  failed(atMs: number, node: NodeId, event: CoreEvent, output: Output): void {
    const joins = this.#cores.get(node)?.hasLast(output) ?? false
    this.#write(atMs, node, { step: 'failed', event: encodeEvent(event), joins, state: this.#stateOf(node) })
  }

  /** Records a sent message. */
  send(atMs: number, node: NodeId, to: NodeId, message: Message): void {
    this.#write(atMs, node, { step: 'send', to, message: encodeMessage(message), state: this.#stateOf(node) })
  }

  /** Records any other event. */
  record(atMs: number, node: string, kind: string, fields: TraceFields): void {
    if (OMITTED_KINDS.has(kind)) return
    if (kind === 'crash' || kind === 'start') this.#cores.delete(node)
    if (node === WORLD) this.#write(atMs, node, worldBody(kind, fields))
    else this.#write(atMs, node, { step: nameOf(kind, fields), ...fields, state: this.#stateOf(node) })
  }

  /** Writes the last line. A trace without it is truncated. */
  end(atMs: number, end: { readonly violation: string | null; readonly traceHash: string }): void {
    this.#write(atMs, WORLD, { step: 'end', ...end })
  }

  #stateOf(node: NodeId): unknown {
    return this.#cores.get(node)?.state ?? null
  }

  #write(atMs: number, node: string, body: StepBody): void {
    this.#number += 1
    this.#sink(JSON.stringify({ number: this.#number, atMs, node, ...body }))
  }
}

function nameOf(kind: string, { incarnation }: TraceFields): string {
  if (kind === 'start') return incarnation === 1 ? 'start' : 'restart'
  return kind === 'applied' ? 'stateMachineApplied' : kind
}

function worldBody(kind: string, fields: TraceFields): StepBody {
  const { fault } = fields
  return typeof fault === 'string' ? { step: kind, fault: JSON.parse(fault) as unknown } : { step: kind, ...fields }
}
