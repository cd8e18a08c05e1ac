// comparison.md maps the API names of other Raft libraries to those of helios-raft. These tests check the helios-raft
// names against the API reference, which is generated from the types.
import { expect, it } from 'vitest'
import { namesIn, sectionsOf, tablesOf } from './pages.js'
import { filesIn, read } from './references.js'

const sections = filesIn('docs/reference/api', /\.md$/).flatMap(sectionsOf)
const OPTION_GROUPS: Readonly<Record<string, string>> = { snapshot: 'SnapshotPolicy', limits: 'Limits' }

const sectionOf = (name: string) => sections.find((section) => new RegExp(`^#+ ${name}(\\(\\))?\n`).test(section))

function hasMember(type: string, member: string): boolean {
  const isField = new RegExp(`^\\| \`${member}\\??\` \\|`, 'm').test(sectionOf(type) ?? '')
  return isField || sectionOf(`${type}\\.${member}`) !== undefined
}

/**
 * Returns whether `name` is in the public API. It may be an export, an option, `node.method`, `group.option` or
 * `Type.member`.
 */
function exists(name: string): boolean {
  const [owner = '', member] = name.split('.')
  if (owner === 'node') return read('docs/reference/api/raft-node.md').includes(`\n### ${member}()\n`)
  if (member !== undefined) return hasMember(OPTION_GROUPS[owner] ?? owner, member)
  return sectionOf(name) !== undefined || hasMember('RaftNodeOptions', name) || hasMember('ReadOptions', name)
}

it('every name that comparison.md gives for helios-raft is in its public API', () => {
  // The tables of names have a column for each of three libraries. The wider one compares features.
  const rows = tablesOf('docs/reference/comparison.md')
    .flat()
    .filter((cells) => cells.length === 3)
  const names = rows.flatMap(([, , ours]) => namesIn(ours))
  expect(names).not.toEqual([])
  expect(names.filter((name) => !exists(name))).toEqual([])
})

it.each(['FSM', 'node.barrier', 'limits.everyEntries', 'StateMachine.persist'])(
  'the check of comparison.md rejects %s, which is not in the public API',
  (name) => expect(exists(name)).toBe(false),
)
