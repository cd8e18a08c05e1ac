// Tests that the project's lint configuration keeps one statement to one thing, and braces around multi-line bodies.
// @module-tag slow
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'

const root = fileURLToPath(new URL('../..', import.meta.url))
const PACKED = 'helios/no-packed-statements'

it.each([
  ['src/core/a.ts', 'const [a, b] = [x, f(...y)]', [PACKED]],
  ['test/a.ts', 'const [a, b] = [x, y] as const', [PACKED]],
  ['scripts/a.mjs', 'f({ ...{ a, b } }, ...[a, b])', [PACKED, PACKED]],
  ['src/node/a.ts', 'if (a)\n  f()', ['curly']],
  ['src/node/a.ts', 'if (a) [a, b] = [b, a]\nconst [first] = [...set]\nf({ ...(a && { b }) })', []],
])('in %s, the statements %j break the lint rules %j', async (file, text, rules) => {
  const { ESLint } = await import('eslint')
  const [result] = await new ESLint({ cwd: root }).lintText(text, { filePath: root + file })
  expect(result?.messages.map(({ ruleId }) => ruleId)).toEqual(rules)
})
