// The output of a command: results on stdout, and warnings and progress on stderr. Everything is escaped, so that
// stored data can't start a line or control the terminal.
import { fstatSync, writeFileSync } from 'node:fs'
import { Writable } from 'node:stream'
import { ignore } from '../base/promises.js'
import { hasCode, oneLine } from '../base/values.js'

/** Interval between progress reports. */
const PROGRESS_MS = 2_000
/** The control characters that `JSON.stringify` leaves unescaped. */
const UNSEEN_IN_JSON = /[\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g

export interface Streams {
  readonly stdout: Writable & { readonly isTTY?: boolean }
  readonly stderr: Writable
  /** Interrupts the command the next time that it reports progress, or while it waits for the reader. */
  readonly signal?: AbortSignal | undefined
}

/** The size of a step. */
interface Amount {
  readonly unit: string
  readonly total?: number | undefined
}

/** Returns stdout. For a file, Node's own stream ignores a short write, so a full disk would truncate it unnoticed. */
export function standardOutput(): Streams['stdout'] {
  if (!fstatSync(1).isFile()) return process.stdout
  return new Writable({
    write(chunk: Buffer, _encoding, done): void {
      try {
        writeFileSync(1, chunk)
      } catch (error) {
        return done(error as Error)
      }
      done()
    },
  })
}

export class Terminal {
  readonly #name: string
  readonly #streams: Streams
  #timer: NodeJS.Timeout | undefined
  #doneCount = 0
  #isPipeClosed = false

  /** @param name - the prefix of warnings */
  constructor(name: string, streams: Streams) {
    this.#name = name
    this.#streams = streams
    // A failed write is also emitted as an 'error' event, which must be handled.
    for (const stream of [streams.stdout, streams.stderr]) stream.on('error', ignore)
  }

  /** Aborted when the command is interrupted. */
  get signal(): AbortSignal | undefined {
    return this.#streams.signal
  }

  /** Whether a person reads stdout directly. */
  get isInteractive(): boolean {
    return this.#streams.stdout.isTTY === true
  }

  /**
   * Prints lines at the pace of the reader. Resolves to false if the reader has closed the pipe, as `head` does.
   * @throws any other error of the write, such as a full disk
   */
  print(lines: readonly string[]): Promise<boolean> {
    return this.#writeLines(lines.map(oneLine))
  }

  /** Like `print`, with one line of JSON for each value. */
  printJson(values: readonly unknown[]): Promise<boolean> {
    return this.printJsonLines(values.map((value) => JSON.stringify(value)))
  }

  /** Like `printJson`, for values that are JSON text already. */
  printJsonLines(lines: readonly string[]): Promise<boolean> {
    const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
    return this.#writeLines(lines.map((line) => line.replace(UNSEEN_IN_JSON, escaped)))
  }

  /** Like `print`, for binary data, which is not escaped. The caller must rule out `isInteractive`. */
  printBytes(bytes: Uint8Array): Promise<boolean> {
    return this.#write(bytes)
  }

  warn(text: string): void {
    this.#streams.stderr.write(`${this.#name}: ${oneLine(text)}\n`)
  }

  /** Begins a step, which is reported periodically until the next one. @throws the signal's reason */
  begin(step: string, amount?: Amount): void {
    this.endStep()
    this.advance(0)
    let reportedCount = -1
    this.#timer = setInterval(() => {
      if (amount === undefined) return this.warn(`${step} ...`)
      // Stay silent while a pager holds the output back.
      if (this.#doneCount === reportedCount) return
      reportedCount = this.#doneCount
      this.warn(`${step}: ${reportedCount}${amount.total === undefined ? '' : ` of ${amount.total}`} ${amount.unit}`)
    }, PROGRESS_MS).unref()
  }

  /** Adds to the progress of the current step. @throws the signal's reason */
  advance(count: number): void {
    this.#streams.signal?.throwIfAborted()
    this.#doneCount += count
  }

  /** Passes on a stream of `total` bytes, as a step. */
  async *reading(step: string, chunks: AsyncIterable<Uint8Array>, total: number): AsyncGenerator<Uint8Array> {
    this.begin(step, { unit: 'bytes', total })
    for await (const chunk of chunks) {
      this.advance(chunk.byteLength)
      yield chunk
    }
  }

  endStep(): void {
    clearInterval(this.#timer)
    this.#doneCount = 0
  }

  #writeLines(lines: readonly string[]): Promise<boolean> {
    return this.#write(lines.map((line) => `${line}\n`).join(''))
  }

  async #write(data: string | Uint8Array): Promise<boolean> {
    if (this.#isPipeClosed) return false
    const { stdout, signal } = this.#streams
    const error = await new Promise<unknown>((resolve) => {
      const onAbort = (): void => resolve(signal?.reason)
      signal?.addEventListener('abort', onAbort)
      stdout.write(data, (failure) => {
        signal?.removeEventListener('abort', onAbort)
        resolve(failure)
      })
    })
    this.#isPipeClosed = hasCode(error, 'EPIPE', 'ECONNRESET')
    if (error && !this.#isPipeClosed) throw error
    return !this.#isPipeClosed
  }
}
