// Voter selection by `wantedVoters`: example cases, and properties that hold for any cluster.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { failureTolerance } from '../../../../src/node/reporting/failure-tolerance.js'
import type { MemberHealth } from '../../../../src/cluster/members/member-health.js'
import { wantedVoters } from '../../../../src/cluster/members/wanted-voters.js'

const STATES = {
  well: { isResponsive: true, isHealthy: true },
  behind: { isResponsive: true },
  silent: {},
  gone: { isGone: true },
  longGone: { isGone: true, isLongGone: true },
  closed: { isGone: true, hasClosed: true },
  longClosed: { isGone: true, isLongGone: true, hasClosed: true },
} as const

function member(
  id: string,
  votes: boolean,
  state: keyof typeof STATES,
  tags: MemberHealth['tags'] = { votes: 'may' },
): MemberHealth {
  const none = {
    isResponsive: false,
    isHealthy: false,
    isGone: false,
    hasClosed: false,
    isLongGone: false,
    isAway: false,
    blocksRejoin: false,
    isStalled: false,
    isExcluded: false,
  }
  return { id, votes, tags, addedAt: id.toLowerCase().charCodeAt(0), ...none, ...STATES[state] }
}

/**
 * Parses a cluster description with one letter per member, in which capitals are voters. A suffix gives the member's
 * health: `~` lagging, `?` not responding, `!` considered gone, `#` gone for a long time, `-` closed, `=` closed long
 * ago.
 */
function cluster(text: string, tags: Partial<MemberHealth['tags']> = {}): readonly MemberHealth[] {
  const states = {
    '~': 'behind',
    '?': 'silent',
    '!': 'gone',
    '#': 'longGone',
    '-': 'closed',
    '=': 'longClosed',
  } as const
  return text.split(' ').map(([letter = '', sign]) => {
    const state = sign === undefined ? 'well' : states[sign as keyof typeof states]
    return member(letter.toLowerCase(), letter !== letter.toLowerCase(), state, { votes: 'may', ...tags })
  })
}

