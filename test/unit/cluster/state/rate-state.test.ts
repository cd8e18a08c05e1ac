// Rate limit counters in the replicated state: their limits, and identical counting after a snapshot restore.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type ClusterAnswer, ClusterState } from '../../../../src/cluster/state/cluster-state.js'
import { RATE_LIMITS, type RateCommand } from '../../../../src/cluster/state/rates.js'

class Replica {
  readonly state = new ClusterState()
  timestamp = 1_700_000_000_000
  #index = 1

  constructor(version = 3) {
    const hello = { type: 'hello', id: 'a', after: 0, aliveMs: 10, foundingId: 'f' } as const
    this.state.apply(['processes', hello], { index: 1, term: 1, timestamp: this.timestamp, version })
  }

  apply(command: RateCommand): ClusterAnswer {
    const context = { index: ++this.#index, term: 1, timestamp: this.timestamp, version: 3 }
    return this.state.apply(['rates', 1, command], context)
  }

  draw(name: string, key: string, windowMs = 1_000): ClusterAnswer {
    return this.apply({ type: 'draw', name, key, want: 1, windowMs })
  }

  has(name: string, key: string): boolean {
    return this.state.parts.rates.get(name, key) !== undefined
  }
}

describe('rate limit counters', () => {
  it("rate-limit windows that begin in the same log entry get distinct ids, so a refund can't affect a later window and each window expires", () => {
    const { state, timestamp } = new Replica(4)
    const apply = (command: RateCommand) =>
      state.apply(['rates', 1, command], { index: 2, term: 1, timestamp, version: 4 })
    const draw = (key: string) =>
      apply({ type: 'draw', name: 'api', key, want: 1, windowMs: 1_000 }) as { window: number }
    const windows = ['ada', 'bob', 'eve'].map((key) => draw(key).window)
    apply({ type: 'reset', name: 'api', key: 'bob' })
    windows.push(draw('bob').window)
    expect(new Set(windows).size).toBe(4)
    const refund = (window: number) =>
      state.beforePropose(['rates', 1, { type: 'refund', name: 'api', key: 'bob', window }])
    state.apply(refund(windows[1]!), { index: 3, term: 1, timestamp, version: 4 })
    expect(state.parts.rates.get('api', 'bob')?.drawn).toBe(1)
    state.apply(['tick'], { index: 4, term: 1, timestamp: timestamp + 1_000, version: 4 })
    expect(state.parts.rates.digest).toBe('')
  })

  it('a rate limit counter resets exactly when its window ends', () => {
    const replica = new Replica()
    replica.draw('api', 'ada')
    replica.timestamp += 999
    expect(replica.draw('api', 'ada')).toMatchObject({ first: 2, leftMs: 1 })
    replica.timestamp += 1
    expect(replica.draw('api', 'ada')).toMatchObject({ first: 1, leftMs: 1_000 })
  })

  it('expired rate limit counters are evicted 1,000 at a time, and an expired counter that is not yet evicted is ignored', () => {
    const replica = new Replica()
    for (let key = 0; key < 2 * RATE_LIMITS.endsAtOnce + 2; key++) replica.draw('api', `${key}`)
    replica.timestamp += 1_000
    expect(replica.draw('api', '2001')).toMatchObject({ first: 1 })
    expect([replica.has('api', '999'), replica.has('api', '1000')]).toEqual([false, true])
    for (const _ of [1, 2]) replica.apply({ type: 'reset', name: 'api', key: '2001' })
    expect(replica.state.parts.rates.digest).toBe('')
  })

  it('at the maximum number of rate limit counters, a new counter evicts a counter of the rate limiter that has the most keys', {
    tags: 'slow',
  }, () => {
    const replica = new Replica()
    replica.draw('logins', 'ada', 10)
    for (let key = 2; key < RATE_LIMITS.counters; key++) replica.draw('api', `${key}`)
    expect(replica.draw('api', 'last')).not.toHaveProperty('crowded')
    expect(replica.draw('logins', 'bob', 10)).toMatchObject({ first: 1, crowded: 'api' })
    expect([replica.has('logins', 'ada'), replica.has('api', '2'), replica.has('api', '3')]).toEqual([
      true,
      false,
      true,
    ])
  })

  it("at the maximum number of rate limiters, a new limiter is rejected until another limiter's counters expire", () => {
    const replica = new Replica()
    for (let name = 1; name < RATE_LIMITS.names; name++) replica.draw(`${name}`, 'ada')
    const answers = [replica.draw('last', 'ada'), replica.draw('one more', 'ada'), replica.draw('last', 'bob')]
    expect(answers.map(({ type }) => type)).toEqual(['drawn', 'full', 'drawn'])
    replica.timestamp += 1_000
    expect(replica.draw('one more', 'ada').type).toBe('drawn')
  })

  const draw = {
    type: 'draw',
    name: 'api',
    key: 'x'.repeat(RATE_LIMITS.keyLength),
    want: RATE_LIMITS.want,
    windowMs: 1,
  }
  it.each([
    [3, draw, true],
    [2, draw, false],
    [3, { ...draw, key: `${draw.key}x` }, false],
    [3, { ...draw, want: draw.want + 1 }, false],
    [3, { ...draw, windowMs: Number.NaN }, false],
    [3, { ...draw, name: undefined }, false],
    [3, { ...draw, type: 'refund' }, false],
  ])(
    'rate limit commands are accepted only if they are well-formed and the state machine version is at least 3 (case %#)',
    (version, command, isTaken) => {
      const propose = expect(() => new Replica(version).state.beforePropose(['rates', 1, command] as never))
      if (isTaken) propose.not.toThrow()
      else propose.toThrow('is not a command of the cluster')
    },
  )

  it('rate limit counters behave identically after being restored from a snapshot taken at any point', {
    tags: 'slow',
  }, async () => {
    const place = { name: fc.constantFrom('api', 'logins'), key: fc.constantFrom('ada', 'bob', '') }
    const command = fc.oneof(
      {
        weight: 4,
        arbitrary: fc.record({ type: fc.constant('draw'), ...place, want: fc.nat(12), windowMs: fc.nat(900) }),
      },
      fc.record({ type: fc.constant('refund'), ...place, window: fc.nat(9) }),
      fc.record({ type: fc.constant('reset'), ...place }),
    ) as fc.Arbitrary<RateCommand>
    const log = fc.array(fc.tuple(command, fc.constantFrom(0, 0.5, 300)), { minLength: 20 })
    await fc.assert(
      fc.property(log, fc.nat(19), async (entries, cut) => {
        const one = new Replica()
        const other = new Replica()
        for (const [at, [asked, afterMs]] of entries.entries()) {
          for (const replica of [one, other]) replica.timestamp += afterMs
          expect(other.apply(asked)).toEqual(one.apply(asked))
          if (at === cut) await other.state.restore(one.state.snapshot())
          expect(other.state.digest()).toBe(one.state.digest())
        }
      }),
      { numRuns: 50 },
    )
  })
})
