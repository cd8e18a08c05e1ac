// ConfigurationChecker: which configuration may follow which, when, and which one a node uses for quorums (§6).
import { describe, expect, it } from 'vitest'
import type { CoreState } from '../../../../src/core/index.js'
import { describe as textOf, isQuorumOf } from '../../../../src/testing/checkers/configuration-checker.js'
import type { Invariants } from '../../../../src/testing/checkers/invariants.js'
import { commitAll, configuration, heldAt } from '../configurations.js'
import { CheckedDisks } from '../checked-disks.js'

const FIRST = { before: null, term: 1 }

/** Returns an invariant checker that has seen these configurations committed in term 1. */
function checkerWith(...texts: (string | null)[]): Invariants {
  const { invariants } = new CheckedDisks('a', 'b', 'c')
  commitAll(invariants, texts)
  return invariants
}

describe('appending a configuration', () => {
  it('ConfigurationChecker accepts a single-node bootstrap, joint consensus and single-server changes', () => {
    const log = ['a', 'a b c / a', 'a b c', 'a b c d?', 'a b c d', 'b c d']
    const { invariants } = new CheckedDisks('a')
    invariants.configurations.appended('a', heldAt(1, log[0]!), FIRST)
    expect(invariants.violation).toBeNull()
    for (let at = 1; at < log.length; at++) {
      const all = new CheckedDisks('a').invariants
      commitAll(all, log.slice(0, at))
      const before = heldAt(at, log[at - 1]!)
      all.configurations.appended('a', heldAt(at + 1, log[at]!), { before, term: 1 })
      expect(all.violation, log[at]).toBeNull()
    }
  })

  it.each([
    ['a b c', 'c d e', /goes from a,b,c to c,d,e in one step/],
    ['a b c', 'a b c d e', /in one step/],
    ['a b c', 'a? b? c?', /has no voter/],
    ['a b c', 'a b b c', /names a member twice/],
    ['a b c', 'd e / a b', /does not begin at the voters there are/],
    ['a b c / a', 'a b', /does not leave the joint one/],
    ['a b c / a', 'a b c d / a', /does not leave the joint one/],
  ])('ConfigurationChecker rejects the illegal membership change from [%s] to [%s]', (before, next, problem) => {
    const invariants = checkerWith(before)
    invariants.configurations.appended('n', heldAt(2, next), { before: heldAt(1, before), term: 1 })
    expect(invariants.violatedCheck).toBe('legal-configuration')
    expect(invariants.violation).toMatch(problem)
  })

  it('ConfigurationChecker rejects a configuration appended before the previous one is committed (H40, H42)', () => {
    const invariants = checkerWith('a b c')
    invariants.configurations.appended('n', heldAt(3, 'a b c'), { before: heldAt(2, 'a b c d'), term: 1 })
    expect(invariants.violatedCheck).toBe('legal-configuration')
    expect(invariants.violation).toMatch(/at 3 was appended before the one at 2 was committed/)
  })

  it('ConfigurationChecker rejects a membership change that a leader appends before committing an entry of its own term (H39)', () => {
    const invariants = checkerWith('a b c')
    invariants.configurations.appended('n', heldAt(2, 'a b'), { before: heldAt(1, 'a b c'), term: 2 })
    expect(invariants.violatedCheck).toBe('legal-configuration')
    expect(invariants.violation).toMatch(/before an entry of its term 2 was committed/)
  })
})

