// Readers copy whole programs. A program that doesn't close on a signal leaves its locks and roles orphaned at every
// deployment.
import { expect, it } from 'vitest'
import { read } from './references.js'
import { pages, locationOf } from './pages.js'

it('every documented program that opens a networked cluster sets the signals option', () => {
  const calls = pages.flatMap((page) =>
    [...read(page).matchAll(/openCluster\(\{\n[^]*?\n\}\)/g)].map(([call]) => ({ page, call })),
  )
  const overNetwork = calls.filter(({ call }) => !call.includes('transport'))
  expect(overNetwork.length).toBeGreaterThan(5)
  const without = overNetwork.filter(({ call }) => !call.includes('signals:'))
  expect(without.map(({ page, call }) => locationOf(page, call))).toEqual([])
})
