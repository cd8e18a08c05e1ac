// Streams one round's history to a file, one JSON line per operation. Memory use then doesn't grow with the length of a
// run, and the full history is available for debugging a failure.
import { createWriteStream, type WriteStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type { ChaosOperation } from './operations.js'

export class History {
  readonly path: string
  readonly #file: WriteStream

  constructor(path: string) {
    this.path = path
    this.#file = createWriteStream(path)
  }

  add(operation: ChaosOperation): void {
    // An operation with an unknown outcome has a `returnedMs` of Infinity, which JSON encodes as null.
    this.#file.write(`${JSON.stringify(operation)}\n`)
  }

  /** Resolves when all operations have been written to the file. */
  async close(): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#file.once('error', reject)
      this.#file.end(resolve)
    })
  }
}

export async function readHistory(path: string): Promise<readonly ChaosOperation[]> {
  const lines = (await readFile(path, 'utf8')).split('\n').filter((line) => line !== '')
  return lines.map((line) => {
    const operation = JSON.parse(line) as ChaosOperation & { readonly returnedMs: number | null }
    if (typeof operation.input?.op !== 'string') throw new TypeError(`this is no operation: ${line.slice(0, 80)}`)
    return { ...operation, returnedMs: operation.returnedMs ?? Number.POSITIVE_INFINITY }
  })
}
