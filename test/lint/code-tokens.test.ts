// Tests the measure of code size that `npm run lint` prints.
import { expect, it } from 'vitest'

const { codeTokensOf } = await import(new URL('../../scripts/lint/code-tokens.mjs', import.meta.url).href)

it.each([
  ['a statement on one line', 'if (ready) run({ id: 1 })', 5],
  ['the same statement with braces and line breaks', 'if (ready) {\r\n  run({\n    id: 1,\n  });\n}\n\n', 5],
  ['comments', '// a\n/**\n * b {@link c}\n * @param d e\n */\nfunction one() {} // f\n/* g */ two()', 3],
  ['comment markers in a string', 'one(`\n// a\n/* b\n`)\ntwo()', 3],
  ['comment markers in a regular expression', 'one(/[/*]/, two)', 3],
  ['code in a template', '`a ${one(two)} b`', 4],
  ['types', 'export type One = Readonly<Array<string>> | null', 7],
  ['characters outside ASCII', '// §5.4.2 → 😀😀😀\none()\n// …\n', 1],
])('the token count includes only the names, keywords and literals in a file with %s', (_, text, count) => {
  expect(codeTokensOf(text)).toBe(count)
})
