// The inputs that once showed a fault: one file for each target, with a line for each input, in hexadecimal digits, and after a `#`
// what was wrong. They are tried by the tests, and mutations begin with them, too.
import { readFileSync } from 'node:fs'
import type { FuzzTarget } from './target.js'

/** The same targets, each with the inputs of its file in the folder. */
export function withCorpus(folder: URL, targets: readonly FuzzTarget[]): readonly FuzzTarget[] {
  return targets.map((target) => ({ ...target, corpus: inputsIn(new URL(`${target.name}.txt`, folder)) }))
}

function inputsIn(file: URL): readonly Uint8Array[] {
  let text: string
  try {
    text = readFileSync(file, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
    throw error
  }
  const lines = text.split('\n').map((line) => line.replace(/#.*/, '').trim())
  return lines.filter((line) => line !== '').map((line) => Buffer.from(line, 'hex'))
}
