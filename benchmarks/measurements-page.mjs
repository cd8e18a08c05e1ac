// Renders measurements.md and its charts again from the published results, without measuring. With `--check`, it writes
// nothing and exits with 1 on any difference. Needs built benchmarks.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { writeOrCheck } from '../scripts/docs/write-or-check.mjs'
import { renderPage } from './dist/render.js'
import { readPublished } from './dist/report/published.js'

const root = fileURLToPath(new URL('..', import.meta.url))
const PAGE = 'benchmarks/measurements.md'

const reports = readPublished(join(root, 'benchmarks/measurements.jsonl'))
const { text, charts } = renderPage(readFileSync(join(root, PAGE), 'utf8'), reports, 'measurements')
const files = new Map([[PAGE, text], ...[...charts].map(([file, svg]) => [`benchmarks/${file}`, svg])])
writeOrCheck(files, {
  root,
  command: 'node scripts/ensure.mjs --build=benchmarks node benchmarks/measurements-page.mjs',
})
