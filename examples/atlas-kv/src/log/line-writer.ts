// Non-blocking log output. A stalled terminal (Ctrl-S, or a hung connection) or an unread pipe must not block the
// server or exhaust its memory. Lines that can't be written in time are dropped and counted, and the count is logged.

/** Maximum buffered output, in characters. */
const MAX_BUFFERED = 256 * 1024
/** Higher buffer limit for warnings and errors, which are rare and more important. */
const MAX_BUFFERED_WARNINGS = 4 * MAX_BUFFERED

/** The subset of a Node.js writable stream that is used here. */
interface Output {
  readonly writableLength: number
  write(text: string): unknown
  once(event: 'drain', listener: () => void): unknown
}

/** Counts of dropped log lines. */
interface DroppedCounts {
  readonly lines: number
  /** Number of dropped lines that were warnings or errors. */
  readonly warnings: number
}

/** Writes one line, which must include the trailing newline. */
export type LineWriter = (line: string, isWarning: boolean) => void

/**
 * Creates a writer that drops lines while the output's buffer is full.
 * @param lineOf - formats the line that reports the dropped counts, including the trailing newline
 */
export function lineWriter(output: Output, lineOf: (left: DroppedCounts) => string): LineWriter {
  let lines = 0
  let warnings = 0
  let isWaiting = false
  const reportDropped = (): void => {
    if (lines === 0) return
    const line = lineOf({ lines, warnings })
    lines = warnings = 0
    output.write(line)
  }
  return (line, isWarning) => {
    if (output.writableLength < (isWarning ? MAX_BUFFERED_WARNINGS : MAX_BUFFERED)) {
      // Report dropped lines first, so that the notice appears where the gap is.
      reportDropped()
      output.write(line)
      return
    }
    lines += 1
    if (isWarning) warnings += 1
    if (isWaiting) return
    isWaiting = true
    // Report on drain too, because the next line may not be logged for a long time.
    output.once('drain', () => {
      isWaiting = false
      reportDropped()
    })
  }
}

/**
 * Makes writes to a terminal non-blocking, even when the terminal is stalled. Node.js blocks on such writes and has no
 * public API to change that. Writes to a pipe never block, except on Windows.
 */
export function makeNonBlocking(stream: NodeJS.WriteStream): NodeJS.WriteStream {
  const { _handle: handle } = stream as { readonly _handle?: { setBlocking?(blocks: boolean): unknown } | null }
  if (stream.isTTY) handle?.setBlocking?.(false)
  return stream
}
