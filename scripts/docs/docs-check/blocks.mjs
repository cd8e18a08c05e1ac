// Finds the code samples in the documentation, and determines which of them a test has run.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Samples that are run by separate tests because they need extra setup, such as Redis clients. */
const ELSEWHERE = [
  ['examples/atlas-kv/README.md', 'new Cluster([', 'examples/atlas-kv/test/integration/clients.long.test.ts'],
]

/** Returns every JavaScript block in the user documentation, as `{ page, line, code }`. */
export function blocksOf(root) {
  const pages = ['docs', 'examples/atlas-kv/docs'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true })
      .filter((name) => name.endsWith('.md'))
      .map((name) => join(folder, name)),
  )
  return ['README.md', 'UPGRADING.md', 'examples/atlas-kv/README.md', ...pages].flatMap((page) => {
    const text = readFileSync(join(root, page), 'utf8')
    return [...text.matchAll(/^ *```js\n([^]*?)^ *```/gm)].map(({ index, 1: code }) => {
      return { page, line: text.slice(0, index).split('\n').length, code }
    })
  })
}

/**
 * Returns the blocks that no test has run.
 * @param notes - records from the tests: `{ page, directory }` for samples extracted to a directory, `{ loaded }` for a
 * module that Node loaded, and `{ page, code }` for a block that was run in another way
 */
export function blocksNotRun(root, notes) {
  const pagesOf = new Map()
  for (const { page, directory } of notes) {
    if (directory !== undefined) pagesOf.set(directory, [...(pagesOf.get(directory) ?? []), page])
  }
  const run = new Set(notes.filter(({ code }) => code !== undefined).map(({ page, code }) => `${page} ${code}`))
  const loaded = new Set(
    notes.flatMap(({ loaded: url }) => {
      if (url === undefined) return []
      const path = fileURLToPath(url.split('?')[0])
      return (pagesOf.get(dirname(path)) ?? []).map((page) => `${page} ${basename(path)}`)
    }),
  )
  const isElsewhere = (page, code) =>
    ELSEWHERE.some(([where, part, test]) => page === where && code.includes(part) && existsSync(join(root, test)))
  return blocksOf(root).filter(({ page, code }) => {
    const [, name] = /^\/\/ (\S+\.mjs)\n/.exec(code) ?? []
    return !run.has(`${page} ${code}`) && !loaded.has(`${page} ${name}`) && !isElsewhere(page, code)
  })
}
