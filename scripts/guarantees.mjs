// Parses the list of guarantees in the README, which is their single source of truth.
import { readFileSync } from 'node:fs'

const CHECK = /\(`(npm run [^`]+)`\)\.$/

/** Returns `{ guarantee, command }` for each item that begins in bold. The other items are limits. */
export function guaranteesOf(root) {
  const sections = readFileSync(`${root}/README.md`, 'utf8').split(/^## /m)
  const items = sections.map(boldItemsIn).find((found) => found.some(([item]) => CHECK.test(item)))
  if (items === undefined) throw new Error('README.md lists no guarantee: write - **GUARANTEE** (`npm run …`).')
  return items.map(([item, guarantee]) => {
    const [, command] = CHECK.exec(item) ?? []
    if (command === undefined) throw new Error(`README.md: end this line with its check, (\`npm run …\`): ${item}`)
    return { guarantee, command }
  })
}

function boldItemsIn(section) {
  return [...section.matchAll(/^- \*\*(.+?)\*\*.*$/gm)]
}