describe('wantedVoters', () => {
  it.each([
    ['keeps a second process as a spare', 'A b', 5, null],
    ['promotes a second and a third process together', 'A b c', 5, 'abc'],
    ['hands the vote of a sole voter that has closed to its spare', 'A- b', 5, 'b'],
    ['does not hand the vote of a sole voter to a lagging spare', 'A- b~', 5, null],
    ['keeps two voters when one has closed', 'A B=', 5, null],
    ['keeps a fourth process as a spare', 'A B C d', 5, null],
    ['promotes a fourth and a fifth process together', 'A B C d e', 5, 'abcde'],
    ['replaces a failed voter with the newest spare', 'A B C! d e', 3, 'abe'],
    ['does not promote a lagging spare', 'A B C! d~', 5, null],
    ['waits for a voter that may be restarting', 'A B C? d', 5, null],
    ['does not grow while a voter is down', 'A B C? d e', 5, null],
    ['leaves four healthy voters unchanged', 'A B C D', 5, null],
    ['shrinks four voters to three when one closed long ago', 'A B C D=', 5, 'abc'],
    ['keeps five voters when two have failed only recently', 'A B C D! E!', 5, null],
    ['keeps five voters when only one closed long ago', 'A B C D E=', 5, null],
    ['shrinks five voters to three when two closed long ago', 'A B C D= E=', 5, 'abc'],
    ['keeps five voters when one of two that are long gone has crashed', 'A B C D= E#', 5, null],
    ['does not shrink below three voters', 'A B C=', 5, null],
    ['keeps a single voter if only one is wanted', 'A b c', 1, null],
    ['keeps the responsive voters when there are too many', 'A? B? C D E', 3, 'cde'],
    ['replaces several voters in one step if fewer would leave no quorum', 'A! B! C! D! E! f g h', 5, 'defgh'],
  ])('automatic voter selection %s', (_, text, wanted, expected) => {
    expect(wantedVoters(cluster(text), wanted)?.toSorted().join('') ?? null).toBe(expected)
  })

  it.each([
    [{ voters: 5 }, 'A B C D= E=', null],
    [{ members: 5 }, 'A B C D= E=', null],
    [{ members: 5, shrinkOnClose: true }, 'A B C D= E=', 'abc'],
    [{ members: 5, shrinkOnClose: true }, 'A B C D# E#', null],
    [{ leadership: 'avoid' }, 'A- b', null],
  ] as const)('automatic voter selection with the options %j changes %s to %s', (tags, text, expected) => {
    expect(wantedVoters(cluster(text, tags), 5)?.toSorted().join('') ?? null).toBe(expected)
  })

  it.each([
    ['keeps two spares that would give their zone a majority', 'A B C d e', 'xyzxx', 5, null],
    ['promotes two spares in different zones', 'A B C d e', 'xyzxy', 5, 'abcde'],
    ['treats each member without a zone as a zone of its own', 'A B C d e', 'x--xx', 5, null],
    ['does not move the majority from one of two zones to the other', 'A B C d e', 'xxyyy', 5, null],
    ['grows in two zones if the same zone may still fail', 'A B C d e', 'xxyxy', 5, 'abcde'],
    ['grows within a single zone', 'A B C d e', 'xxxxx', 5, 'abcde'],
    ['replaces a failed voter from its own zone if it can', 'A B C! d e', 'xyzzx', 3, 'abd'],
    ['replaces a failed voter from another zone if it must', 'A B C! d', 'xyzx', 5, 'abd'],
    ['does not grow while the third zone is away', 'A B c! D e f', 'xyzxxx', 5, null],
    ['returns to three zones rather than growing', 'A B c D e', 'xyzxx', 5, 'bcd'],
    ['does not rely on a voter that has yet to confirm entries', 'A B~ C d', 'xyxz', 5, null],
    ['keeps a voter in each zone when it shrinks', 'A B C D E', 'xxyyz', 3, 'bde'],
  ])('automatic voter selection with zones %s', (_, text, zones, wanted, expected) => {
    const seen = cluster(text).map((one, at) => {
      return { ...one, tags: { votes: 'may', zone: zones[at] === '-' ? undefined : zones[at] } as const }
    })
    expect(wantedVoters(seen, wanted)?.toSorted().join('') ?? null).toBe(expected)
  })

  const anyTags = fc.record({
    votes: fc.constantFrom('may', 'may', 'may', 'never', 'diskless'),
    zone: fc.constantFrom(undefined, 'x', 'y', 'z'),
  })
  const anyMember = fc.tuple(
    fc.boolean(),
    fc.constantFrom(...(Object.keys(STATES) as (keyof typeof STATES)[]), 'well', 'well'),
    fc.option(anyTags, { freq: 8 }),
  )
  const anyCluster = fc
    .array(anyMember, { minLength: 1, maxLength: 12, size: 'max' })
    .map((all) =>
      all.map(([votes, state, tags], at) => member(String.fromCharCode(97 + at), votes || at === 0, state, tags)),
    )

  it('automatic voter selection converges, never lowers fault tolerance needlessly, and promotes only healthy, eligible members', {
    tags: 'slow',
  }, async () => {
    const tolerance = (seen: readonly MemberHealth[], failedZone = ''): number =>
      failureTolerance(
        seen.filter(({ votes }) => votes),
        ({ isResponsive, tags }) => isResponsive && tags?.zone !== failedZone,
      )
    const law = (first: readonly MemberHealth[], wanted: number): void => {
      let seen = first
      for (let steps = 0, ids = wantedVoters(seen, wanted); ids !== null; ids = wantedVoters(seen, wanted)) {
        expect((steps += 1)).toBeLessThan(12)
        const voters = ids
        const next = seen.map((one) => ({ ...one, votes: voters.includes(one.id) }))
        const gained = seen.filter(({ id, votes }) => !votes && voters.includes(id))
        expect(gained.filter(({ isHealthy, tags }) => !isHealthy || tags?.votes !== 'may')).toEqual([])
        expect(tolerance(next)).toBeGreaterThanOrEqual(Math.max(0, Math.min(tolerance(seen), (wanted - 1) / 2)))
        expect(voters.length).toBeGreaterThanOrEqual(Math.min(3, wanted, seen.filter(({ votes }) => votes).length))
        const isProtected = wanted >= 3 && seen.filter(({ votes }) => votes).length >= 3
        for (const zone of isProtected ? ['x', 'y', 'z'] : []) {
          expect(tolerance(next, zone) >= 0 || tolerance(seen, zone) < 0).toBe(true)
        }
        seen = next
      }
    }
    await fc.assert(fc.property(anyCluster, fc.constantFrom(1, 3, 5, 7), law), { numRuns: 500 })
  })
})
