// Source code quoted in a page. A marker such as `<!-- quote: src/core/rules.ts isUpToDate -->` precedes a code block
// that contains that function, class or member verbatim, without its doc comment.
import { read } from './references.js'

const MARKED = /(<!-- quote: (\S+) (#?\w+) -->\n```ts\n)([^]*?)(```)/g

interface Quote {
  readonly file: string
  readonly name: string
  readonly text: string
}

export function quotesOf(page: string): readonly Quote[] {
  return [...page.matchAll(MARKED)].map(([, , file = '', name = '', text = '']) => ({ file, name, text }))
}

/** Returns the page with every quote updated from its source. */
export function withUpdatedQuotes(page: string): string {
  return page.replace(MARKED, (_, head: string, file: string, name: string, _old: string, tail: string) => {
    return `${head}${sourceOf(file, name)}${tail}`
  })
}

/** Returns the source of a top-level function, constant or class, or else of the last member with that name. */
export function sourceOf(file: string, name: string): string {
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
function isEnd(line: string, indent: string): boolean {
  return line.startsWith(indent) && /^[})\]]/.test(line.slice(indent.length)) && !/[{([]$/.test(line)
}
