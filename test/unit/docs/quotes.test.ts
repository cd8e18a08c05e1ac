// Checks that code quoted in the docs matches the sources. `UPDATE_QUOTES=1` updates the quotes instead; afterwards,
// check that the surrounding text is still true.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { filesIn, read } from './references.js'
import { quotesOf, withUpdatedQuotes, sourceOf } from './quotes.js'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const pages = filesIn('docs', /\.md$/).filter((page) => read(page).includes('<!-- quote:'))
const HOW = 'UPDATE_QUOTES=1 npx vitest run test/unit/docs/quotes.test.ts renews the quotations'

describe('source quotes in the docs', () => {
  it.each(pages)('the code quoted in %s matches the sources', (page) => {
    const text = read(page)
    if (process.env['UPDATE_QUOTES'] === '1') writeFileSync(join(root, page), withUpdatedQuotes(text))
    else expect(text, HOW).toBe(withUpdatedQuotes(text))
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
