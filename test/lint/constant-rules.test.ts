// Rules are the decision functions that tests override to seed bugs. A rule that returns a constant, its argument or
// the negation serves no other purpose. The node has none, and the other tables may gain no constant one.
import { expect, it } from 'vitest'
import { clusterRules } from '../../src/cluster/rules.js'
import { RULES } from '../../src/core/rules.js'
import { NODE_RULES } from '../../src/node/rules/node-rules.js'
import { TCP_RULES } from '../../src/transports/tcp/rules.js'

/** How many constant rules are tolerated outside the node. Lower it when you remove one. */
const TOLERATED_COUNT = 1

/** Matches the source of a function that returns one literal or name, which may be negated, and captures that. */
const RETURNS_ONE_WORD = /^[\w\s]*(?:\([^()]*\))?\s*(?:=>\s*|(?:=>\s*)?\{\s*return\s+)!*([\w'"-]+);?\s*\}?$/

/** Returns the names of the rules that return a constant, and of those that return an argument or its negation. */
function emptyRulesOf(table: object): { readonly constant: string[]; readonly forwarding: string[] } {
  const constant: string[] = []
  const forwarding: string[] = []
  for (const [name, rule] of Object.entries(table)) {
    const source = String(rule)
    const word = RETURNS_ONE_WORD.exec(source)?.[1]
    if (word === undefined) continue
    const isParameter = source.split(/\W+/).filter((each) => each === word).length > 1
    if (isParameter) forwarding.push(name)
    else constant.push(name)
  }
  return { constant, forwarding }
}

it("no rule of the node returns a constant, its argument or that argument's negation", () => {
  const advice = 'inline the rule, and seed its bug with a patch (test/tools/seeded-bugs.md)'
  expect(emptyRulesOf(NODE_RULES), advice).toEqual({ constant: [], forwarding: [] })
})

it('the rule tables of the core, the cluster layer and the TCP transport have no new rule that returns a constant', () => {
  const constant = [RULES, clusterRules, TCP_RULES].flatMap((table) => emptyRulesOf(table).constant)
  expect(
    constant.length,
    `inline the new one of ${constant.join(', ')}, and seed its bug with a patch (test/tools/seeded-bugs.md)`,
  ).toBeLessThanOrEqual(TOLERATED_COUNT)
})

it('the check for empty rules finds functions that return a constant, an argument or its negation, and no others', () => {
  const table = {
    always: () => true,
    never(_index: number) {
      return false
    },
    limit: () => 128,
    same: (index: number, _attempt: number) => index,
    opposite: (isLost: boolean) => !isLost,
    field: ({ isNew }: { isNew: boolean }) => {
      return isNew
    },
    both: (isNew: boolean, isAlone: boolean) => isNew && isAlone,
    previous: (index: number) => index - 1,
    guarded(index: number) {
      if (index < 0) return 0
      return index
    },
  }
  expect(emptyRulesOf(table)).toEqual({
    constant: ['always', 'never', 'limit'],
    forwarding: ['same', 'opposite', 'field'],
  })
})
