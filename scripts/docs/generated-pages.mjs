// Lists the generators of committed pages, as checks for `npm run lint` and `npm run docs:check`. Pages that record a
// run, such as the compatibility tables, are left out: only another run can tell whether they still hold.

export const GENERATED_PAGES = {
  'API reference': ['node', 'scripts/docs/api-pages.mjs', '--check'],
  'benchmark figures': ['node', 'scripts/readme-figures.mjs', '--check'],
  'benchmark tables': ['node', 'benchmarks/measurements-page.mjs', '--check'],
  'source quotations': ['node', 'scripts/docs/quotes.mjs', '--check'],
  'Atlas KV settings table': ['node', 'examples/atlas-kv/scripts/settings-page.mjs', '--check'],
}
