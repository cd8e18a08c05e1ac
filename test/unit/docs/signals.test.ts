// Readers copy whole programs. A program that doesn't close on a signal leaves its locks and roles orphaned at every
// deployment.
import { expect, it } from 'vitest'
import { read } from './references.js'
import { pages, locationOf } from './pages.js'

it('every docs example that opens a cluster over the network passes the `signals` option, so that it closes cleanly on a process signal', () => {
  const calls = pages.flatMap((page) =>
    [...read(page).matchAll(/openCluster\(\{\n[^]*?\n\}\)/g)].map(([call]) => ({ page, call })),
  )
  const overNetwork = calls.filter(({ call }) => !call.includes('transport'))
  expect(overNetwork.length).toBeGreaterThan(5)
  const without = overNetwork.filter(({ call }) => !call.includes('signals:'))
  expect(without.map(({ page, call }) => locationOf(page, call))).toEqual([])
})
