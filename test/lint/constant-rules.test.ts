// Rules are the decision functions that tests override to seed bugs. A rule that always returns the same boolean (a
// constant rule) serves no other purpose. Constant rules may be removed, but none may be added.
import { expect, it } from 'vitest'
import { clusterRules } from '../../src/cluster/rules.js'
import { RULES } from '../../src/core/rules.js'
import { NODE_RULES } from '../../src/node/rules/node-rules.js'
import { TCP_RULES } from '../../src/transports/tcp/rules.js'

/** How many constant rules are tolerated. Lower it when you remove one. */
const TOLERATED_COUNT = 12

/** Matches the source of a function whose whole body is `true` or `false`. */
const CONSTANT = /^[^{]*(=>\s*(true|false)|\{\s*return (true|false);?\s*\})$/

function constantRulesOf(table: object): readonly string[] {
  return Object.entries(table).flatMap(([name, rule]) => (CONSTANT.test(String(rule)) ? [name] : []))
}

it('the rule tables of the core, the node, the cluster layer and the TCP transport have no new rule that always returns the same boolean', () => {
  const constant = [RULES, NODE_RULES, clusterRules, TCP_RULES].flatMap(constantRulesOf)
  expect(
    constant.length,
    `remove the new one of ${constant.join(', ')}, and seed its bug through a wrapper (src/testing/cluster/process-wrappers.ts)`,
  ).toBeLessThanOrEqual(TOLERATED_COUNT)
})

it('the check for constant rules finds functions that only return true or false, and no others', () => {
  const table = {
    always: () => true,
    never(_index: number) {
      return false
    },
    depends: (isNew: boolean) => isNew || false,
  }
  expect(constantRulesOf(table)).toEqual(['always', 'never'])
})
