// Reads and writes the seed corpus: a text file of the seeds that first hit each coverage bucket, one seed per line
// with its buckets. Running these few seeds gives nearly the coverage of a long run.

/** Header of every corpus file. */
export const CORPUS_HEADER =
  '# Seeds that were the first to hit some bucket of the coverage, and which; made by `npm run sim -- --corpus FILE`.\n'

export function formatCorpus(firstHits: ReadonlyMap<bigint, readonly string[]>): string {
  return [...firstHits].map(([seed, buckets]) => `${seed} ${buckets.join(' ')}\n`).join('')
}

/** @throws RangeError naming the malformed line */
export function parseCorpus(text: string): ReadonlyMap<bigint, readonly string[]> {
  const firstHits = new Map<bigint, readonly string[]>()
  text.split('\n').forEach((line, at) => {
    if (line === '' || line.startsWith('#')) return
    const [seed = '', ...buckets] = line.split(' ')
    if (!/^\d{1,20}$/.test(seed) || buckets.length === 0) {
      throw new RangeError(`line ${at + 1} is no entry of a corpus: a seed and what it hit first, with a space between`)
    }
    firstHits.set(BigInt(seed), buckets)
  })
  return firstHits
}
