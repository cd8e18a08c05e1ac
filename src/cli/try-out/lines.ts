// Relays the output of the child processes line by line, prefixed with each one's node id. Colours are used only on a
// terminal.
import type { Readable, Writable } from 'node:stream'
import { createInterface } from 'node:readline'

/** ANSI colour codes for the node id prefixes: cyan, yellow, magenta, green, blue, red. */
const COLOURS = [36, 33, 35, 32, 34, 31] as const

export class Lines {
  readonly #ids: readonly string[]
  readonly #width: number

  constructor(ids: readonly string[]) {
    this.#ids = ids
    this.#width = Math.max(...ids.map((id) => id.length))
  }

  /** Relays the lines of `from` to `to` until `from` ends. */
  follow(id: string, from: Readable, to: Writable & { readonly isTTY?: boolean }): void {
    const prefix = `${id.padEnd(this.#width)} |`
    const colour = COLOURS[this.#ids.indexOf(id) % COLOURS.length]
    const isPlain = to.isTTY !== true || process.env['NO_COLOR'] !== undefined
    const shown = isPlain ? prefix : `\u001b[${colour}m${prefix}\u001b[0m`
    createInterface({ input: from, crlfDelay: Number.POSITIVE_INFINITY }).on('line', (line) =>
      to.write(`${shown} ${line}\n`),
    )
  }

  /** Prints a message from `helios-raft try` itself. */
  print(text: string): void {
    process.stdout.write(`${'-'.repeat(this.#width)} | ${text}\n`)
  }
}
