// Tags tie a test to the rows of a table that cite its file, so that the table needn't copy the test's title. A tag is a
// comment directly above the test, such as `// Parity: E LeaderCycle; E LeaderCyclePreVote`.

/** A table's citation of a test file: `` `FILE` `` for one test, or `` `FILE` (2 tests) ``. */
export interface Citation {
  readonly file: string
  readonly testCount: number
}

export interface Tag {
  /** Names the table, such as `Parity`. */
  readonly label: string
  /** Names the row. */
  readonly name: string
}

/** Returns the backticked paths in a table cell. */
export function citationsIn(cell: string): readonly Citation[] {
  const found = cell.matchAll(/`([^`]*\/[^`]*)`(?: \((\d+) tests\))?/g)
  return Array.from(found, ([, file = '', count = '1']) => ({ file, testCount: Number(count) }))
}

/** Returns the names in the tags of tests and `describe` blocks. A tag whose test was deleted doesn't count. */
export function taggedNames(source: string, label: string): readonly string[] {
  const tagLine = new RegExp(`^ *// ${label}: (.+)\\n(?=(?: *//.*\\n)* *(?:it|test|describe)[.(])`, 'gm')
  return [...source.matchAll(tagLine)].flatMap(([, names = '']) => names.split('; '))
}

/** Counts the tests and `describe` blocks that have the tag. */
export function countTagged(source: string, { label, name }: Tag): number {
  return taggedNames(source, label).filter((each) => each === name).length
}

/** Returns an error message unless exactly the cited number of tests in `source` have the tag, or else null. */
export function complaintAboutTag(source: string, { file, testCount }: Citation, tag: Tag): string | null {
  const found = countTagged(source, tag)
  return found === testCount
    ? null
    : `${file} has ${found} tests below "// ${tag.label}: ${tag.name}", not ${testCount}`
}
