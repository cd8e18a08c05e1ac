// The rules for members whose states differ, without a node.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Dispute, Standing } from '../../../../src/core/digest-messages.js'
import {
  type Ballot,
  evaluate,
  isConclusive,
  outcomeOf,
  phaseAfterVerdict,
  phaseAfterWait,
  replayPlanOf,
  STARTUP_TIMEOUTS,
} from '../../../../src/node/digests/divergence-rules.js'

const STANDINGS: Record<string, Standing> = { '': 'established', '*': 'starting', '?': 'partial' }

/**
 * Builds a ballot from words such as `a=1`, `b*=12` or `c`. A member has one digit for each field, and `-` for one that
 * it lacks. `*` marks a starting member, and `?` a partial answer. A member without digits hasn't answered. The members
 * `l` and `m` are learners.
 */
function ballotOf(text: string, earlier: Partial<Dispute> | null = null): Ballot {
  const words = text.split(' ').map((word) => /^(\w)([*?]?)(?:=(.*))?$/.exec(word)!)
  const members = words.map(([, id]) => id!)
  const hashesOf = (digits: string) =>
    new Map(digits.split('').flatMap((digit, key) => (digit === '-' ? [] : [[key, Number(digit)] as const])))
  const answers = words
    .filter(([, , , digits]) => digits !== undefined)
    .map(([, id, mark, digits]) => [id!, { hashes: hashesOf(digits!), standing: STANDINGS[mark!]! }] as const)
  return {
    answers: new Map(answers),
    members,
    quorum: { incoming: members.filter((id) => id < 'l'), outgoing: [] },
    earlier: earlier && {
      index: 1,
      agreedIndex: 0,
      groups: [],
      suspects: [],
      objectors: [],
      isSplit: false,
      ...earlier,
    },
  }
}

/** Returns each member's outcome by its initial, or `-` for none. */
function outcomesOf(ballot: Ballot): string {
  const { outcomes } = evaluate(ballot)
  return ballot.members.map((id) => outcomes.get(id)?.charAt(0) ?? '-').join('')
}

describe('a starting voter, if the first field is the record of transactions', () => {
  it.each([
    ['it breaks a tie between established voters whose records differ', 'a=11 b=22 c*=22', 'oaa'],
    ['it breaks no tie in another field', 'a=11 b=12 c*=12', 'ccc'],
    ["it breaks none if only a learner's record differs", 'a=11 b=12 c*=12 l=22', 'cccc'],
    ['it outvotes nobody without an established voter', 'a=11 b*=22 c*=22', 'ccc'],
  ])('%s', (_, text, expected) => {
    expect(outcomesOf({ ...ballotOf(text), recordKey: 0 })).toBe(expected)
  })
})

