import { readFileSync } from 'node:fs'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { expect, it } from 'vitest'

it('watch-a-cluster.md has a row for each metric that is not deprecated, and no others', () => {
  const register = new Registry()
  prometheusInstrumentation({ register })
  const names = register
    .getMetricsAsArray()
    .filter(({ help }) => !help.startsWith('Deprecated'))
    .map(({ name }) => name)
  const page = readFileSync(new URL('../../../docs/how-to/watch-a-cluster.md', import.meta.url), 'utf8')
  const section = page.slice(page.indexOf('\n## Metrics'))
  const cells = [...section.matchAll(/^\| (`raft_[^|]+) \|/gm)].map(([, cell = '']) => cell)
  const rows = cells.flatMap((cell) => [...cell.matchAll(/`(\w+)`/g)].map(([, name = '']) => name))
  expect(rows.sort()).toEqual(names.sort())
})
