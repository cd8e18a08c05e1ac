// Checks that the generator of source quotations finds every quotation. `npm run lint` compares them with the sources.
import { describe, expect, it } from 'vitest'
import { read } from './references.js'

const { pagesWithQuotes, quotesOf, sourceOf, withUpdatedQuotes } = await import(
  new URL('../../../scripts/docs/quotes/quoted-source.mjs', import.meta.url).href
)
const pages: readonly string[] = [...pagesWithQuotes().keys()]

describe('source quotes in the docs', () => {
  it('an outdated quotation is replaced by the current source', () => {
    const pageWith = (code: string) => `<!-- quote: src/core/rules.ts mustDepart -->\n\`\`\`ts\n${code}\`\`\`\n`
    expect(withUpdatedQuotes(pageWith('outdated\n'))).toBe(pageWith(sourceOf('src/core/rules.ts', 'mustDepart')))
  })

  it.each(pages)('each quotation marker in %s precedes a code block', (page) => {
    const text = read(page)
    expect(quotesOf(text).length, 'a marker stands right in front of its block').toBe(
      text.split('<!-- quote:').length - 1,
    )
  })

  it('the docs check for quoted source code finds more than five quotes, so it cannot pass by checking nothing', () => {
    expect(pages.flatMap((page) => quotesOf(read(page))).length).toBeGreaterThan(5)
  })

  it("the docs check's sourceOf helper extracts a named function or object member from a source file, and throws for an unknown name", () => {
    expect(sourceOf('src/core/rules.ts', 'hasVoteFor')).toBe(
      'hasVoteFor(votedFor: NodeId | null, candidate: NodeId): boolean {\n  return votedFor === null || votedFor === candidate\n}\n',
    )
    expect(sourceOf('src/core/rules.ts', 'mustDepart')).toBe('mustDepart: (isVoter: boolean) => !isVoter\n')
    expect(sourceOf('src/core/log-trail.ts', 'hasEntry')).toMatch(/^export function hasEntry\([^]*\n\}\n$/)
    expect(sourceOf('src/core/replication.ts', 'sessionWith')).toMatch(
      /^export function sessionWith\(\n[^]* \{\n[^]*\n\}\n$/,
    )
    expect(() => sourceOf('src/core/rules.ts', 'noSuchRule')).toThrow(/has no noSuchRule/)
  })
})