describe('the outcomes of a comparison (a: agreed, o: outvoted, c: contradicted)', () => {
  it.each([
    ['all agree', 'a=1 b=1 c*=1', 'aaa'],
    ['an agreeing majority suffices', 'a*=1 b*=1 c', 'aa-'],
    ['silence is no agreement', 'a=1 b c l=1', '----'],
    ['a partial answer is no agreement', 'a=11 b?=1- c', '---'],
    ['a partial answer can be outvoted', 'a=11 b=11 c?=2-', 'aao'],
    ['a field that only one member has is no difference', 'a=1- b=1- c*=15', 'aaa'],
    ['established voters outvote an established one', 'a=1 b=1 c=2', 'aao'],
    ['any majority outvotes a starting voter', 'a*=1 b*=1 c*=2', 'aao'],
    ['any majority outvotes a learner', 'a*=1 l=2 m=2', 'aoo'],
    ['starting voters do not outvote an established one', 'a=1 b*=2 c*=2', 'ccc'],
    ['nor does a majority that needs a starting voter', 'a=1 b=2 c*=2', 'ccc'],
    ['all established voters differ', 'a=1 b=2 c=3 l', 'cccc'],
    ['two established voters differ while the third is silent', 'a=1 b=2 c', 'ccc'],
    ['a starting member does not take an established voter down', 'a=1 b c*=2', '--c'],
    ['nor does a learner', 'a=1 b c l=2', '---c'],
    ['a starting voter does not take an established learner down', 'a*=1 b c l=2', 'c---'],
    ['starting members that differ both wait', 'a*=1 b*=2 c', 'cc-'],
    ['each field has a majority, but no whole state has one', 'a=11 b=21 c=12', 'ccc'],
    ['likewise among starting members', 'a=11 b*=21 c*=12', '-cc'],
    ['established voters differ in a field that the majority lacks', 'a=1- b=1- c=1- d=11 e=12', 'ccccc'],
    ['starting voters differ in a field that the majority lacks', 'a=1- b=1- c=1- d*=11 e*=12', 'aaacc'],
  ])('%s', (_, text, expected) => {
    expect(outcomesOf(ballotOf(text))).toBe(expected)
  })

  it.each([
    ['it lasts while an objecting voter is silent', 'a b*=2 c=2', 'ccc'],
    ['it lasts if an objecting voter has restarted', 'a*=1 b*=2 c=2', 'ccc'],
    ['it ends when all agree', 'a=1 b*=1 c*=1', 'aaa'],
    ['it ends when established voters outvote the objector', 'a=1 b=1 c*=2', 'aao'],
    ['it ends when established voters agree without the objector', 'a=1 b=1 c', 'aa-'],
    ['it ends when the objector has been removed', 'a=1 b*=1', 'aa'],
  ])('after a split between a and c, %s', (_, text, expected) => {
    expect(outcomesOf(ballotOf(text, { isSplit: true, suspects: ['a', 'c'], objectors: ['a', 'c'] }))).toBe(expected)
  })

  it.each([
    ['starting voters that agree keep waiting while a is silent', 'a b*=2 c*=2', '-cc'],
    ['they do not outvote a if it has restarted', 'a*=1 b*=2 c*=2', 'ccc'],
    ['an established voter keeps serving', 'a b*=2 c=2', '-c-'],
    ['b serves once it agrees with a', 'a=1 b*=1 c', 'aa-'],
    ['b is outvoted once a has a majority', 'a=1 b*=2 c*=1', 'aoa'],
    ['the others serve once a has been removed', 'b*=2 c*=2', 'aa'],
  ])('after a has contradicted the starting b, %s', (_, text, expected) => {
    expect(outcomesOf(ballotOf(text, evaluate(ballotOf('a=1 b*=2 c'))))).toBe(expected)
  })

  it('a learner that is contradicted never makes the voters wait', () => {
    expect(outcomesOf(ballotOf('a b*=1 c*=1', evaluate(ballotOf('a=1 b c l*=2'))))).toBe('-aa')
  })

  it('while the voters change, a majority of the new ones alone outvotes no member', () => {
    const quorum = { incoming: ['a', 'd', 'e'], outgoing: ['a', 'b', 'c'] }
    expect(outcomesOf({ ...ballotOf('a=1 b=1 c=1 d=2 e=2'), quorum })).toBe('ccccc')
  })

  it('an outvoted member stays a suspect until it agrees or is removed', () => {
    const suspectsOf = (text: string) => evaluate(ballotOf(text, { suspects: ['c'] })).suspects
    expect(['a=1 b=1 c', 'a=1 b=1 c*=1', 'a=1 b=1'].map(suspectsOf)).toEqual([['c'], [], []])
  })

  it("the majority's answer has only the fields that a majority has", () => {
    expect([...evaluate(ballotOf('a=12- b=123 c=1--')).majority]).toEqual([
      [0, 1],
      [1, 2],
    ])
  })

  it('whatever the answers, members that agree have no difference, and those that stop leave a majority', {
    tags: 'slow',
  }, async () => {
    const answer = fc.tuple(fc.constantFrom('', '*', '?'), fc.stringMatching(/^[112-]{2}$/))
    const word = fc.option(
      answer.map(([mark, digits]) => `${mark}=${digits}`),
      { nil: '' },
    )
    const property = fc.property(fc.array(word, { minLength: 1, maxLength: 7 }), (words) => {
      const ballot = ballotOf(words.map((each, at) => `${'abclmde'[at]}${each}`).join(' '))
      const { outcomes, majority } = evaluate(ballot)
      const having = (outcome: string) => ballot.members.filter((id) => outcomes.get(id) === outcome)
      const voters = ballot.quorum.incoming
      const isEstablishedVoter = (id: string) =>
        voters.includes(id) && ballot.answers.get(id)?.standing === 'established'
      for (const key of [0, 1]) {
        const hashes = having('agreed').flatMap((id) => ballot.answers.get(id)!.hashes.get(key) ?? [])
        expect(new Set(hashes).size).toBeLessThan(2)
      }
      for (const id of having('outvoted')) {
        const verdict = { index: 1, outcome: 'outvoted', hashes: [...majority] } as const
        expect(outcomeOf(verdict, { index: 1, ...ballot.answers.get(id)! })).toBe('outvoted')
        const counts = isEstablishedVoter(id) ? isEstablishedVoter : (each: string) => voters.includes(each)
        const remaining = [...ballot.answers.keys()].filter((each) => (outcomes.get(each) ?? 'agreed') === 'agreed')
        expect(remaining.filter(counts).length).toBeGreaterThan(voters.length / 2)
      }
    })
    await fc.assert(property, { seed: 142, numRuns: 2_000 })
  })
})

