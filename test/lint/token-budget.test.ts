// Keeps `src` from growing. Comments, punctuation and line breaks don't count, so explanations and layout are free.
import { readdirSync, readFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { codeTokensOf } from './code-tokens.js'

/** Raising the total needs a maintainer's approval. A change may move tokens from one folder's budget to another's. */
const TOTAL = 406_236
/** Tokens allowed in each folder of `src`. `.` stands for the files in `src` itself. */
const BUDGETS: Readonly<Record<string, number>> = {
  '.': 2_490,
  'abstract-level': 32_358,
  bullmq: 8_541,
  cli: 11_390,
  cluster: 79_291,
  codec: 8_647,
  core: 22_987,
  interfaces: 843,
  node: 85_973,
  opentelemetry: 251,
  prometheus: 2_320,
  'state-machines': 6_958,
  'status-page': 7_120,
  stores: 29_887,
  testing: 92_591,
  'try-out': 2,
  transports: 14_587,
}

const SOURCES = fileURLToPath(new URL('../../src', import.meta.url))

function tokensByFolder(): ReadonlyMap<string, number> {
  const tokens = new Map<string, number>()
  for (const path of readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })) {
    if (!/\.[cm]?[jt]sx?$/.test(path)) continue
    const folder = path.includes(sep) ? path.slice(0, path.indexOf(sep)) : '.'
    tokens.set(folder, (tokens.get(folder) ?? 0) + codeTokensOf(readFileSync(join(SOURCES, path), 'utf8')))
  }
  return tokens
}

it('every folder of src has a token budget and stays within it', { tags: 'slow' }, () => {
  const tokens = tokensByFolder()
  const excesses = [...tokens].flatMap(([folder, count]) => {
    const budget = BUDGETS[folder] ?? 0
    return count > budget ? `${join('src', folder)} has ${count} tokens, ${count - budget} above its budget` : []
  })
  const advice =
    "Remove as many tokens, or take them from another folder's budget. Raising the total needs a maintainer's approval"
  expect(excesses, `${excesses.join('; ')}. ${advice}`).toEqual([])
  expect(Object.keys(BUDGETS).sort()).toEqual([...tokens.keys()].sort())
})

it("the folders' token budgets add up to the total", () => {
  const sum = Object.values(BUDGETS).reduce((tokens, budget) => tokens + budget)
  expect(sum, "The budgets must add up to the total. Raising the total needs a maintainer's approval").toBe(TOTAL)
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
