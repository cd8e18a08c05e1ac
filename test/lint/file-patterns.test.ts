// A linter ignores a pattern that matches no file, so moving a file would silently switch off its rules.
// import-rules.test.ts checks the paths of the import rules, and `npm test` those of full-size-only.txt.
import { readdirSync } from 'node:fs'
import { posix } from 'node:path'
import { expect, it } from 'vitest'
import { pathsBelow } from '../support/paths.js'
import { read } from '../unit/docs/references.js'
import { CONFIGURATION } from './oxlint.js'

const ROOT = new URL('../../', import.meta.url)
const BRACES = /\{([^{}]+)\}/g

const untracked = read('.gitignore').split(/\r?\n/).map(bare)
const paths = readdirSync(ROOT, { withFileTypes: true })
  .filter(({ name }) => name !== '.git' && !untracked.includes(name))
  .flatMap((entry) => {
    const below = entry.isDirectory() ? pathsBelow(new URL(entry.name, ROOT)) : []
    return [entry.name, ...below.map((path) => `${entry.name}/${path}`)]
  })
  .filter((path) => !path.split('/').some((name) => untracked.includes(name)))

const overridePatterns = CONFIGURATION.overrides.flatMap(({ files, excludeFiles = [] }) => [...files, ...excludeFiles])

it.each([
  ['.oxlintrc.json', [...CONFIGURATION.ignorePatterns, ...overridePatterns]],
  ['biome.json', JSON.parse(read('biome.json')).files.includes],
])('every file pattern in %s matches a file', { tags: 'slow' }, (_, patterns) => {
  expect(patterns).not.toEqual([])
  expect(unmatched(patterns)).toEqual([])
})

it('the check of file patterns reports each alternative that matches nothing, and exempts build output', () => {
  const patterns = ['src/{moved,index}.ts', 'moved/', '{src,playground}/**/*.{ts,tsx}', '!**/coverage']
  expect(unmatched(patterns)).toEqual(['src/moved.ts', 'moved'])
})

function unmatched(patterns: readonly string[]): readonly string[] {
  return patterns
    .filter((pattern) => !untracked.includes(bare(pattern)))
    .flatMap((pattern) => alternativesOf(pattern.replace(/^!|\/$/g, '')))
    .filter((pattern) => !matchesAnyPath(pattern))
}

/** Expands one pair of braces at a time, because `{src,playground}/*.{ts,tsx}` needs no .tsx file in src. */
function alternativesOf(pattern: string): readonly string[] {
  const alternatives = [...pattern.matchAll(BRACES)].flatMap(({ 0: braces, 1: list = '', index }) =>
    list.split(',').map((each) => pattern.slice(0, index) + each + pattern.slice(index + braces.length)),
  )
  return alternatives.length === 0 ? [pattern] : alternatives
}

function matchesAnyPath(pattern: string): boolean {
  // matchesGlob compiles the pattern at each call, so a cheap comparison goes first.
  const literals = pattern.split(/\{[^{}]+\}|\/?\*+\/?/)
  return paths.some((path) => literals.every((part) => path.includes(part)) && posix.matchesGlob(path, pattern))
}

/** Returns a pattern's name alone, such as `dist`, in which oxlint, Biome and .gitignore agree. */
function bare(pattern: string): string {
  return pattern.replace(/^!?(\*\*\/)?|\/$/g, '')
}
