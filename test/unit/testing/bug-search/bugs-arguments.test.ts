import { describe, expect, it } from 'vitest'
import { parseBugsArguments } from '../../../tools/src/bug-search/bugs-arguments.js'
import { bugNames } from '../../../tools/src/bugs/index.js'
import { UsageError } from '../../../tools/src/base/command-line.js'

describe('parseBugsArguments', () => {
  it('npm run bugs, the search for injected bugs, defaults to all bugs, first seed 1, one repetition and at most 2000 seeds', () => {
    const all = { bugs: bugNames(), firstSeed: 1n, maxSeeds: 2000, repeats: 1, markdownFile: undefined }
    expect(parseBugsArguments([])).toEqual({ ...all, wantsHelp: false })
    expect(parseBugsArguments(['--bug', 'commit-old-term', '--bug', 'truncate-always', '--seed', '9'])).toMatchObject({
      bugs: ['commit-old-term', 'truncate-always'],
      firstSeed: 9n,
    })
    expect(parseBugsArguments(['--max-seeds', '5', '--repeats', '3', '--markdown', 'f'])).toMatchObject({
      maxSeeds: 5,
      repeats: 3,
      markdownFile: 'f',
    })
  })

  it.each([
    [['--bug', 'toString'], /unknown --bug 'toString': use .*commit-old-term/],
    [['--max-seeds', '0'], /--max-seeds is '0'/],
    [['--max-seeds', '1000001'], /--max-seeds is '1000001'/],
    [['--repeats', '1.5'], /--repeats is '1.5'/],
    [['--seed', '-1'], /--seed/],
    [['--seed', '18446744073709551615', '--max-seeds', '2'], /beyond the last seed/],
    [['--bug', 'commit-old-term', '--markdown', 'f'], /table of all bugs/],
    [['--speed', '9'], /--speed/],
    [['everything'], /everything/],
  ])('npm run bugs, the search for injected bugs, rejects the arguments %j with an explanation', (argv, message) => {
    expect(() => parseBugsArguments(argv)).toThrow(UsageError)
    expect(() => parseBugsArguments(argv)).toThrow(message)
  })
})
