// Checks that the generator of source quotations finds every quotation. `npm run lint` compares them with the sources.
import { describe, expect, it } from 'vitest'
import { read } from './references.js'

const { pagesWithQuotes, quotesOf, sourceOf, withUpdatedQuotes } = await import(
  new URL('../../../scripts/docs/quotes/quoted-source.mjs', import.meta.url).href
)
const pages: readonly string[] = [...pagesWithQuotes().keys()]
const SOURCE = 'test/unit/docs/quoted-source.txt'

describe('source quotes in the docs', () => {
  it('an outdated quotation is replaced by the current source', () => {
    const pageWith = (code: string) => `<!-- quote: ${SOURCE} negate -->\n\`\`\`ts\n${code}\`\`\`\n`
    expect(withUpdatedQuotes(pageWith('outdated\n'))).toBe(pageWith(sourceOf(SOURCE, 'negate')))
  })

  it.each(pages)('each quotation marker in %s precedes a code block', (page) => {
    const text = read(page)
    expect(quotesOf(text).length, 'a marker stands right in front of its block').toBe(
      text.split('<!-- quote:').length - 1,
    )
  })

  it('the docs check for quoted source code finds quotes, so it cannot pass by checking nothing', () => {
    expect(pages.flatMap((page) => quotesOf(read(page)))).not.toEqual([])
  })

  it("the docs check's sourceOf helper extracts a named function or object member from a source file, and throws for an unknown name", () => {
    expect(sourceOf(SOURCE, 'isEven')).toBe('isEven(count: number): boolean {\n  return count % 2 === 0\n}\n')
    expect(sourceOf(SOURCE, 'negate')).toBe('negate: (flag: boolean) => !flag\n')
    expect(sourceOf(SOURCE, 'RULES')).toMatch(/^export const RULES = \{\n[^]*!flag,\n\}\n$/)
    expect(sourceOf(SOURCE, 'sum')).toMatch(/^export function sum\(\n[^]*first \+ second\n\}\n$/)
    expect(() => sourceOf(SOURCE, 'noSuchRule')).toThrow(/has no noSuchRule/)
  })
})
