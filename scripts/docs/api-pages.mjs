// Generates docs/reference/api from the package's types and doc comments. With `--check`, it writes nothing and exits
// with 1 on any difference. Needs a built dist.
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { pagesOf } from './api-pages/all-pages.mjs'
import { writeOrCheck } from './write-or-check.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const FOLDER = 'docs/reference/api'

const pages = pagesOf(root)
const existing = existsSync(join(root, FOLDER)) ? readdirSync(join(root, FOLDER)) : []
const names = [...new Set([...pages.keys(), ...existing])]
const files = new Map(names.map((name) => [`${FOLDER}/${name}`, pages.get(name) ?? null]))
writeOrCheck(files, { root, command: 'npm run api' })
