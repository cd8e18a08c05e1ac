// Keeps test/feature-pairs.md true: every pair of a feature and an event has a row, and every row cites tests of that pair.
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { complaintAboutTag } from '../support/test-tags.js'

const FEATURES = ['locks', 'roles', 'cron', 'queues', 'maps', 'feeds', 'expiry', 'large writes', 'transactions']
const EVENTS = ['deployment', 'failing task', 'skewed clock', 'burst', 'restored backup', 'full budget']

const page = new URL('../feature-pairs.md', import.meta.url)
const rows = readFileSync(page, 'utf8')
  .split('\n')
  .filter((line) => line.startsWith('|'))
  .slice(2)
  .map((line) => {
    const [, feature, event, cell = ''] = line.split('|').map((each) => each.trim())
    const links = cell.matchAll(/\]\(([^)]+)\)(?: \((\d+) tests\))?/g)
    const citations = Array.from(links, ([, file = '', count = '1']) => ({ file, testCount: Number(count) }))
    return { pair: `${feature}, ${event}`, citations }
  })

it('the table of feature pairs has a row for every feature and event', () => {
  const pairs = FEATURES.flatMap((feature) => EVENTS.map((event) => `${feature}, ${event}`))
  expect(rows.map(({ pair }) => pair)).toEqual(pairs)
})

it('every row in the table of feature pairs cites files that have tests of its pair', () => {
  const complaints = rows.flatMap(({ pair, citations }) => {
    if (citations.length === 0) return [`${pair} cites no file`]
    const tag = { label: 'Feature pair', name: pair }
    return citations.flatMap(
      (cited) => complaintAboutTag(readFileSync(new URL(cited.file, page), 'utf8'), cited, tag) ?? [],
    )
  })
  expect(complaints).toEqual([])
})
