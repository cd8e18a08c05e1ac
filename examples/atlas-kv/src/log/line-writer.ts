// Where log lines go. A stalled terminal (Ctrl-S, or a hung connection) or a pipe that nobody reads must not block the server or fill its
// memory. Lines that can't be written in time are dropped and counted, and the count is logged.

/** Limit for buffered lines, characters. */
const MAX_WAITING = 256 * 1024
/** Warnings and errors may wait beyond that: they are few, and matter more. */
const MAX_WAITING_WARNINGS = 4 * MAX_WAITING

/** Of a stream of Node. */
interface Output {
  readonly writableLength: number
  write(text: string): unknown
  once(event: 'drain', listener: () => void): unknown
}

/** Lines that nobody will see. */
interface LeftOut {
  readonly lines: number
  /** Those among them that were warnings or errors. */
  readonly warnings: number
}

/** Takes one line with its line end. */
export type LineWriter = (line: string, isWarning: boolean) => void

/** @param lineOf - tells how many were left out, with its line end */
export function lineWriter(output: Output, lineOf: (left: LeftOut) => string): LineWriter {
  let [lines, warnings, isWaiting] = [0, 0, false]
  const tell = (): void => {
    if (lines === 0) return
    const line = lineOf({ lines, warnings })
    lines = warnings = 0
    output.write(line)
  }
  return (line, isWarning) => {
    if (output.writableLength < (isWarning ? MAX_WAITING_WARNINGS : MAX_WAITING)) {
      // In its place among the lines.
      tell()
      output.write(line)
      return
    }
    lines += 1
    if (isWarning) warnings += 1
    if (isWaiting) return
    isWaiting = true
    // The next line may be a long time coming.
    output.once('drain', () => {
      isWaiting = false
      tell()
    })
  }
}

/**
 * Lets a write to a terminal return at once, also when the terminal takes nothing. Node makes such writes wait and has no public way
 * to change it. Writes to a pipe never wait, except on Windows.
 */
export function neverWait(stream: NodeJS.WriteStream): NodeJS.WriteStream {
  const { _handle: handle } = stream as { readonly _handle?: { setBlocking?(blocks: boolean): unknown } | null }
  if (stream.isTTY) handle?.setBlocking?.(false)
  return stream
}
