// Keeps test/feature-pairs.md true: every pair of a feature and an event has a row, and every row names a test.
import { existsSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'

const FEATURES = ['locks', 'roles', 'cron', 'queues', 'maps', 'feeds', 'expiry', 'large writes']
const EVENTS = ['deployment', 'failing task', 'skewed clock', 'burst', 'restored backup', 'full budget']

const page = new URL('../feature-pairs.md', import.meta.url)
const rows = readFileSync(page, 'utf8')
  .split('\n')
  .filter((line) => line.startsWith('|'))
  .slice(2)
  .map((line) => {
    const [, feature, event, link = '', title = ''] = line.split('|').map((cell) => cell.trim())
    return { pair: `${feature}, ${event}`, file: /\((.+\.test\.ts)\)$/.exec(link)?.[1], title }
  })

it('the table of feature pairs has a row for every feature and event', () => {
  const pairs = FEATURES.flatMap((feature) => EVENTS.map((event) => `${feature}, ${event}`))
  expect([...new Set(rows.map(({ pair }) => pair))]).toEqual(pairs)
})

it('every row in the table of feature pairs names an existing test by its whole title', () => {
  expect(rows.filter(({ file, title }) => file === undefined || !titlesIn(file).includes(title))).toEqual([])
})

/** Returns the titles that follow `it(`, `test(` or the table of an `each`. */
function titlesIn(file: string): readonly (string | undefined)[] {
  const url = new URL(file, page)
  const source = existsSync(url) ? readFileSync(url, 'utf8') : ''
  return [...source.matchAll(/(?:\bit|\btest|\))\(\s*(['"])(.+?)\1,/g)].map((match) => match[2])
}
