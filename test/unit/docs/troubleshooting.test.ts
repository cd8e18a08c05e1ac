// Checks that the kinds of finding and the log lines in the troubleshooting guides are those of the code.
import { expect, it } from 'vitest'
import { namesIn, tableWith } from './pages.js'
import { filesIn, read, unionOf } from './references.js'

const PAGE = 'docs/how-to/find-what-is-wrong.md'
const kinds = unionOf('node/diagnosis/finding.ts', 'readonly kind:')

it('the troubleshooting guides list exactly the kinds of problem that the diagnostic tools report, each with its symptoms and a fix', () => {
  // Only atlasctl reports these kinds, so they are listed in Atlas KV's guide.
  const ofAtlas = ['unanswered', 'crowded', 'noPeers']
  const rows = [...tableWith(PAGE, 'down'), ...tableWith('examples/atlas-kv/docs/find-what-is-wrong.md', 'crowded')]
  expect(rows.flatMap(([kind]) => namesIn(kind)).sort()).toEqual([...kinds, ...ofAtlas].sort())
  expect(rows.filter((row) => row.includes(''))).toEqual([])
})

it('the troubleshooting guide mentions only log lines that exist', () => {
  const lines = [...read(PAGE).matchAll(/`([A-Z][a-z-]+(?: [a-z]+)+)`/g)].map(([, line]) => line ?? '')
  expect(lines).not.toEqual([])
  const code = filesIn('src/node', /\.ts$/).map(read).join('\n')
  expect(lines.filter((line) => !code.includes(line))).toEqual([])
})
