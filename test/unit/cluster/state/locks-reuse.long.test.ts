// The limit on lock and role requests counts only those in use.
import { expect, it } from 'vitest'
import { DEFAULT_LIMITS } from '../../../../src/cluster/state/budgets.js'
import { Locks } from '../../../../src/cluster/state/locks.js'
import { NEWEST_VERSION } from '../../../../src/cluster/state/versions.js'

const LIMIT = 100_000

it.each([
  ['locks', 'first'],
  ['roles', 'fewest'],
] as const)('requesting and releasing ten times the limit of %s leaves nothing behind', (_, next) => {
  const locks = new Locks(() => {}, next)
  const empty = locks.digest
  let token = 0
  const context = {
    index: 1,
    term: 1,
    timestamp: 1,
    version: NEWEST_VERSION,
    limits: DEFAULT_LIMITS,
    nextToken: () => (token += 1),
    fitsInMemory: () => true,
  }
  const ask = (process: number, ticket: number): string =>
    locks.apply({ type: 'ask', lock: `lock ${process >> 1} ${ticket}`, ticket, waits: true }, process, context).type
  for (let round = 1; round <= 10; round++) {
    const holder = 2 * round
    const waiter = 2 * round + 1
    const answers = new Set<string>()
    for (let ticket = 0; ticket < LIMIT / 2; ticket++) answers.add(ask(holder, ticket)).add(ask(waiter, ticket))
    expect([...answers, ask(holder, LIMIT)]).toEqual(['held', 'waiting', 'full'])
    for (let ticket = 0; ticket < LIMIT / 2; ticket++) locks.apply({ type: 'leave', ticket }, holder, context)
    locks.processEnded(waiter, context)
    expect([locks.digest, locks.heapBytes, locks.save(), locks.countHeldBy(waiter)]).toEqual([empty, 0, [], 0])
  }
})
