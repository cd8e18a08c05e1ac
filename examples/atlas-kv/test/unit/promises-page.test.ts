// For each promise, the promises page cites files whose tests have the promise's name as a tag.
import { expect, it } from 'vitest'
import { citationsIn, complaintAboutTag } from '../../../../test/support/test-tags.js'
import { rowsCitingTests } from '../../../../test/unit/docs/pages.js'
import { brokenReferencesIn, sourceOf } from '../../../../test/unit/docs/references.js'

const rows = rowsCitingTests('examples/atlas-kv/docs/promises.md')

it('every guarantee listed in docs/promises.md cites a test that exists', () => {
  expect(rows).not.toEqual([])
  const complaints = rows.flatMap(([name = '', ...cells]) => {
    const proof = cells.at(-1) ?? ''
    const citations = citationsIn(proof)
    if (citations.length === 0) return [`${name}: no test is named`]
    const tag = { label: 'Atlas KV promise', name }
    return [
      ...brokenReferencesIn(proof, (cited) => `${cited} is no file of tests`),
      ...citations.flatMap((cited) => complaintAboutTag(sourceOf(cited.file), cited, tag) ?? []),
    ]
  })
  expect(complaints).toEqual([])
})
