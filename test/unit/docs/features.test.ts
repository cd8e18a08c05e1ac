// Checks that docs/README.md names an alternative for every feature that it lists as not offered.
import { expect, it } from 'vitest'
import { read } from './references.js'

it('the index of the docs names an alternative for every feature that is not offered', () => {
  const [, missing = ''] = read('docs/README.md').split('\n## Not offered')
  const others = [...missing.matchAll(/^\| (?!-|not offered)([^|]+) \| (.+) \|$/gm)]
  expect(others.length).toBeGreaterThan(5)
  expect(others.filter(([, , instead = '']) => !/\]\(|Start /.test(instead))).toEqual([])
})
