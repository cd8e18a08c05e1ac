// The seed corpus. Each seed of `corpus.txt` was the first to hit some coverage bucket, so together they quickly reach
// all required coverage. That file is generated, so the seeds that once failed are in a list of their own.
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { parseCorpus } from '../tools/src/sim/corpus.js'
import { REQUIRED_BUCKETS } from '../tools/src/sim/required-coverage.js'
import { runSeed } from '../tools/src/sim/run-seed.js'
import { PAST_FAILURES } from './corpus-past-failures.js'

const text = readFileSync(new URL('corpus.txt', import.meta.url), 'utf8')
const renew = 'if the simulator changed: npm run sim -- --seeds 1000 --corpus test/simulation/corpus.txt'

describe('the corpus', () => {
  // Parity: M NetworkPartition
  it('every saved simulation seed runs without an invariant violation, and together the seeds reach every required coverage point', async () => {
    const hit = new Set<string>()
    for (const seed of parseCorpus(text).keys()) {
      const { violation, coverage } = await runSeed(seed)
      expect(violation, `npm run sim -- --seed ${seed} --seeds 1`).toBeNull()
      for (const bucket of Object.keys(coverage)) hit.add(bucket)
    }
    expect(
      REQUIRED_BUCKETS.filter((bucket) => !hit.has(bucket)),
      renew,
    ).toEqual([])
  }, 600_000)

  it.each(PAST_FAILURES)(
    'the saved seed $seed of the simulation profile $profile runs without an invariant violation',
    async ({ profile, seed, like }) => {
      const flags = `--profile ${profile} --seed ${seed} --seeds 1${like === undefined ? '' : ` --like ${like}`}`
      const { violation } = await runSeed(seed, { profile, like })
      expect(violation, `npm run sim -- ${flags}`).toBeNull()
    },
  )
})
