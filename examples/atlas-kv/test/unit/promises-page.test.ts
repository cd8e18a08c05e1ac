// For each promise, the promises page cites files whose tests have the promise's name as a tag.
import { expect, it } from 'vitest'
import { citationsIn, complaintAboutTag } from '../../../../test/support/test-tags.js'
import { brokenReferencesIn, read, sourceOf } from '../../../../test/unit/docs/references.js'

const page = read('examples/atlas-kv/docs/promises.md')
const rows = [...page.matchAll(/^\| (?!-|name \|)([^|]+) \| .+ \| ([^|]+) \|$/gm)]

it('every guarantee listed in docs/promises.md cites a test that exists', () => {
  expect(rows.length).toBeGreaterThan(30)
  const complaints = rows.flatMap(([, name = '', proof = '']) => {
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
