// Keeps `src` from growing. Comments, punctuation and line breaks don't count, so explanations and layout are free.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { codeTokensOf } from './code-tokens.js'

/** Raising the budget needs a maintainer's approval. */
const BUDGET = 415_000

const SOURCES = fileURLToPath(new URL('../../src', import.meta.url))

it('src stays within its token budget', { tags: 'slow' }, () => {
  const tokenCount = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })
    .filter((path) => /\.[cm]?[jt]sx?$/.test(path))
    .reduce((sum, path) => sum + codeTokensOf(readFileSync(join(SOURCES, path), 'utf8')), 0)
  const advice = `Remove ${tokenCount - BUDGET} tokens from src. Raising the budget needs a maintainer's approval`
  expect(tokenCount, advice).toBeLessThanOrEqual(BUDGET)
})

it.each([
  ['a statement on one line', 'if (ready) run({ id: 1 })', 5],
  ['the same statement with braces and line breaks', 'if (ready) {\r\n  run({\n    id: 1,\n  });\n}\n\n', 5],
  ['comments', '// a\n/**\n * b {@link c}\n * @param d e\n */\nfunction one() {} // f\n/* g */ two()', 3],
  ['comment markers in a string', 'one(`\n// a\n/* b\n`)\ntwo()', 3],
  ['comment markers in a regular expression', 'one(/[/*]/, two)', 3],
  ['code in a template', '`a ${one(two)} b`', 4],
  ['types', 'export type One = Readonly<Array<string>> | null', 7],
  ['characters outside ASCII', '// §5.4.2 → 😀😀😀\none()\n// …\n', 1],
])('the token budget counts only the names, keywords and literals in a file with %s', (_, text, count) => {
  expect(codeTokensOf(text)).toBe(count)
})
