// Keeps `src` from growing. Comments and blank lines don't count, so that explanations cost nothing.
import { readdirSync, readFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { codeLinesOf } from './code-lines.js'

/** Only an issue raises the total. A change may move lines from one folder's budget to another's. */
const TOTAL = 89_370
/** Lines of code allowed in each folder of `src`. `.` stands for the files in `src` itself. */
const BUDGETS: Readonly<Record<string, number>> = {
  '.': 547,
  'abstract-level': 7_012,
  bullmq: 1_732,
  cli: 2_449,
  cluster: 16_551,
  codec: 1_907,
  core: 5_061,
  interfaces: 199,
  node: 19_840,
  opentelemetry: 63,
  prometheus: 627,
  'state-machines': 1_395,
  'status-page': 1_543,
  stores: 6_764,
  testing: 20_309,
  'try-out': 2,
  transports: 3_369,
}

const SOURCES = fileURLToPath(new URL('../../src', import.meta.url))

function linesByFolder(): ReadonlyMap<string, number> {
  const lines = new Map<string, number>()
  for (const path of readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })) {
    if (!/\.[cm]?[jt]sx?$/.test(path)) continue
    const folder = path.includes(sep) ? path.slice(0, path.indexOf(sep)) : '.'
    lines.set(folder, (lines.get(folder) ?? 0) + codeLinesOf(readFileSync(join(SOURCES, path), 'utf8')))
  }
  return lines
}

it('every folder of src has a line budget and stays within it', () => {
  const lines = linesByFolder()
  const excesses = [...lines].flatMap(([folder, count]) => {
    const budget = BUDGETS[folder] ?? 0
    return count > budget ? `${join('src', folder)} has ${count} lines of code, ${count - budget} above its budget` : []
  })
  const advice = "Remove as many lines, or take them from another folder's budget. Only an issue raises the total"
  expect(excesses, `${excesses.join('; ')}. ${advice}`).toEqual([])
  expect(Object.keys(BUDGETS).sort()).toEqual([...lines.keys()].sort())
})

it("the folders' line budgets add up to the total", () => {
  const sum = Object.values(BUDGETS).reduce((lines, budget) => lines + budget)
  expect(sum, 'A budget can rise only by what another one falls. Only an issue raises the total').toBe(TOTAL)
})

it.each([
  ['blank lines', 'one()\n\n  \r\ntwo()\n', 2],
  ['comments', '// a\n/**\n * b\n */\none() // c\n/* d */ two()', 2],
  ['code on both sides of a comment', 'one() /* a\nb\nc */; two()', 2],
  ['comment markers in a string', 'one(`\n// a\n/* b\n`)\ntwo()', 5],
  ['a generator method', 'class A {\n  *one() {}\n}', 3],
  ['characters outside ASCII', '// §5.4.2 → 😀😀😀\none()\n// …\n', 1],
])('the line budget counts only the lines of code in a file with %s', (_, text, count) => {
  expect(codeLinesOf(text)).toBe(count)
})
