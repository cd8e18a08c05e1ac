// Keeps the trace of a live run for saving, as far as a file that this page can open would hold it.
import { WORLD } from '../../../dist/testing/trace/format.js'
import { MAX_TRACE_BYTES } from './run.js'

const encoder = new TextEncoder()

/** Where a saved trace ends, and with which result. */
export interface TraceEnd {
  /** Number of lines to save, including the header. */
  readonly lineCount: number
  readonly atMs: number
  readonly violation: string | null
}

export class TraceRecorder {
  /** Number of lines so far, including those beyond the limit, which aren't kept. */
  lineCount = 0
  /** The simulated time at which the trace reached the limit; null while it is below. */
  fullAtMs: number | null = null
  readonly #lines: string[] = []
  readonly #maxBytes: number
  #sizeBytes = 0

  constructor(maxBytes: number = MAX_TRACE_BYTES) {
    this.#maxBytes = maxBytes
  }

  add(line: string, atMs: number): void {
    this.lineCount += 1
    if (this.fullAtMs !== null) return
    this.#sizeBytes += encoder.encode(line).length + 1
    if (this.#sizeBytes > this.#maxBytes) this.fullAtMs = atMs
    else this.#lines.push(line)
  }

  /** Returns the file for the first lines of the trace, or null if it would exceed the limit. */
  fileOf({ lineCount, atMs, violation }: TraceEnd): Blob | null {
    if (lineCount > this.#lines.length) return null
    const end = JSON.stringify({ number: lineCount + 1, atMs, node: WORLD, step: 'end', violation, traceHash: '' })
    const file = new Blob([this.#lines.slice(0, lineCount).join('\n'), `\n${end}\n`], { type: 'application/x-ndjson' })
    return file.size > this.#maxBytes ? null : file
  }
}
