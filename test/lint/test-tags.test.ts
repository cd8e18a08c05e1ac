import { expect, it } from 'vitest'
import { citationsIn, complaintAboutTag, countTagged } from '../support/test-tags.js'

const TAG = { label: 'Table', name: 'a row' }

it.each([
  ['above a test', "// Table: a row\nit('x')", 1],
  ['among other names and comments', "  // Table: b; a row\n  // Why.\n  it.each([1])('x')", 1],
  ['above two tests', "// Table: a row\ntest('x')\n// Table: a row\ndescribe('y')", 2],
  ['whose test was deleted', "// Table: a row\n\nit('x')", 0],
  ['above other code', '// Table: a row\nitems.pop()', 0],
  ['with a longer name', "// Table: a row too\nit('x')", 0],
  ['of another table', "// Other: a row\nit('x')", 0],
])('a tag %s counts as the expected number of tests', (_, source, count) => {
  expect(countTagged(source, TAG)).toBe(count)
})

it('a citation stands for one test, unless a number follows it', () => {
  expect(citationsIn('`a/b.test.ts` (2 tests), `c/d.test.ts`; seeded bug `e`')).toEqual([
    { file: 'a/b.test.ts', testCount: 2 },
    { file: 'c/d.test.ts', testCount: 1 },
  ])
})

it('a citation of two tests is reported when only one has the tag', () => {
  const complaint = complaintAboutTag("// Table: a row\nit('x')", { file: 'a.test.ts', testCount: 2 }, TAG)
  expect(complaint).toBe('a.test.ts has 1 tests below "// Table: a row", not 2')
})
