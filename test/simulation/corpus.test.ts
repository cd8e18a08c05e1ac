// Runs the first seeds of the corpus. `corpus.long.test.ts` runs all of them and checks their coverage.
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { CORPUS_HEADER, formatCorpus, parseCorpus } from '../tools/src/sim/corpus.js'
import { runSeed } from '../tools/src/sim/run-seed.js'

const text = readFileSync(new URL('corpus.txt', import.meta.url), 'utf8')

describe('the corpus', () => {
  it('the first three saved simulation seeds run without an invariant violation', {
    tags: 'slow',
    timeout: 360_000,
  }, async () => {
    for (const seed of [...parseCorpus(text).keys()].slice(0, 3)) {
      const { violation } = await runSeed(seed)
      expect(violation, `npm run sim -- --seed ${seed} --seeds 1`).toBeNull()
    }
  })

  it('the file of saved simulation seeds is unchanged by parsing and reformatting, and its parser rejects a malformed line', () => {
    const corpus = parseCorpus(text)
    expect(CORPUS_HEADER + formatCorpus(corpus)).toBe(text)
    expect(() => parseCorpus('12\n')).toThrow(/line 1 is no entry/)
    expect(() => parseCorpus('# words\nx fault.crash\n')).toThrow(/line 2 is no entry/)
  })
})
