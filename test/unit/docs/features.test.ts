// The page of features links each feature to its page, and names an alternative for everything that is not offered.
import { describe, expect, it } from 'vitest'
import { read } from './named-places.js'

const LINK = /\[[^\]]+\]\([^)]+\)/g

describe('the page of features', () => {
  const [offered = '', missing = ''] = read('docs/reference/features.md').split('\n## Not offered')

  it('leaves no feature without a page', () => {
    const cells = [...offered.matchAll(/^\| (?!area)[^|]+ \| (.+) \|$/gm)].map(([, cell = '']) => cell)
    expect(cells.flatMap((cell) => cell.match(LINK) ?? []).length).toBeGreaterThan(30)
    expect(cells.filter((cell) => /\w/.test(cell.replace(LINK, '')))).toEqual([])
  })

  it('says where to go for what is not offered', () => {
    const others = [...missing.matchAll(/^\| (?!-|not offered)([^|]+) \| (.+) \|$/gm)]
    expect(others.length).toBeGreaterThan(5)
    expect(others.filter(([, , instead = '']) => !/\]\(|Start /.test(instead))).toEqual([])
  })
})