describe('an evaluation before the deadline', () => {
  it.each([
    ['waits for a voter that could contradict starting members', 'a b*=1 c=1', 'abc', false],
    ['waits for a voter that could decide a difference', 'a b=1 c=2', 'abc', false],
    ['does not wait if established voters agree', 'a b=1 c=1 d=1 e*=1', 'abcde', true],
    ['does not wait for a voter that is down', 'a b*=1 c=1', 'bc', true],
    ['does not wait for a learner', 'a*=1 l', 'al', true],
  ])('%s', (_, text, awaited, expected) => {
    expect(isConclusive(ballotOf(text), awaited.split(''))).toBe(expected)
  })
})

describe('a member', () => {
  const own = { index: 5, hashes: new Map([[7, 1]]) }

  it.each([
    ['agreed', 5, 1, 'agreed'],
    ['agreed', 5, 2, null],
    ['agreed', 4, 1, null],
    ['outvoted', 5, 2, 'outvoted'],
    ['outvoted', 5, 1, null],
    ['outvoted', 4, 2, null],
    ['contradicted', 4, 1, 'contradicted'],
  ] as const)(
    'checks the verdict %s at index %i with hash %i against its own answer',
    (outcome, index, hash, expected) => {
      expect(outcomeOf({ outcome, index, hashes: [[7, hash]] }, own)).toBe(expected)
    },
  )

  it('serves once it has agreed, unless it is still replaying or was outvoted', () => {
    const phases = ['starting', 'contradicted', 'replaying', 'outvoted'] as const
    expect(phases.map((phase) => phaseAfterVerdict(phase, 'agreed'))).toEqual([
      'serving',
      'serving',
      'replaying',
      'outvoted',
    ])
  })

  it.each([
    ['starting', { timeoutCount: STARTUP_TIMEOUTS - 0.1 }, 'starting'],
    ['starting', { timeoutCount: STARTUP_TIMEOUTS }, 'serving'],
    ['starting', { isFutile: true }, 'serving'],
    ['starting', { isSoleMember: true }, 'serving'],
    ['contradicted', { timeoutCount: 1_000, isFutile: true }, 'contradicted'],
    ['contradicted', { isSoleMember: true }, 'serving'],
    ['replaying', { timeoutCount: 1_000, isSoleMember: true }, 'replaying'],
  ] as const)('that is %s and waits with %j is then %s', (phase, wait, expected) => {
    expect(phaseAfterWait(phase, { isSoleMember: false, isFutile: false, timeoutCount: 0, ...wait })).toBe(expected)
  })

  it.each([
    [undefined, 5, true, 'check'],
    [undefined, 6, true, 'skip'],
    [undefined, 0, false, 'skip'],
    ['hashes', 5, true, 'check'],
    ['hashes', 6, true, 'refuse'],
    ['hashes', 0, false, 'refuse'],
    ['window', 0, true, 'refuse'],
  ] as const)(
    'outvoted in %s at index 5, restored to %i, with the entry in its log: %s, will %s',
    (outvotedIn, restoredIndex, isInLog, expected) => {
      expect(replayPlanOf({ index: 5, hashes: [], outvotedIn }, { restoredIndex, isInLog })).toBe(expected)
    },
  )
})
