// The glossary covers every term that the tutorial introduces, and every name that appears in a status or an error.
import { describe, expect, it } from 'vitest'
import { filesIn, read } from './references.js'

describe('the glossary', () => {
  const words = [...read('docs/reference/glossary.md').matchAll(/^\| \[([^\]]+)\]\(/gm)].map(([, word = '']) => word)

  it('the glossary is sorted alphabetically and has no duplicates', () => {
    expect(words.length).toBeGreaterThan(40)
    expect(words).toEqual([...new Set(words)].sort((one, other) => (one.toLowerCase() < other.toLowerCase() ? -1 : 1)))
  })

  it('the glossary has every term that the tutorial introduces in bold', () => {
    const pages = filesIn('docs/tutorial/learn-raft', /^\d.*\.md$/).map((page) => read(page))
    const bold = pages.flatMap((page) => [...page.matchAll(/\*\*([\w -]+)\*\*/g)].map(([, word = '']) => word))
    const known = words.map((word) => word.toLowerCase())
    const missing = bold.filter((word) => !known.includes(baseOf(word)))
    expect(bold.length).toBeGreaterThan(20)
    expect(missing).toEqual([])
  })

  it('the glossary covers every role, suffrage and error outcome', () => {
    const types = read('src/core/types.ts')
    const roles = /type Role = (.+)/.exec(types)?.[1] ?? ''
    const suffrages = /readonly suffrage: (.+)/.exec(types)?.[1] ?? ''
    const names = [...`${roles} ${suffrages}`.matchAll(/'(\w+)'/g)].map(([, name = '']) => name)
    expect(names.length).toBe(6)
    expect(names.filter((name) => !words.includes(name))).toEqual([])
    expect(read('docs/reference/glossary.md')).toMatch(/`rejected`.*`unknown`/)
  })
})

/** Returns the word's glossary form: `apply` for "applying", `node` for "nodes". */
function baseOf(word: string): string {
  const forms: Readonly<Record<string, string>> = { applying: 'apply', committed: 'commit', nodes: 'node' }
  return forms[word] ?? word.toLowerCase()
}
