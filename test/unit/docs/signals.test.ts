// Readers copy whole programs. One that doesn't close at a signal leaves its locks and roles with nobody at each deployment.
import { expect, it } from 'vitest'
import { read } from './named-places.js'
import { pages, placeOf } from './pages.js'

it('every documented program that opens a networked cluster sets the signals option', () => {
  const calls = pages.flatMap((page) =>
    [...read(page).matchAll(/openCluster\(\{\n[^]*?\n\}\)/g)].map(([call]) => ({ page, call })),
  )
  const overNetwork = calls.filter(({ call }) => !call.includes('transport'))
  expect(overNetwork.length).toBeGreaterThan(5)
  const without = overNetwork.filter(({ call }) => !call.includes('signals:'))
  expect(without.map(({ page, call }) => placeOf(page, call))).toEqual([])
})
