// A test of the previous release may be excluded only for an upgrade step that the changelog has.
import { expect, it } from 'vitest'

const { faultsOf } = await import(
  new URL('../../../scripts/compat/old-tests/check-exclusions.mjs', import.meta.url).href
)

const CONTEXT = {
  changelog: [
    '## Upgrade from 0.2',
    '1. **Check `maxVersion`.** It has changed.',
    '### Operators',
    '2. **Rename options**: see below. Leave Node.js 18.',
    '## Upgrade from 0.1',
    '1. **Set a password.**',
  ].join('\n'),
  sources: new Map([['test/a.test.ts', "it('adds two numbers', () => {})"]]),
}
const EXCLUSION = { step: 'Rename options', file: 'test/a.test.ts', titles: ['adds two'] }

it.each(['Check maxVersion', 'Rename options'])('an exclusion for the step "%s" is accepted', (step) => {
  expect(faultsOf([{ ...EXCLUSION, step }], CONTEXT)).toEqual([])
})

it.each([
  ['names text that is no bold title', { step: 'Leave Node.js 18' }, 'no step with the bold title "Leave Node.js 18"'],
  ['names a step of an older upgrade', { step: 'Set a password' }, 'no step with the bold title "Set a password"'],
  ['names a title that its file lacks', { titles: ['adds two', 'divides'] }, 'has the title "divides"'],
  ["names a file that isn't selected", { file: 'test/b.test.ts' }, 'No selected test in test/b.test.ts'],
])('an exclusion that %s is reported', (_, change, text) => {
  expect(faultsOf([{ ...EXCLUSION, ...change }], CONTEXT)).toEqual([expect.stringContaining(text)])
})
