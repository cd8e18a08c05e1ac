// Parses the list of guarantees in the README, which is their single source of truth.
import { readFileSync } from 'node:fs'

const HEADING = '## Guarantees and limits\n'

/** Returns `{ guarantee, command }` for each item that begins in bold. The other items are limits. */
export function guaranteesOf(root) {
  const [, section = ''] = readFileSync(`${root}/README.md`, 'utf8').split(HEADING)
  const items = section.split('\n## ')[0].matchAll(/^- \*\*(.+?)\*\*.*$/gm)
  return [...items].map(([item, guarantee]) => {
    const [, command] = /\(`(npm run [^`]+)`\)\.$/.exec(item) ?? []
    if (command === undefined) throw new Error(`README.md: end this line with its check, (\`npm run …\`): ${item}`)
    return { guarantee, command }
  })
}
