// Selects the mutants that a run tests. StrykerJS always writes all mutants of an area into the sources, so a mutant has the same id and the
// same tests in a partial run as in a full one.
import { createHash } from 'node:crypto'

/** Parses `git diff --unified=0`, and returns the added or changed lines of each file as ranges `[first, last]`. */
export function changedLines(diff) {
  const lines = {}
  let ranges = []
  for (const line of diff.split('\n')) {
    if (line.startsWith('+++ b/')) ranges = lines[line.slice('+++ b/'.length)] = []
    const [, first, count = '1'] = /^@@ -\S+ \+(\d+)(?:,(\d+))? @@/.exec(line) ?? []
    if (first !== undefined && count !== '0') ranges.push([Number(first), Number(first) + Number(count) - 1])
  }
  return lines
}

/** Selects about `percent` % of the mutants, determined by `seed`. If `lines` is given, a mutant must also begin on one of them. */
export function isChosen({ lines, percent, seed }, { id, file, line }) {
  if (lines !== undefined && !lines[file]?.some(([first, last]) => first <= line && line <= last)) return false
  return createHash('sha256').update(`${seed} ${id}`).digest().readUInt32BE() < (percent / 100) * 2 ** 32
}
