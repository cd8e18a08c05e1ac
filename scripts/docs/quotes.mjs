// Updates the source code that the docs quote; afterwards, check that the surrounding text is still true. With
// `--check`, it writes nothing and exits with 1 on any difference.
import { fileURLToPath } from 'node:url'
import { pagesWithQuotes, withUpdatedQuotes } from './quotes/quoted-source.mjs'
import { writeOrCheck } from './write-or-check.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))

const files = new Map([...pagesWithQuotes()].map(([page, text]) => [page, withUpdatedQuotes(text)]))
writeOrCheck(files, { root, command: 'node scripts/docs/quotes.mjs' })
