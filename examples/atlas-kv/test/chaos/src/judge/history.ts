// The history of one round in a file, a line of JSON for each operation, so that a run of hours needs no more memory than one of
// minutes, and whoever analyses a fault has everything.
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
    // Infinity, the end of an unknown operation, becomes null.
    this.#file.write(`${JSON.stringify(operation)}\n`)
  }

  /** Resolves when all of it is in the file. */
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
