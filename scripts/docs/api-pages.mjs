// Generates docs/reference/api from the package's types and doc comments. With `--check`, it writes nothing and exits
// with 1 on any difference. Needs a built dist.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { pagesOf } from './api-pages/all-pages.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const FOLDER = join(root, 'docs/reference/api')
const isCheck = process.argv.includes('--check')
const pages = pagesOf(root)
mkdirSync(FOLDER, { recursive: true })

const changed = [...pages].filter(([name, text]) => before(name) !== text).map(([name]) => name)
const gone = readdirSync(FOLDER).filter((name) => !pages.has(name))
for (const name of [...changed, ...gone]) {
  console.log(`docs/reference/api/${name} ${gone.includes(name) ? 'has no subject any more' : 'differs'}`)
}
if (!isCheck) {
  for (const name of changed) writeFileSync(join(FOLDER, name), pages.get(name))
  for (const name of gone) rmSync(join(FOLDER, name))
} else if (changed.length + gone.length > 0) {
  console.error('The API reference is not what the types and their comments say: `npm run api:docs` regenerates it.')
  process.exitCode = 1
}

function before(name) {
  const path = join(FOLDER, name)
  return existsSync(path) ? readFileSync(path, 'utf8').replaceAll('\r\n', '\n') : ''
}
