import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { expect, it } from 'vitest'
import { namesIn, tablesOf } from './pages.js'

it('watch-a-cluster.md has a row for each metric, and no others', () => {
  const register = new Registry()
  prometheusInstrumentation({ register })
  const names = register.getMetricsAsArray().map(({ name }) => name)
  // The table of alerts has conditions in its first column, not names alone.
  const tables = tablesOf('docs/how-to/watch-a-cluster.md').filter((rows) =>
    rows.some(([first = '']) => /^`raft_\w+`$/.test(first)),
  )
  const rows = tables.flat().flatMap(([first]) => namesIn(first))
  expect(rows.sort()).toEqual(names.sort())
})
