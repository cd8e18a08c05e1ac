// Prints the size of `src` in tokens, for `npm run lint`. Comments, punctuation and line breaks don't count.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { codeTokensOf } from './code-tokens.mjs'

const folder = fileURLToPath(new URL('../../src', import.meta.url))
const tokenCount = readdirSync(folder, { recursive: true })
  .filter((path) => /\.[cm]?[jt]sx?$/.test(path))
  .reduce((sum, path) => sum + codeTokensOf(readFileSync(join(folder, path), 'utf8')), 0)
console.log(`src has ${tokenCount.toLocaleString('en')} tokens`)
