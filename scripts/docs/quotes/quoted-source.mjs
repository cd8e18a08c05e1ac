// Source code quoted in a page. A marker such as `<!-- quote: src/core/rules.ts isUpToDate -->` precedes a code block
// that contains that function, class or member verbatim, without its doc comment.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const MARKED = /(<!-- quote: (\S+) (#?\w+) -->\n```ts\n)([^]*?)(```)/g

const read = (path) => readFileSync(join(root, path), 'utf8')

/** Maps the path of each page in docs that has a marker to its text. */
export function pagesWithQuotes() {
  const pages = readdirSync(join(root, 'docs'), { recursive: true })
    .filter((path) => path.endsWith('.md'))
    .map((path) => `docs/${path.replaceAll('\\', '/')}`)
  return new Map(pages.map((page) => [page, read(page)]).filter(([, text]) => text.includes('<!-- quote:')))
}

export function quotesOf(page) {
  return [...page.matchAll(MARKED)].map(([, , file = '', name = '', text = '']) => ({ file, name, text }))
}

/** Returns the page with every quote updated from its source. */
export function withUpdatedQuotes(page) {
  return page.replace(MARKED, (_, head, file, name, _old, tail) => {
    return `${head}${sourceOf(file, name)}${tail}`
  })
}

/** Returns the source of a top-level function, constant or class, or else of the last member with that name. */
export function sourceOf(file, name) {
  const lines = read(file).split('\n')
  const top = new RegExp(`^(?:export )?(?:async )?(?:function\\*?|const|class) ${name}\\b`)
  const member = new RegExp(`^ {2}(?:async )?${name}(?:\\(|: )`)
  const declared = lines.findIndex((line) => top.test(line))
  const first = declared === -1 ? lines.findLastIndex((line) => member.test(line)) : declared
  const [head] = lines.slice(first, first + 1)
  if (first === -1 || head === undefined) {
    throw new Error(`${file} has no ${name}: say in the page what to quote instead`)
  }
  const indent = /^ */.exec(head)?.[0] ?? ''
  const length = /[{([]$/.test(head) ? lines.slice(first + 1).findIndex((line) => isEnd(line, indent)) + 2 : 1
  const text = lines.slice(first, first + length).map((line) => line.slice(indent.length))
  return `${text.join('\n').replace(/,$/, '')}\n`
}

/** Returns whether the line ends the declaration that began at `indent`. A line such as `): void {` does not. */
function isEnd(line, indent) {
  return line.startsWith(indent) && /^[})\]]/.test(line.slice(indent.length)) && !/[{([]$/.test(line)
}
