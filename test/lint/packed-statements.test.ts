// Tests that the project's lint configuration keeps one statement to one thing, and braces around multi-line bodies.
// @module-tag slow
import { expect, it } from 'vitest'
import { lintText } from './oxlint.js'

const PACKED = 'helios/no-packed-statements'

it.each([
  ['src/core/a.ts', 'const [a, b] = [x, f(...y)]', [PACKED]],
  ['test/a.ts', 'const [a, b] = [x, y] as const', [PACKED]],
  ['scripts/a.mjs', 'f({ ...{ a, b } }, ...[a, b])', [PACKED, PACKED]],
  ['src/node/a.ts', 'if (a)\n  f()', ['curly']],
  ['src/node/a.ts', 'if (a) [a, b] = [b, a]\nconst [first] = [...set]\nf({ ...(a && { b }) })', []],
])('in %s, the statements %j break the lint rules %j', (file, text, rules) => {
  expect(lintText(file, text).map(({ rule }) => rule)).toEqual(rules)
})
