// Tests the check that keeps `src` within its token budget.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { tempDirectory } from '../support/temp-directory.js'

const { codeTokensOf } = await import(new URL('../../scripts/lint/code-tokens.mjs', import.meta.url).href)
const { checkTokens } = await import(new URL('../../scripts/lint/token-budget.mjs', import.meta.url).href)

it('the token budget accepts sources at the limit, and above it names the excess and where the limit is set', () => {
  const root = tempDirectory('helios-tokens-')
  mkdirSync(join(root, 'src/core'), { recursive: true })
  writeFileSync(join(root, 'src/index.ts'), 'one(two)')
  writeFileSync(join(root, 'src/core/rules.ts'), 'three(four, five)')
  writeFileSync(join(root, 'src/README.md'), 'Prose is free.')
  expect(checkTokens(root, 6)).toEqual({ isWithin: true, message: 'src has 5 tokens, 1 below its budget' })
  expect(checkTokens(root, 5).isWithin).toBe(true)
  expect(checkTokens(root, 4)).toEqual({
    isWithin: false,
    message: expect.stringMatching(/^src has 5 tokens, 1 above its budget of 4\..*scripts\/lint\/token-budget\.mjs/),
  })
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
