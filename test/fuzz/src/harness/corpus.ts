// Loads the regression corpus: inputs that once caused a failure. There is one file per target and one hex-encoded
// input per line, followed by `#` and a description of the bug. The tests replay these inputs, and the fuzzer also
// mutates them.
import { readFileSync } from 'node:fs'
import type { FuzzTarget } from './target.js'

/** Returns the targets, each with the corpus loaded from its file in `folder`. */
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
