// The features page links each feature to its page, and names an alternative for everything that is not offered.
import { describe, expect, it } from 'vitest'
import { read } from './references.js'

const LINK = /\[[^\]]+\]\([^)]+\)/g

describe('features page', () => {
  const [offered = '', missing = ''] = read('docs/reference/features.md').split('\n## Not offered')

  it('every feature on the features page links to its documentation', () => {
    const cells = [...offered.matchAll(/^\| (?!area)[^|]+ \| (.+) \|$/gm)].map(([, cell = '']) => cell)
    expect(cells.flatMap((cell) => cell.match(LINK) ?? []).length).toBeGreaterThan(30)
    expect(cells.filter((cell) => /\w/.test(cell.replace(LINK, '')))).toEqual([])
  })

  it('the features page names an alternative for everything that is not offered', () => {
    const others = [...missing.matchAll(/^\| (?!-|not offered)([^|]+) \| (.+) \|$/gm)]
    expect(others.length).toBeGreaterThan(5)
    expect(others.filter(([, , instead = '']) => !/\]\(|Start /.test(instead))).toEqual([])
  })
})