describe('the first configuration of a log', () => {
  it('ConfigurationChecker lets the bootstrapping node append the first configuration again while nothing is committed', () => {
    const { invariants } = new CheckedDisks('a', 'b')
    for (const term of [1, 2]) invariants.configurations.appended('a', heldAt(1, 'a'), { before: null, term })
    expect(invariants.violation).toBeNull()
  })

  it.each([
    ['with two voters', 1, 'a b', /with the voters a,b, founded by a/],
    ['by another node', 1, 'b', /with the voters b, founded by a/],
    ['after other entries', 2, 'a', /begins at 2/],
  ])('ConfigurationChecker rejects a second attempt to bootstrap the cluster %s', (_, index, text, problem) => {
    const { invariants } = new CheckedDisks('a', 'b')
    invariants.configurations.appended('a', heldAt(1, 'a'), FIRST)
    invariants.configurations.appended('b', heldAt(index, text), FIRST)
    expect(invariants.violatedCheck).toBe('legal-configuration')
    expect(invariants.violation).toMatch(problem)
  })

  it('ConfigurationChecker rejects bootstrapping the cluster again in a later term after the initial configuration is committed', () => {
    const invariants = checkerWith('a')
    invariants.configurations.appended('a', heldAt(1, 'a'), { before: null, term: 2 })
    expect(invariants.violatedCheck).toBe('legal-configuration')
    expect(invariants.violation).toMatch(/begins at 1 in term 2, the committed one in term 1/)
  })
})

describe('the configuration in force', () => {
  const stateOf = (held: number | null, incoming: string, outgoing = '') => {
    const words = (text: string) => text.split(' ').filter((word) => word !== '')
    const configurations = held === null ? [] : [heldAt(held, incoming)]
    const quorum = { incoming: words(incoming), outgoing: words(outgoing) }
    return { log: { configurations }, quorum } as unknown as CoreState
  }

  it('ConfigurationChecker accepts a node that uses the newest configuration in its log, or none if it has none', () => {
    const { invariants } = new CheckedDisks('a')
    invariants.configurations.checkEffective('a', stateOf(4, 'c b', 'a b'), heldAt(4, 'b c / a b'))
    invariants.configurations.checkEffective('a', stateOf(null, ''), null)
    expect(invariants.violation).toBeNull()
  })

  it('ConfigurationChecker flags a node that still uses an older configuration (H43)', () => {
    const { invariants } = new CheckedDisks('a')
    invariants.configurations.checkEffective('a', stateOf(1, 'a b c'), heldAt(4, 'a b'))
    expect(invariants.violatedCheck).toBe('configuration-in-force')
    expect(invariants.violation).toMatch(/holds the configuration of 1 in force, the newest is that of 4/)
  })

  it('ConfigurationChecker flags a node that uses only one half of a joint configuration (H41)', () => {
    const { invariants } = new CheckedDisks('a')
    invariants.configurations.checkEffective('a', stateOf(4, 'b c'), heldAt(4, 'b c / a b'))
    expect(invariants.violatedCheck).toBe('configuration-in-force')
    expect(invariants.violation).toMatch(/counts b,c and , the configuration of 4 has b,c and a,b/)
  })
})

describe('ConfigurationChecker queries', () => {
  it('ConfigurationChecker returns the cluster configuration that was committed as of a given log index, and counts configuration changes', () => {
    const { configurations } = checkerWith('a', null, 'a b')
    expect([1, 2, 3].map((index) => configurations.committedAt(index)?.index)).toEqual([1, 1, 3])
    expect(configurations.newest?.index).toBe(3)
    const { version } = configurations
    configurations.changed()
    expect(configurations.version).toBe(version + 1)
    expect(new CheckedDisks('a').invariants.configurations.newest).toBeNull()
  })

  it.each([
    ['a b c', 'a b', true],
    ['a b c', 'a', false],
    ['a b', 'a', false],
    ['a b c? d?', 'a c d', false],
    ['a b c / d e f', 'a b d e', true],
    ['a b c / d e f', 'a b c d', false],
    ['a b c / d e f', 'd e f a', false],
  ])(
    "the simulator's quorum check, given the configuration [%s] and the nodes [%s], returns %s",
    (text, nodes, expected) => {
      expect(isQuorumOf(configuration(text), (id) => nodes.split(' ').includes(id))).toBe(expected)
    },
  )

  it('textOf formats a cluster configuration as its list of voters, or as two lists for a joint configuration', () => {
    expect(textOf(configuration('a b c?'))).toBe('a,b')
    expect(textOf(configuration('b c / a b'))).toBe('b,c and a,b')
  })
})
