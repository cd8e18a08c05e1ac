// Parses the guarantees table in the README, which is their single source of truth.
import { readFileSync } from 'node:fs'

const HEADING = '## What you can rely on\n'

/** Returns `{ promise, command }` for each row, with Markdown links and backticks removed. */
export function promisesOf(root) {
  const [, section = ''] = readFileSync(`${root}/README.md`, 'utf8').split(HEADING)
  const rows = section.split('\n## ')[0].matchAll(/^\| (?!promise |-)(.+?) \| .+? \| (.+?) \|$/gm)
  return [...rows].map(([row, text, cell]) => {
    const [, command] = /^`(npm run [^`]+)`$/.exec(cell) ?? []
    if (command === undefined)
      throw new Error(`README.md: the last cell of this row must be a command, npm run …: ${row}`)
    return { promise: text.replace(/\[([^\]]+)\]\([^)]+\)/g, '$1').replaceAll('`', ''), command }
  })
}
