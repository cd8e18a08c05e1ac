// `npm run lint`: runs the linter, checks the format, the write budget and the generated files, and prints the sizes.
// Exits with 1 if any check fails, after running all of them. Needs all projects built.
import { GENERATED_PAGES } from '../docs/generated-pages.mjs'
import { runChecks } from './run-checks.mjs'

/** The slowest come first, so that the others run beside them. */
const CHECKS = {
  oxlint: ['oxlint'],
  'package size': ['node', 'scripts/release/print-sizes.mjs'],
  'write budget': ['node', 'benchmarks/write-cost.mjs'],
  knip: ['knip'],
  'API reports': ['node', 'scripts/release/api-report.mjs', '--check'],
  format: ['biome', 'format', '.'],
  'token count': ['node', 'scripts/lint/token-count.mjs'],
  ...GENERATED_PAGES,
}

process.exitCode = (await runChecks(CHECKS)) ? 0 : 1
