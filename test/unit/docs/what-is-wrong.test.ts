// The page for the day when something is wrong: what it sends readers to look at exists, and each finding is reached from a symptom.
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8')
const page = read('docs/how-to/find-what-is-wrong.md')
const [bySymptom = '', byCause = ''] = page.slice(page.indexOf('## By symptom')).split('## By cause')
const source = read('src/node/diagnosis/finding.ts')
const union = source.slice(source.indexOf('readonly kind:'), source.indexOf('readonly severity:'))
const kinds = [...union.matchAll(/\| '(\w+)'/g)].map(([, kind]) => kind ?? '')

/** The cells of each row. */
const rowsOf = (part: string): readonly (readonly string[])[] =>
  [...part.matchAll(/^\| (?!cause|`kind`)(.+) \|$/gm)].map(([, row = '']) => row.split(' | '))

it('has the symptoms that people search for', () => {
  expect([...bySymptom.matchAll(/^### (.+)$/gm)].map(([, title]) => title)).toEqual([
    ...['No leader', 'Two nodes say that they lead', 'Elections without end', 'A follower far behind'],
    ...['Snapshots or the log fill the disk', 'High processor load', 'Writes are slow'],
    'Keys, locks or sessions end early or late',
  ])
})

it('knows every finding, how to see it and what to do, and names no other', () => {
  expect(rowsOf(byCause).map(([kind]) => kind)).toEqual(
    // This one is of atlasctl alone.
    expect.arrayContaining([...kinds, 'unanswered'].map((kind) => `\`${kind}\``)),
  )
  expect(rowsOf(byCause)).toHaveLength(kinds.length + 1)
  const named = rowsOf(bySymptom).flatMap(([cause = '']) => [...cause.matchAll(/`(\w+)`/g)].map(([, kind]) => kind))
  expect(named.filter((kind) => !kinds.includes(kind ?? ''))).toEqual([])
  for (const row of [...rowsOf(bySymptom), ...rowsOf(byCause)])
    expect(row.every((cell) => cell.trim() !== '')).toBe(true)
  // Each row of a symptom has a finding, or says that there is none.
  const silent = rowsOf(bySymptom).filter(([cause = '', sign = '']) => !/`\w+`/.test(cause) && !/finding/.test(sign))
  expect(silent.map(([cause]) => cause)).toEqual([
    ...['many single writes', 'a large state is saved again and again', 'expensive commands'],
    ...['reads that ask a majority each time', 'more writes than the cluster can take'],
  ])
})

it('sends nobody to a log line that does not exist', () => {
  const lines = [...page.matchAll(/`([A-Z][a-z-]+(?: [a-z]+)+)`/g)].map(([, line]) => line ?? '')
  expect(lines.length).toBeGreaterThan(10)
  const log = read('docs/reference/events-and-status.md')
  expect(lines.filter((line) => !log.includes(`\`${line}`))).toEqual([])
})
