// Sample state machines for `combine`. They cover the variants of the contract: sync or async, one chunk or many.
import type { StateMachine } from '../../../src/index.js'

async function textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const parts: Uint8Array[] = []
  for await (const chunk of chunks) parts.push(chunk)
  return Buffer.concat(parts).toString()
}

/** Sums numbers. Rejects a snapshot that it can't parse. */
export class Total implements StateMachine<{ readonly add: number }, number> {
  readonly version: number | undefined
  value = 0
  /** The version under which each command was applied. */
  readonly versions: number[] = []

  constructor(version?: number) {
    this.version = version
  }

  readonly apply = ({ add }: { readonly add: number }, { version = 1 }): number => {
    this.versions.push(version)
    return (this.value += add)
  }

  digest(): string {
    return String(this.value)
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    yield new TextEncoder().encode(JSON.stringify(this.value))
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.value = JSON.parse(await textOf(chunks)) as number
  }
}

export type WordCommand = { readonly type: 'add' | 'remove'; readonly word: string }

/** Keeps an ordered list of words. `apply` is async, and the snapshot has one chunk per word. */
export class Words implements StateMachine<WordCommand, boolean> {
  words: readonly string[] = []

  readonly apply = async ({ type, word }: WordCommand): Promise<boolean> => {
    await Promise.resolve()
    const had = this.words.includes(word)
    const others = this.words.filter((each) => each !== word)
    this.words = type === 'add' ? [...others, word] : others
    return had
  }

  async snapshot(): Promise<AsyncIterable<Uint8Array>> {
    await Promise.resolve()
    return this.#chunks(this.words)
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.words = (await textOf(chunks)).split('\n').slice(0, -1)
  }

  async *#chunks(words: readonly string[]): AsyncGenerator<Uint8Array> {
    for (const word of words) yield new TextEncoder().encode(`${word}\n`)
  }
}

/** Keeps the last bytes that it was given. */
export class Blob implements StateMachine<Uint8Array, number> {
  bytes: Uint8Array = new Uint8Array(0)

  readonly apply = (bytes: Uint8Array): number => {
    this.bytes = bytes.slice()
    return bytes.length
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const { bytes } = this
    return (async function* () {
      yield bytes
    })()
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = []
    for await (const chunk of chunks) parts.push(chunk)
    this.bytes = new Uint8Array(Buffer.concat(parts))
  }
}
