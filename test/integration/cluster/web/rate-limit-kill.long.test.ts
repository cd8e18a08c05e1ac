// A rate limit of 100 across three real processes. One is killed when half of the limit is used, and restarts without
// its in-memory state.
import { expect, it } from 'vitest'
import { IDS, Processes } from './processes.js'

const LIMIT = 100
const REQUESTS = 1_000
const AT_ONCE = 8

it.each(['the leader', 'a follower'])(
  'a cluster-wide rate limit of 100 admits at most 100 of 1,000 requests, even if %s is killed partway through',
  async (whom) => {
    const processes = new Processes(new URL('limited-server.mjs', import.meta.url))
    await processes.ready(...IDS)
    const leader = await processes.leader()
    const victim = whom === 'the leader' ? leader : IDS.find((id) => id !== leader)!
    const seen = { passed: 0, refused: 0, failedThere: 0, failedElsewhere: 0 }
    let sent = 0
    let killed: Promise<void> | undefined
    const ask = async (upTo: number): Promise<void> => {
      while (sent < upTo) {
        const ids = IDS.filter((id) => !processes.away.has(id))
        const id = ids[sent++ % ids.length]!
        const answer = fetch(`${processes.urls.get(id)}/`).then(
          async (response) => (await response.text(), response.status),
        )
        const status = await answer.catch(() => 0)
        if (status === 200) seen.passed += 1
        else if (status === 429) seen.refused += 1
        else seen[id === victim ? 'failedThere' : 'failedElsewhere'] += 1
        if (seen.passed >= LIMIT / 2) killed ??= processes.end('kill', victim)
        // Otherwise the limit might be used up before the signal arrives.
        await killed
      }
    }
    const flood = (upTo: number): Promise<unknown> => Promise.all(Array.from({ length: AT_ONCE }, () => ask(upTo)))
    await flood(REQUESTS / 2)
    await processes.start(victim)
    await flood(REQUESTS)
    console.log(`${whom} killed, ${sent} requests:`, JSON.stringify(seen))
    expect(seen.passed).toBeLessThanOrEqual(LIMIT)
    // The killed process's reserved block is lost, as are the counts of its in-flight requests.
    expect(seen.passed).toBeGreaterThanOrEqual(LIMIT - 12 - AT_ONCE)
    expect(seen.failedElsewhere).toBe(0)
  },
)
