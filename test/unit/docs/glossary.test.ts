// The glossary covers the names that appear in a status or an error.
import { expect, it } from 'vitest'
import { namesIn, tablesOf } from './pages.js'
import { read, unionOf } from './references.js'

const PAGE = 'docs/reference/glossary.md'

it('the glossary covers every role, suffrage and error outcome', () => {
  const terms = tablesOf(PAGE)
    .flat()
    .map(([term = '']) => term.replace(/^\[(.+)\]\(.*/, '$1'))
  const names = ['type Role =', 'readonly suffrage:'].flatMap((declaration) => unionOf('core/types.ts', declaration))
  expect(names.filter((name) => !terms.includes(name))).toEqual([])
  expect(namesIn(read(PAGE))).toEqual(expect.arrayContaining(['rejected', 'unknown']))
})
