// The list of documentation pages, and helpers that locate text in them.
import { filesIn, read } from './references.js'

export const pages: readonly string[] = [
  'README.md',
  'CONTRIBUTING.md',
  'STYLE.md',
  'CHANGELOG.md',
  'UPGRADING.md',
  'SECURITY.md',
  'benchmarks/README.md',
  'benchmarks/measurements.md',
  'examples/README.md',
  'scripts/README.md',
  'scripts/compat/README.md',
  'src/core/README.md',
  'src/node/README.md',
  'src/testing/README.md',
  'src/testing/linearizability/README.md',
  'src/testing/model-checker/README.md',
  'test/README.md',
  'test/failure-map.md',
  'test/hazards-map.md',
  'test/tools/README.md',
  'test/tools/checks.md',
  'test/tools/excuses.md',
  'test/tools/porcupine.md',
  'test/tools/seeded-bugs.md',
  'test/tools/soak.md',
  ...['atlas-kv', 'guides', 'leader-election', 'ledger', 'lock', 'shop', 'state-on-disk'].map(
    (name) => `examples/${name}/README.md`,
  ),
  ...['docs', 'examples/atlas-kv/docs'].flatMap((folder) => filesIn(folder, /\.md$/)),
]

/** The hand-written pages for users of the package, as opposed to contributors. */
export const userPages: readonly string[] = pages.filter(
  (page) => !/^(CONTRIBUTING|STYLE|benchmarks|scripts|src|test|docs\/reference\/api)\b/.test(page),
)

/** Returns the location of `part` as `page:line`, which editors and terminals can open. */
export function locationOf(page: string, part: string): string {
  const text = read(page)
  return `${page}:${text.slice(0, Math.max(0, text.indexOf(part))).split('\n').length}`
}

/** Splits a page at its headings, ignoring `#` lines inside code blocks. */
export function sectionsOf(page: string): readonly string[] {
  const hidden = read(page).replace(/^```[^]*?^```/gm, (block) => block.replaceAll(/^#/gm, '\u0000'))
  return hidden.split(/^(?=#{1,6} )/m).map((section) => section.replaceAll('\u0000', '#'))
}
