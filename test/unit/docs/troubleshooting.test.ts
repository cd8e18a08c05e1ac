// Checks the troubleshooting guide: everything that it refers to exists, and each symptom leads to findings.
import { expect, it } from 'vitest'
import { filesIn, read } from './references.js'

const page = read('docs/how-to/find-what-is-wrong.md')
const [bySymptom = '', byCause = ''] = page.slice(page.indexOf('## By symptom')).split('## By cause')
const source = read('src/node/diagnosis/finding.ts')
const union = source.slice(source.indexOf('readonly kind:'), source.indexOf('readonly severity:'))
const kinds = [...union.matchAll(/\| '(\w+)'/g)].map(([, kind]) => kind ?? '')

/** Returns the cells of each table row. */
const rowsOf = (part: string): readonly (readonly string[])[] =>
  [...part.matchAll(/^\| (?!`kind`)(.+) \|$/gm)].map(([, row = '']) => row.split(' | '))

it('the troubleshooting guide has a section for each common symptom', () => {
  expect([...bySymptom.matchAll(/^### (.+)$/gm)].map(([, title]) => title)).toEqual([
    'No leader',
    'Split brain: two nodes claim to lead',
    'Repeated elections',
    'A follower is far behind',
    'A state on disk does not commit',
    'The disk fills',
    'Snapshots fail',
    'High CPU load',
    'Writes are slow',
    'Keys, locks or sessions expire early or late',
  ])
})

it('the troubleshooting guides list exactly the kinds of problem that the diagnostic tools report, each with its symptoms and a fix', () => {
  // Only atlasctl reports 'unanswered' and 'crowded', so they are listed in Atlas KV's guide.
  const known = [...kinds, 'unanswered', 'crowded'].map((kind) => `\`${kind}\``)
  const [ofAtlas = ''] = read('examples/atlas-kv/docs/find-what-is-wrong.md').split('\n## ')
  const rows = [...rowsOf(byCause), ...rowsOf(ofAtlas)]
  expect(rows.map(([kind]) => kind).sort()).toEqual(known.sort())
  expect(rows.filter((row) => row.length !== 3 || row.some((cell) => cell.trim() === ''))).toEqual([])
})

it('the symptom sections of the troubleshooting guide refer only to kinds of problem that diagnose() can report', () => {
  const sections = bySymptom.split(/^### /m).slice(1)
  const findings = sections.map((section) => /^Findings: (.+)\.$/m.exec(section)?.[1]?.replaceAll('`', '').split(', '))
  expect(findings.flatMap((named) => named ?? []).filter((kind) => !kinds.includes(kind))).toEqual([])
  // A busy node is not a fault, so there is no finding for it.
  const without = sections.filter((_, at) => findings[at] === undefined)
  expect(without.map((section) => section.split('\n')[0])).toEqual(['High CPU load'])
})

it('the troubleshooting guide mentions only log lines that exist', () => {
  const lines = [...page.matchAll(/`([A-Z][a-z-]+(?: [a-z]+)+)`/g)].map(([, line]) => line ?? '')
  expect(lines.length).toBeGreaterThan(10)
  const code = filesIn('src/node', /\.ts$/).map(read).join('\n')
  expect(lines.filter((line) => !code.includes(line))).toEqual([])
})
