// Readers copy whole programs. A program that doesn't close on a signal leaves its locks and roles orphaned at every
// deployment.
import { expect, it } from 'vitest'
import { filesIn, read } from './references.js'
import { pages, locationOf } from './pages.js'

/** Matches the options object in an `openCluster` call, or in cluster-options.mjs, which the guides share. */
const OPTIONS = /(?:openCluster\(|\/\/ cluster-options\.mjs\n.*)\{\n[^]*?\n\}/g

it('every docs example that opens a cluster over the network passes the `signals` option, so that it closes cleanly on a process signal', () => {
  const files = [...pages, ...filesIn('examples/guides', /\.mjs$/)]
  const calls = files.flatMap((page) => [...read(page).matchAll(OPTIONS)].map(([call]) => ({ page, call })))
  const overNetwork = calls.filter(({ call }) => !call.includes('transport'))
  expect(overNetwork).not.toEqual([])
  const without = overNetwork.filter(({ call }) => !call.includes('signals:'))
  expect(without.map(({ page, call }) => locationOf(page, call))).toEqual([])
})
