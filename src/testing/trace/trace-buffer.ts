// Buffers the trace of one run in memory, for a SimulationFailure. It keeps the start of the trace, up to a limit,
// because a replay has to begin at the first line.
import { SIMULATION_EPOCH_MS } from '../world/virtual-clock.js'
import { traceHeader } from './format.js'
import { TraceWriter } from './trace-writer.js'

/** Maximum number of trace lines kept for a failure. Later lines are dropped. */
const MAX_TRACE_LINES = 100_000

export class TraceBuffer {
  readonly writer: TraceWriter
  readonly #lines: string[] = []

  constructor(run: { readonly seed: bigint; readonly cluster: unknown }) {
    const described = { source: 'simulate', seed: String(run.seed), bug: null, cluster: run.cluster ?? null } as const
    const sink = (line: string): void => {
      if (this.#lines.length < MAX_TRACE_LINES) this.#lines.push(line)
    }
    this.writer = new TraceWriter(sink, traceHeader({ ...described, epochMs: SIMULATION_EPOCH_MS }))
  }

  /** The trace as NDJSON. */
  get text(): string {
    return this.#lines.join('\n')
  }
}
